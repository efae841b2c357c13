"""Adds a finished run to the history, and brings the open regressions into its verdict."""

import logging
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
lazy from pathlib import Path

from raftfleet.domain.claims import Holds
from raftfleet.journal.events import DrillStarted
from raftfleet.journal.history_events import (
    HistoryUnavailable,
    RegressionOpen,
    StateRecorded,
    TimingsCompared,
)
from raftfleet.journal.run_order import Arrival
from raftfleet.judge.history import HistoryError, history_path, read_history
from raftfleet.judge.history.database import HistoryLockedError, brief_lock_waits
from raftfleet.judge.history.extract import entries_of
from raftfleet.judge.history.regression_claims import series_claims
from raftfleet.judge.history.stored_runs import abandoned_runs, defer, forget_deferred, import_runs
from raftfleet.judge.history.writer import add_entries
from raftfleet.judge.verdict import Judgement, judge
from raftfleet.util.debug_log import internal_error_text
from raftfleet.util.messages import warn
lazy from raftfleet.journal import Journal, Recorder
lazy from raftfleet.judge.history.model import Entry

__all__ = ["add_to_history"]

_log = logging.getLogger(__name__)


def add_to_history(judgement: Judgement, recorder: Recorder, folder: Path) -> Judgement:
    """Add a run to the history, and return its judgement with the open regressions of its drills.

    The regressions are recorded in the journal, so that later reports do not depend on the history.
    A failure is recorded there too, and is not raised. A later run adds a run that found the history
    locked. Only `--fail-on-regression` waits long for a lock, because its verdict needs the history.
    """
    is_needed = any(state.fail_on_regression for state in recorder.journal().of(StateRecorded))
    with nullcontext() if is_needed else brief_lock_waits():
        return _add(judgement, recorder, folder)


def _add(judgement: Judgement, recorder: Recorder, folder: Path) -> Judgement:
    path, journal = history_path(), recorder.journal()
    try:
        if abandoned := abandoned_runs(path, journal.events[-1].wall):
            import_runs(path, abandoned, warn)
        entries = entries_of(judgement, journal, folder)
        add_entries(path, entries, [folder], Arrival(journal.events[-1].wall, just_ended=True))
        forget_deferred(path, [folder])
        if comparisons := list(_comparisons(path, entries, journal)):
            for comparison in comparisons:
                recorder.record(comparison)
            judgement = judge(journal := recorder.journal())
            if (updated := entries_of(judgement, journal, folder)) != entries:
                add_entries(path, updated)
    except HistoryLockedError as error:
        defer(path, folder)
        warn(
            f"another program has locked the history {path}, so this run was not checked for "
            "regressions. The next run adds it to the history"
        )
        reason = error.message
    except HistoryError as error:
        warn(f"this run was not stored in the history or checked for regressions: {error}")
        reason = error.message
    except Exception as error:  # noqa: BLE001 - the run still needs its verdict and its reports
        _log.exception("history: internal error")
        reason = f"internal error in raftfleet: {error!r}"
        warn(internal_error_text(f"history: {reason}"))
    else:
        return judgement
    recorder.record(HistoryUnavailable(reason=reason))
    return judge(recorder.journal())


def _comparisons(
    path: Path, entries: Sequence[Entry], journal: Journal
) -> Iterator[RegressionOpen | TimingsCompared]:
    """Yield the history's result for each drill that has measured something, at its last execution."""
    seqs = {(event.drill, event.wall): event.seq for event in journal.of(DrillStarted)}
    runs = {entry.run.drill: entry.run for entry in entries if entry.run.samples}
    if not runs:
        return
    history = read_history(path, of=entries[-1].identity, last=1)
    unchanged = {
        (series.drill, series.measure, series.kind)
        for series, claim in zip(history.series, series_claims(history), strict=True)
        if isinstance(claim, Holds)
    }
    for drill, last in runs.items():
        if all((drill, sample.measure, sample.kind) in unchanged for sample in last.samples):
            yield TimingsCompared(drill_seq=seqs[drill, last.started], timings=len(last.samples))
    for change in history.regressions:
        if run := runs.get(change.drill):
            yield RegressionOpen(
                drill_seq=seqs[run.drill, run.started],
                cluster=change.cluster,
                measure=change.measure,
                text=change.text,
            )
