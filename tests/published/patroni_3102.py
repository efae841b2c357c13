"""PostgreSQL ends on a full disk; Patroni starts it again and again, and keeps the lock meanwhile."""

from __future__ import annotations

from .defect import Defect, Variables
from .releases import installed


def release(version: str) -> Variables:
    """Take Debian's package."""
    installed("patroni", version)
    return {}


DEFECT = Defect(
    issue="patroni#3102",
    link="https://github.com/patroni/patroni/issues/3102",
    happens="When the leader's disk is full, PostgreSQL stops and no replica is promoted",
    product="Patroni",
    affected="3.0.2",
    inventory="inventory/patroni-sandbox.yml",
    release=release,
    # Each second with writes needs a new file of 16 MB, as on a busy server.
    variables={"postgresql_parameters": {"archive_timeout": 1}},
    drill="disk-full -e victim=leader -e seconds=120 --max-outage 60s",
    found_by="progress",
)
