"""The client workload of a drill: writes, reads, locks, read-back and clean-up."""

from __future__ import annotations
