"""Observes a cluster: each node's status, CPU time, node list and log."""

from __future__ import annotations
