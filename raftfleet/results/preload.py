"""Loads the code that reads the journal and writes the reports, while a run has to wait."""

from __future__ import annotations

from importlib import import_module
from typing import Final

from raftfleet.features import provided
from raftfleet.journal.codec import decode, encode
from raftfleet.journal.events import RunEnded

__all__ = ["preload_reporting"]

_MODULES: Final = (
    "results.history",
    "report.summary_json",
    "report.page",
    "report.verdict_screen",
    "metrics",
    "metrics.backfill",
    "metrics.collector",
)


def preload_reporting() -> None:
    """Import the modules for the history, the reports and the metrics, and build the journal's decoder."""
    for name in _MODULES:
        import_module(f"raftfleet.{name}")
    provided("report", object)
    decode(encode(RunEnded(exit_code=0)))
