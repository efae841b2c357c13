"""Observes a cluster: each node's status, CPU time, list of peers and log."""

from __future__ import annotations
