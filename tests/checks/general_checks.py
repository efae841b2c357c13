"""The checks that a synthetic drill can pass without optional clients, limits or operations."""

from __future__ import annotations

from raftfleet.checks import CHECKS
from raftfleet.checks.message_findings import MESSAGING_CHECKS

_OPTIONAL = {
    "delivery-sample",
    "endpoints",
    "latency",
    "leader-steps-down",
    "maintenance-completes",
    "probes",
    "replicas-in-sync",
    "switchover-completes",
    "watches-complete",
    *MESSAGING_CHECKS,
}
GENERAL_CHECKS = tuple(name for name in CHECKS if name not in _OPTIONAL)
