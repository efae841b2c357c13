"""Adds the built-in drills that an audit's findings would refuse to its result."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

if TYPE_CHECKING:
    from raftfleet.journal.audit import Audit
    from raftfleet.session.session import Session

__all__ = ["with_refused_drills"]


def with_refused_drills(session: Session, audit: Audit) -> Audit:
    """Return the audit of a session's cluster with `refused_drills`."""
    if not audit.refusing:
        return replace(audit, refused_drills=())
    from .applicability import refused_drills  # noqa: PLC0415 - it imports all faults

    return replace(audit, refused_drills=refused_drills(session, audit))
