"""Ends a run: computes its verdict, and writes its summary and reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from raftfleet.errors import (
    ExitCode,
    worst,
)
from raftfleet.journal import Recorder, write_summary
from raftfleet.journal.events import DrillStarted, FindingMade, RunEnded, VerdictGiven

from .exports import write_index, write_report

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from raftfleet.checks import Judgement
    from raftfleet.journal import Journal


__all__ = ["RunResult", "finish"]


@dataclass(frozen=True, kw_only=True)
class RunResult:
    """The result of a run.

    ``judgement`` holds the verdict of every drill. It can be None for a run without drills.
    ``folder`` is the directory with the run's journal and reports, or None if the run was not
    saved.
    """

    exit_code: ExitCode
    judgement: Judgement | None
    journal: Journal
    folder: Path | None


def finish(
    recorder: Recorder, codes: Sequence[ExitCode], folder: Path | None, runs: Path
) -> RunResult:
    """Compute a run's verdict from its journal, and write its summary and report to ``folder``.

    ``codes`` are the exit codes of its playbooks, and ``runs`` is the parent of all run directories.
    An unsaved run without drills needs no verdict, so none is computed.
    """
    judgement = None
    if folder is not None or any(recorder.journal().of(DrillStarted)):
        from raftfleet.checks import judge  # noqa: PLC0415 - only where there is something

        judgement = judge(recorder.journal())
        if folder is not None and judgement.drills:
            from .history import add_to_history  # noqa: PLC0415 - as above

            judgement = add_to_history(judgement, recorder, folder)
    code = worst([*codes, judgement.exit_code if judgement else ExitCode.PASSED])
    _record_judgement(recorder, judgement)
    recorder.record(RunEnded(exit_code=code))
    journal = recorder.journal()
    if judgement is not None and folder is not None:
        from raftfleet.report.summary_json import judgement_json  # noqa: PLC0415 - as above

        write_summary(folder, judgement_json(judgement))
        if judgement.drills:
            write_report(judgement, journal, folder)
            write_index(runs)
    return RunResult(exit_code=code, judgement=judgement, journal=journal, folder=folder)


def _record_judgement(recorder: Recorder, judgement: Judgement | None) -> None:
    for drill in judgement.drills if judgement else ():
        for finding in drill.findings:
            recorder.record(
                FindingMade(
                    drill=drill.drill,
                    check=finding.check,
                    severity=str(finding.severity),
                    message=finding.message,
                    node=finding.node,
                    group=finding.group,
                    at=finding.t,
                    cause=finding.cause,
                )
            )
        recorder.record(VerdictGiven(drill=drill.drill, verdict=str(drill.verdict)))
