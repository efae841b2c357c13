"""Converts exceptions to journal events."""

from __future__ import annotations

from raftfleet.errors import ExitCode, RaftfleetError, SourceError

from .events import RunError

__all__ = ["all_errors", "as_event"]


def all_errors(error: RaftfleetError) -> tuple[RaftfleetError, ...]:
    """Return ``error`` and any further validation errors that were raised together with it."""
    return (error, *error.more) if isinstance(error, SourceError) else (error,)


def as_event(error: Exception) -> RunError:
    """Convert an exception to a `RunError` event for the run's journal.

    For an error in an input file, the event records the position but none of the file's content.
    """
    if not isinstance(error, RaftfleetError):
        return RunError(message=f"{type(error).__name__}: {error}", exit_code=ExitCode.DEFECT)
    mark = error.mark if isinstance(error, SourceError) else None
    return RunError(
        message=error.message,
        exit_code=error.exit_code,
        hint=error.hint or "",
        where=str(mark) if mark is not None else "",
        causes=error.causes,
    )
