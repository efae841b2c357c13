"""The journal events that connect a run with the history of its cluster."""

from __future__ import annotations

from typing import Final

from .events import Event

__all__ = ["REGRESSION_CHECK", "HistoryUnavailable", "RegressionOpen", "StateRecorded"]

REGRESSION_CHECK: Final = "no-regression"
"""The name of the check that reports each `RegressionOpen`."""


class StateRecorded(Event, frozen=True, kw_only=True, tag="history.state"):
    """The nodes' configuration and the drill's variables, as a `raftfleet.history.state.State`."""

    state: dict[str, dict[str, dict[str, str | None]]]
    fail_on_regression: bool = False


class HistoryUnavailable(Event, frozen=True, kw_only=True, tag="history.unavailable"):
    """The run could not be added to the history, so it was not checked for regressions."""

    reason: str


class RegressionOpen(Event, frozen=True, kw_only=True, tag="history.regression"):
    """After this run was added, the history had an open regression for one of its drills.

    Attributes:
        drill_seq: The ``seq`` of the drill's `DrillStarted` event.
        cluster: The cluster's label in the history.
    """

    drill_seq: int
    cluster: str
    measure: str
    text: str
