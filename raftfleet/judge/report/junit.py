"""JUnit XML reports for CI servers, computed from a run's journal.

Each play becomes a test suite. It has one test case per task and host, plus one for the verdict if
the play is a drill. The JUnit class name of a task is its file and line. Each drill gets a second
suite, with one test case per check. Errors outside of tasks are collected in a separate suite.

A failed task or a failed check is a JUnit failure. An unreachable host or an inconclusive drill is
a JUnit error, because the test could not be carried out. Any other check without evidence is
skipped.
"""

import datetime as dt
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final
from xml.etree import ElementTree as ET

from msgspec import field
from msgspec.structs import replace

from raftfleet.domain.claims import Claim, UnknownClaim, Violated, unknowns
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.verdict import (
    DrillJudgement,
    Finding,
    Judgement,
    Severity,
    Verdict,
    judge,
)
from raftfleet.util.record import Record
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.verdict.series import Series

from .feature_report import feature_reports
from .junit_cases import NOT_PASSED, Case, unverified_cases
from .results import outcome, result_lines
from .series_results import run_rows, series_rows
from .table_cells import result_cells
from .text import plain
from .verdict_cluster import cluster_rows
from .verdict_lines import format_verdict
lazy from .rows import ResultRow

__all__ = ["Suite", "junit_xml", "series_junit_xml", "suites_xml"]

_NO_XML: Final = re.compile("[\ufffe\uffff]")  # not escaped by `plain`, but invalid in XML


class Suite(Record):
    """A JUnit test suite. ``began`` and ``ended`` are monotonic, and ``wall`` is its Unix time."""

    name: str
    began: float
    wall: float
    ended: float = 0.0
    cases: list[Case] = field(default_factory=list)
    output: str = ""

    def count(self, kind: str) -> int:
        """Return the number of test cases of this kind, such as "failure"."""
        return sum(case.kind == kind for case in self.cases)

    @property
    def seconds(self) -> float:
        """The duration of the test suite in seconds."""
        return max(0.0, self.ended - self.began)


def junit_xml(journal: Journal) -> str:
    """Return the run as JUnit XML."""
    judgement = judge(journal)
    return suites_xml(_suites(journal, judgement), list(_properties(journal)), judgement.simulated)


def series_junit_xml(series: Series) -> str:
    """Return a repeated drill as JUnit XML, with a test case per run and one for the whole series."""
    judged = [run.judgement for run in series.runs]
    began = next((drill.ended_at for judgement in judged for drill in judgement.drills), 0.0)
    suite = Suite(f"series {series.name}", 0.0, began)
    for run, judgement in zip(series.runs, judged, strict=True):
        seconds = sum(drill.end - drill.start for drill in judgement.drills)
        findings = [
            *judgement.findings,
            *(finding for drill in judgement.drills for finding in drill.findings),
        ]
        case = _judged_case(judgement.run, seconds, judgement.verdict, findings)
        suite.cases.append(_with_results(case, run_rows(run), findings))
        suite.ended += seconds
    together = Verdict.of(series.findings)
    case = _judged_case("all runs together", 0.0, together, series.findings)
    suite.cases.append(_with_results(case, series_rows(series), series.findings))
    suite.cases += _unverified(series.judgement().drills, "raftfleet.drill")
    return suites_xml([suite], [("run", series.name)], series.judgement().simulated)


def _unverified(drills: Iterable[DrillJudgement], where: str) -> list[Case]:
    passed = (drill for drill in drills if drill.verdict is Verdict.PASS)
    return unverified_cases((drill.drill for drill in passed if not drill.verified_writes), where)


def _with_results(case: Case, rows: Iterable[ResultRow], findings: Iterable[Finding]) -> Case:
    """Add result lines to a test case's text, and the warnings if the text does not list them."""
    warnings = [
        f"warning: {f.check}: {f.message}" for f in findings if f.severity is Severity.WARNING
    ]
    lines = [case.text] if case.kind else warnings
    lines += [": ".join(filter(None, (row.about, row.text))) for row in rows]
    return replace(case, text="\n".join(lines))


def suites_xml(
    suites: Sequence[Suite], properties: Sequence[tuple[str, str]], simulated: Sequence[str]
) -> str:
    """Return test suites as JUnit XML. ``simulated`` names the nodes that ran a simulator."""
    name = "raftfleet (simulated nodes)" if simulated else "raftfleet"
    root = ET.Element("testsuites", {"name": name, **_counts(suites)})
    if simulated:
        properties = [*properties, ("simulated", ",".join(simulated))]
    for number, suite in enumerate(suites):
        _add_suite(root, suite, number, properties)
    ET.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ET.tostring(root, encoding="unicode")}\n'


def _counts(suites: Sequence[Suite]) -> dict[str, str]:
    return {
        "tests": str(sum(len(suite.cases) for suite in suites)),
        "failures": str(sum(suite.count("failure") for suite in suites)),
        "errors": str(sum(suite.count("error") for suite in suites)),
        "time": f"{sum(suite.seconds for suite in suites):.3f}",
    }


def _add_suite(
    root: ET.Element, suite: Suite, number: int, run_properties: Sequence[tuple[str, str]]
) -> None:
    stamp = dt.datetime.fromtimestamp(suite.wall, tz=dt.UTC)
    attributes = {
        "name": _clean(suite.name),
        "id": str(number),
        "package": "raftfleet",
        "hostname": "localhost",
        "timestamp": f"{stamp:%Y-%m-%dT%H:%M:%S}",
        "skipped": str(suite.count("skipped")),
        **_counts([suite]),
    }
    element = ET.SubElement(root, "testsuite", attributes)
    properties = ET.SubElement(element, "properties")
    for name, value in run_properties:
        ET.SubElement(properties, "property", name=_clean(name), value=_clean(value))
    for case in suite.cases:
        _add_case(element, case)
    if suite.output:
        ET.SubElement(element, "system-out").text = _clean(suite.output, lines=True)


def _properties(journal: Journal) -> Iterator[tuple[str, str]]:
    for started in journal.of(ev.RunStarted)[:1]:
        yield "run", started.run
        yield "seed", str(started.seed)
        yield from ((f"version.{name}", version) for name, version in started.versions.items())
    for ended in journal.of(ev.RunEnded)[-1:]:
        yield "exit_code", str(int(ended.exit_code))


def _add_case(suite: ET.Element, case: Case) -> None:
    element = ET.SubElement(
        suite,
        "testcase",
        name=_clean(case.name),
        classname=_clean(case.where),
        time=f"{case.seconds:.3f}",
    )
    if case.kind == "skipped":
        ET.SubElement(element, "skipped", message=_clean(case.message))
    elif case.kind:
        more = {"message": _clean(case.message), "type": case.type}
        ET.SubElement(element, case.kind, more).text = _clean(case.text, lines=True)
    elif case.text:
        ET.SubElement(element, "system-out").text = _clean(case.text, lines=True)


def _clean(text: str, *, lines: bool = False) -> str:
    """Escape control characters and replace characters that are invalid in XML."""
    shown = plain(text) if lines else one_line(text)
    return _NO_XML.sub("\ufffd", shown)


# --- from the journal to suites ---------------------------------------------------------------


def _suites(journal: Journal, judgement: Judgement) -> list[Suite]:
    drills = {drill.start: drill for drill in judgement.drills}
    rows = cluster_rows(judgement.ending.final) if drills else []
    final = [f"{row.about}: {row.text}" for row in rows]
    suites: list[Suite] = []
    checks: list[Suite] = []
    wrong = Suite("raftfleet", 0.0, _began(journal))
    tasks: dict[int, ev.TaskStarted] = {}
    items: dict[tuple[int, str], list[ev.TaskResult]] = {}
    for event in journal.events:
        suite = suites[-1] if suites else wrong
        if isinstance(event, ev.PlayStarted):
            suites.append(Suite(event.play, event.t, event.wall, event.t))
        elif isinstance(event, ev.PlayEnded):
            suite.ended = event.t
        elif isinstance(event, ev.TaskStarted):
            tasks[event.task] = event
        elif isinstance(event, ev.TaskResult) and event.item is not None:
            items.setdefault((event.task, event.host), []).append(event)
        elif isinstance(event, ev.TaskResult):
            parts = items.pop((event.task, event.host), [])
            suite.cases.append(_task_case(event, tasks.get(event.task), parts))
        elif isinstance(event, ev.DrillStarted) and event.t in drills:
            cluster = final if event.t == max(drills) else []
            suite.cases.append(_drill_case(drills[event.t], cluster))
            checks.append(_checks_suite(drills[event.t], event, cluster))
        elif isinstance(event, ev.RunError):
            wrong.cases.append(_error_case(event))
    wrong.cases += _unfinished_cases(journal, judgement)
    return [*suites, *([wrong] if wrong.cases else []), *checks]


def _unfinished_cases(journal: Journal, judgement: Judgement) -> Iterator[Case]:
    """Yield an error for each drill that did not run, and for a problem of the run as a whole."""
    for drill in judgement.not_run:
        name, message = f"verdict: {drill.drill}", f"{drill.outcome}: {drill.reason}"
        yield Case(name, "raftfleet.drill", 0.0, "error", message, message, "not-run")
    verdict = Verdict.of(judgement.findings if judgement.drills else ())
    if journal.cut_short:
        message = "the run was cut short: its journal does not record the end of the run"
        message = "the run is still in progress" if journal.running else message
        yield Case("run", "raftfleet", 0.0, "error", message, message, "cut-short")
    elif verdict in NOT_PASSED and not (judgement.not_run or journal.of(ev.RunError)):
        yield _judged_case("run", 0.0, verdict, judgement.findings)


def _began(journal: Journal) -> float:
    return journal.events[0].wall if journal.events else 0.0


def _error_case(event: ev.RunError) -> Case:
    text = "\n".join(filter(None, (event.message, event.hint and f"hint: {event.hint}")))
    return Case("run", event.where or "raftfleet", 0.0, "error", event.message, text, "run-error")


def _task_case(
    result: ev.TaskResult, task: ev.TaskStarted | None, items: Sequence[ev.TaskResult]
) -> Case:
    name = f"[{result.host}] {task.name if task else 'task'}"
    where = task.where if task and task.where else "task"
    values = result.result
    message = str(values.get("msg") or values.get("censored") or result.status)
    if result.status == "skipped":
        reason = str(values.get("skip_reason") or message)
        return Case(name, where, result.seconds, "skipped", reason)
    if outcome(result) == "timed_out":
        return Case(name, where, result.seconds, "skipped", f"timed out: {message}")
    if result.status not in {"failed", "unreachable"} or result.ignored or result.rescued:
        return Case(name, where, result.seconds)
    kind = "failure" if result.status == "failed" else "error"
    failed = [item for item in items if item.status == result.status] or [result]
    text = "\n".join(line for item in failed for line in result_lines(item))
    return Case(name, where, result.seconds, kind, message, text, result.status)


def _drill_case(drill: DrillJudgement, cluster: Sequence[str]) -> Case:
    name, seconds = f"verdict: {drill.drill}", drill.end - drill.start
    if drill.verdict not in NOT_PASSED:
        words = format_verdict(drill.summary)
        text = "" if words == str(drill.verdict).upper() else words
        return Case(name, "raftfleet.drill", seconds, text=text)
    case = _judged_case(name, seconds, drill.verdict, drill.findings)
    return replace(case, text="\n".join([case.text, *cluster]))


def _judged_case(name: str, seconds: float, verdict: Verdict, findings: Sequence[Finding]) -> Case:
    if verdict not in NOT_PASSED:
        return Case(name, "raftfleet.drill", seconds)
    kind, severity = NOT_PASSED[verdict]
    deciding = [finding for finding in findings if finding.severity is severity]
    reported = [f"{'  effect: ' * f.is_effect}{f.check}: {f.message}" for f in deciding]
    if verdict is Verdict.FAIL and deciding and deciding[0].hint:
        reported.insert(1, f"  next: {deciding[0].hint}")
    rest = [
        f"{f.severity}: {f.check}: {f.message}"
        for f in findings
        if f.severity not in {severity, Severity.NOTE}
    ]
    message = reported[0] if reported else str(verdict)
    text = "\n".join([*reported, *rest])
    return Case(name, "raftfleet.drill", seconds, kind, message, text, str(verdict))


def _claim_case(name: str, where: str, claims: Sequence[Claim]) -> Case:
    """Return the case of a claim that does not affect the verdict. It is skipped without evidence."""
    if unknown := unknowns(claims or [UnknownClaim(name, "the check did not run")]):
        reasons = "; ".join(f"{claim.label}: {claim.reason}" for claim in unknown)
        return Case(name, where, 0.0, "skipped", reasons)
    warnings = (f"warning: {claim.problem}" for claim in claims if isinstance(claim, Violated))
    return Case(name, where, 0.0, text="\n".join(warnings))


def _checks_suite(drill: DrillJudgement, started: ev.DrillStarted, cluster: Sequence[str]) -> Suite:
    """Return a drill's JUnit test suite, with a test case for each check and health probe.

    Every check that the drill enforces is included. Any other check or claim is included only if it
    failed or was inconclusive, or if the verdict lists it as not tested or not compared. The suite's
    output has the drill's row of the table of drills, and the lines in ``cluster``.
    """
    suite = Suite(f"drill {drill.drill}", drill.start, started.wall, drill.end)
    cells = result_cells(drill.summary)
    suite.output = "\n".join([*(f"{column}: {text}" for column, text in cells.items()), *cluster])
    kinds = {severity: (kind, verdict) for verdict, (kind, severity) in NOT_PASSED.items()}
    not_passed = [
        finding.check
        for finding in drill.findings
        if finding.severity in kinds and not finding.client
    ]
    untested = [claim.subject for claim in unknowns(drill.claims) if not claim.minor]
    checks, findings = [*drill.enforced, *not_passed, *untested], drill.findings
    failed = [f.check for f in findings if f.severity is Severity.VIOLATION and f.check in checks]
    for check in dict.fromkeys([*failed, *checks]):
        bad = [
            finding for finding in findings if finding.check == check and finding.severity in kinds
        ]
        where = f"raftfleet.drill.{drill.drill}"
        if not bad:
            claims = [claim for claim in drill.claims if claim.subject == check]
            suite.cases.append(_claim_case(check, where, claims))
            continue
        worst = min(bad, key=lambda finding: list(kinds).index(finding.severity))
        kind, verdict = kinds[worst.severity]
        text = "\n".join(finding.message for finding in bad)
        suite.cases.append(Case(check, where, 0.0, kind, worst.message, text, str(verdict)))
    suite.cases += _unverified([drill], f"raftfleet.drill.{drill.drill}")
    suite.cases += [case for report in feature_reports() for case in report.cases(drill)]
    return suite
