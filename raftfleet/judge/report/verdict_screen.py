"""The verdict screen that is printed at the end of a run with drills.

The screen of a single drill aims to fit a terminal of 80 columns and 24 rows, including the shell
prompt. To that end it leaves whole findings, results and clauses to the report, but never a failover
time or an exit latency. It grows rather than cut off a sentence.
"""

import math
import re
from collections.abc import Iterator, Sequence
from itertools import groupby
lazy from pathlib import Path

from msgspec.structs import replace

from raftfleet.journal.events import RunError
from raftfleet.judge.analysis.measurements import NODES
from raftfleet.judge.checks.logs_clean import LOGS_CLEAN
from raftfleet.judge.verdict import Finding, Judgement, Severity, Verdict
from raftfleet.judge.verdict.request import REQUEST
from raftfleet.judge.verdict.targets import without_role
from raftfleet.util.redaction import one_line
from raftfleet.util.suggestions import program, run_argument, runnable, shell_words
lazy from raftfleet.domain.recommendations import Recommendation
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict.summary import DrillSummary, VerdictSummary

from .feature_report import feature_reports
from .finding_labels import FINDING_LABELS, check_tag
from .rows import ResultRow
from .summary import show_judgement
from .table_cells import table_cells
from .terminal import Terminal
from .text import aligned, cells, command_lines, shortened, wrapped
from .unknown_claims import UNKNOWN
from .verdict_cluster import CLUSTER, cluster_rows
from .verdict_lines import headline, not_run_rows, result_rows

__all__ = ["show_end", "show_verdict_screen"]

_COLOURS = {Verdict.PASS: "green", Verdict.INCONCLUSIVE: "yellow", Verdict.FAIL: "red"}
_WIDTH, _HEIGHT = 80, 23
_UNLIMITED = 1000
_LABEL = 10
_TEXT = _WIDTH - _LABEL
_MIN_NAME = 10
"""The least width of a drill's name in the table."""
_COMMAND = 3
"""The maximum number of lines for the command. For a longer one the screen refers to `report`."""
_LOOK_AT = 4
"""The number of lines that are reserved for findings."""
_LOOK_AT_FAILURE = 6
_FINDINGS = 3
_PER_LABEL = 2
_ALWAYS_SHOWN = (
    *(CLUSTER, "failover", "outage", "endpoint", "lost"),
    *("procedure", "simulated", "stopped", "assisted", "measured"),
)
"""The labels of the main results, and of the lines that state the scope of a verdict."""
_KEPT_WHOLE = ("expected", "outage", "measured")
_SECONDARY = ("groups", "latency", "state", "topics")
"""The results that a pass leaves to the report if space is short, in this order."""
_OWNERS = {name: f"the {name}" for name in ("nodes", "client", "topics", "application")}
_LINES_PER_RESULT = (4, 3, 2, 1)
"""The lengths above which a result is abridged. The first with which all results fit is used."""
_LONGEST_MESSAGE = 8
"""The maximum lines of a finding's message, which can quote any amount of a node's output."""
_LAST_CLAUSE = re.compile(r"(?<=\S)(?:; (?:[^;()]|\([^()]*\))+| \([^()]*\))$")


def show_end(
    judgement: Judgement,
    journal: Journal,
    folder: Path | None,
    terminal: Terminal | None = None,
    *,
    verbose: int = 0,
    progress: int = 0,
    with_error: bool = True,
) -> None:
    """Print the verdict screen of a run. With ``verbose``, print the detailed report before it.

    ``progress`` is the number of lines above it that a pass keeps on the screen. Without
    ``with_error``, the error that prevented all drills is left to the caller.
    """
    if verbose or not judgement.has_verdict:
        show_judgement(judgement, journal, folder, terminal)
    if not judgement.has_verdict:
        return
    for drill in () if verbose else judgement.drills:
        for line in (line for report in feature_reports() for line in report.preface(drill)):
            (terminal or Terminal()).line(line)
    summary = judgement.summary
    is_damaged = any(finding.check != REQUEST for finding in judgement.findings)
    out = terminal or Terminal()
    if is_damaged or any(drill.started for drill in judgement.drills):
        show_verdict_screen(out, summary, folder, progress)
        return
    _show_headline(out, summary)
    _show_rows(out, [line for row in cluster_rows(summary.final) for line in _lines(row)])
    errors = () if judgement.drills else journal.of(RunError)
    findings = judgement.drills[0].findings if judgement.drills else judgement.findings
    if with_error or not errors:
        reason = errors[0] if errors else findings[0]
        _show_rows(out, _paragraph("reason", reason.message))
        _show_rows(out, _paragraph("next", runnable(reason.hint, summary.argv)))
    if summary.drills or summary.not_run[1:]:
        _show_rows(out, [line for row in not_run_rows(summary) for line in _lines(row)])


def _show_headline(out: Terminal, summary: VerdictSummary) -> None:
    out.line()
    out.line(headline(summary), f"bold {_COLOURS[summary.whole.verdict]}")


def _paragraph(label: str, text: str) -> list[ResultRow]:
    """Wrap the first line of a message. Further lines, such as sudoers rules, stay as they are."""
    if not text:
        return []
    first, *others = text.splitlines()
    return [*_lines(ResultRow(label, first)), *(ResultRow("", line) for line in others)]


def show_verdict_screen(
    out: Terminal,
    summary: VerdictSummary,
    folder: Path | None,
    progress: int = 0,
) -> None:
    """Print the verdict, the measurements and the most important findings of a run with drills.

    ``progress`` is that of `show_end`.
    """
    several = len(summary.drills) > 1
    notable = [row for row in result_rows(summary) if not row.is_unremarkable]
    answers = [*_with_few_per_label(notable)]
    if several:  # this screen has room for the reasons
        answers = [row._replace(brief="") if row.about == UNKNOWN else row for row in answers]
    run = run_argument(folder, summary.argv)
    details = runnable("`raftfleet report --details`", summary.argv, run).strip("`")
    if (
        several or summary.failed_fast
    ):  # the table repeats these lines, or the cause needs the space
        kept = "outage" if summary.whole.features.contribution.application_outage else ""
        answers = [
            row
            for row in answers
            if not row.minor or row.about == kept or (several and _reports_loss(row))
        ]
    report = [ResultRow("report", str(_report(folder)))] if folder else []
    shares_screen = progress and not several and summary.whole.verdict is Verdict.PASS
    again = [] if shares_screen or summary.broken_nodes else _again(summary.argv, details, _COMMAND)
    room = _UNLIMITED if several else _HEIGHT
    room -= 1 + math.ceil(cells(headline(summary)) / _WIDTH) + _height([*report, *again])
    cause = next((finding for finding in summary.whole.look_at[:2] if finding.explains), None)
    quoted = _lines(ResultRow("log", cause.message), most=3) if cause else []
    for_advice = len(_recommended(summary.recommendations, 0, details))
    room -= for_advice + len(quoted)
    others = [
        replace(finding, hint=runnable(finding.hint, summary.argv, run))
        for finding in summary.whole.look_at
        if finding is not cause
    ]
    wanted = len(_look_at(others, 0, details))
    has_defect = summary.whole.has_failed or any(f.effects for f in summary.whole.look_at[:1])
    reserved = max(wanted, _LOOK_AT_FAILURE if has_defect or cause else _LOOK_AT)
    above = _result_lines(answers, room - reserved, can_omit=summary.whole.has_failed)
    left = room - progress - 1  # the command takes a line
    if shares_screen and (brief := _lines_of_pass(answers, left - wanted)):
        above, room = brief, left
    room -= len(above)
    if cause:  # the quotation gives way to the failure that it explains
        room += len(quoted)
        quoted = _lines(ResultRow("log", cause.message), most=max(2, min(3, room - wanted)))
        room -= len(quoted)
    findings = _look_at(others, room, details, quoted)
    room += len(quoted) + for_advice - len(findings)
    advice = _recommended(summary.recommendations, room, details)
    if 0 < len(advice) - room < _height(again):  # the screen fits without the command
        again = _again(summary.argv, details, 0)

    _show_headline(out, summary)
    leading, trailing = (findings, []) if summary.whole.has_failed else ([], findings)
    _show_rows(out, [line for line in above if line.urgent and not line.is_damage])
    _show_rows(out, [*leading, *(line for line in above if line.is_damage)])
    for line, verdict in _table(summary.drills) if several else ():
        out.line(line, _style(verdict))
    _show_rows(
        out, [*(line for line in above if not line.urgent), *trailing, *advice, *report, *again]
    )


def _reports_loss(row: ResultRow) -> bool:
    return row.about == "lost" and row.verdict is not Verdict.PASS


def _height(rows: Sequence[ResultRow]) -> int:
    """Return the number of screen rows for lines that the terminal wraps itself."""
    return sum(math.ceil((_LABEL + cells(row.text)) / _WIDTH) for row in rows)


def _result_lines(rows: Sequence[ResultRow], room: int, *, can_omit: bool) -> list[ResultRow]:
    """Shorten the results to ``room`` lines if possible.

    With ``can_omit``, further results that show no problem are omitted if shortening is not enough.
    """
    for most in _LINES_PER_RESULT:
        lines = [line for row in rows for line in _lines(_abridged(row, most))]
        if len(lines) <= room:
            return lines
    optional = [
        row
        for row in rows
        if (row.verdict is Verdict.PASS or row.about == UNKNOWN)
        and not (row.urgent or row.is_timing)
        and row.about not in _ALWAYS_SHOWN
    ]
    if not (can_omit and optional):
        return lines
    omitted = max(reversed(optional), key=lambda row: row.minor)
    return _result_lines([row for row in rows if row is not omitted], room, can_omit=True)


def _lines_of_pass(rows: Sequence[ResultRow], room: int) -> list[ResultRow]:
    """Return the results of a pass in ``room`` lines, or [] if they cannot be that short."""
    rows = [row._replace(brief=row.text) if row.about in _KEPT_WHOLE else row for row in rows]
    for label in ("", *_SECONDARY):
        rows = [row for row in rows if row.about != label or row.verdict is not Verdict.PASS]
        if len(lines := _result_lines(rows, room, can_omit=False)) <= room:
            return lines
    return []


def _abridged(row: ResultRow, most: int) -> ResultRow:
    """Shorten a result towards ``most`` lines. Only one that shows no problem loses its last clauses."""
    if row.is_timing:
        return row
    if row.brief:
        return row._replace(text=row.brief) if len(_lines(row)) > max(2, most) else row
    text = row.text
    while row.verdict is Verdict.PASS and not row.urgent and (last := _LAST_CLAUSE.search(text)):
        text = text[: last.start()]
        shorter = row._replace(text=f"{text} …")
        if len(_lines(row)) > max(most, len(_lines(shorter))):
            row = shorter
    return row


def _show_rows(out: Terminal, rows: Sequence[ResultRow]) -> None:
    for about, text, verdict, *_ in rows:
        out.parts((f"{about:<{_LABEL}}", "dim"), (text, _style(verdict)))


def _with_few_per_label(rows: Sequence[ResultRow]) -> Iterator[ResultRow]:
    """Shorten the result lines to fit the screen if many have the same label, such as `endpoint`.

    The first few keep their lines. The rest are replaced by one line, "and N more".
    """
    for _, group in groupby(rows, key=lambda row: row.about):
        same = list(group)
        yield from same[:_PER_LABEL]
        if len(hidden := same[_PER_LABEL:]) > 1:
            hidden = [hidden[0]._replace(text=f"and {len(hidden)} more: see the report")]
        yield from hidden


def _report(folder: Path) -> Path:
    """Return the path of the run's HTML report, or the run directory if there is no report."""
    page = folder / "report.html"
    return page if page.exists() else folder


def _style(verdict: Verdict) -> str:
    return "" if verdict is Verdict.PASS else _COLOURS[verdict]


def _lines(answer: ResultRow, *, most: int | None = None) -> list[ResultRow]:
    """Wrap a labelled result line to the screen width, without repeating the label."""
    lines = wrapped(one_line(answer.text), _TEXT, most=most)
    return [
        answer._replace(about="" if number else answer.about, text=line)
        for number, line in enumerate(lines)
    ]


def _look_at(
    findings: Sequence[Finding], room: int, details: str, quoted: Sequence[ResultRow] = ()
) -> list[ResultRow]:
    """Return the lines that show the most important finding, and others that fit into ``room``.

    The label of a finding states its effect on the verdict. At most one finding per check is shown,
    but every urgent finding is.

    ``details`` is the command that shows all of them. The ``quoted`` log line follows the first
    finding, and does not count towards ``room``.
    """
    lines: list[ResultRow] = []
    shown = 0
    # Further log lines are less likely to explain the failure than the quoted line.
    wanted = [
        finding
        for finding in findings
        if not finding.is_repeat
        and not (
            quoted and finding.check == LOGS_CLEAN.name and finding.severity is Severity.WARNING
        )
    ]
    chosen, is_full = _one_per_check(wanted)[:_FINDINGS], False
    messages = {finding.message for finding in chosen}
    chosen += {f.message: f for f in wanted if f.urgent and f.message not in messages}.values()
    for finding in chosen:
        left = room - len(lines) - (len(findings) > shown + 1)
        verdict = Verdict.FAIL if finding.severity is Severity.VIOLATION else Verdict.INCONCLUSIVE
        label = "  effect" if finding.is_effect else FINDING_LABELS[finding.severity]
        more = _lines(ResultRow(label, _shorten_finding(finding, _LONGEST_MESSAGE), verdict))
        if finding.hint and not finding.is_effect:
            more += _lines(ResultRow("", f"next: {finding.hint}"))
        is_full = is_full or bool(shown and len(more) > left)
        if is_full and not finding.urgent:
            continue
        lines += more
        if not shown:
            lines += quoted
            room += len(quoted)
        shown += 1
    if len(findings) > shown:
        lines.append(ResultRow("", f"and {len(findings) - shown} more: {details}"))
    return lines


def _one_per_check(findings: Sequence[Finding]) -> list[Finding]:
    """Return the first finding of each check. An effect is marked only below its own cause."""
    chosen: dict[str, Finding] = {}
    is_cause_shown = False
    for finding in findings:
        if not finding.is_effect:
            is_cause_shown = finding.check not in chosen
        chosen.setdefault(
            finding.check, finding if is_cause_shown else replace(finding, is_effect=False)
        )
    return list(chosen.values())


def _recommended(
    recommendations: Sequence[Recommendation], room: int, details: str
) -> list[ResultRow]:
    """Return the lines that recommend changes of settings, with the details that fit into ``room``."""
    if not recommendations:
        return []
    for shown in (3, 2, 0):
        lines = []
        for advice in recommendations:
            lines += _lines(ResultRow("recommend", advice.change))
            for label, text in advice.details[:shown]:
                lines += _lines(ResultRow("", f"{label}: {text}"))
        if any(
            label != "nodes" for advice in recommendations for label, _ in advice.details[shown:]
        ):
            lines.append(ResultRow("", f"before you apply it, read: {details}"))
        if len(lines) <= room:
            return lines
    more = f" and {len(recommendations) - 1} more" * (len(recommendations) > 1)
    text = f"{recommendations[0].change}{more}; first read `{details}`"
    return _lines(ResultRow("recommend", text))


def _shorten_finding(finding: Finding, most: int) -> str:
    """Return a finding's message and the name of its check, shortened to ``most`` lines.

    An ending such as "while n1 was paused" is kept if it leaves enough room for the beginning.
    """
    message = one_line(finding.message)
    text = f"{message} {check_tag(finding)}"
    for kept, least in ((one_line(finding.during), _TEXT // 2), ("", 1)):
        for room in range(most * _TEXT, least, -1):
            if len(wrapped(text, _TEXT)) <= most:
                return text
            text = f"{shortened(message.removesuffix(kept), room)} {kept} {check_tag(finding)}"
    return text


def _again(argv: Sequence[str], details: str, most: int) -> list[ResultRow]:
    """Return the run's command line, wrapped so that it can be pasted into a shell."""
    if not argv:
        return []
    lines = command_lines([program(), *map(one_line, shell_words(argv[1:]))], _TEXT)
    if len(lines) > most:
        return [ResultRow("again", f"too long to show here; `{details}` prints it")]
    return [ResultRow("" if number else "again", line) for number, line in enumerate(lines)]


def _table(drills: Sequence[DrillSummary]) -> list[tuple[str, Verdict]]:
    """Return a table with one line per drill, as (text, verdict) pairs."""
    rows, marks = [*map(table_cells, drills)], {NODES.name: ""}
    for row, drill in zip(rows, drills, strict=True):
        if outage := drill.worst_outage:
            row["outage"] += marks.setdefault(outage.owner.name, "*" * len(marks))
    owners = "; ".join(
        f"{mark} of {_OWNERS.get(name, name)}".lstrip() for name, mark in marks.items()
    )
    rows = _with_fitting_columns(rows)
    cut = [list(row.values()) for row in rows]
    others = max(map(cells, aligned([["", *row[1:]] for row in [list(rows[0]), *cut]])))
    cut = [[shortened(name, max(_MIN_NAME, _WIDTH - others)), *rest] for name, *rest in cut]
    verdicts = [Verdict.PASS, *(drill.verdict for drill in drills)]
    table = zip(aligned([list(rows[0]), *cut]), verdicts, strict=True)
    return [*table, (f"(outage {owners}; other times are upper bounds)", Verdict.PASS)]


def _with_fitting_columns(rows: list[dict[str, str]]) -> list[dict[str, str]]:
    """Omit columns from the table of drills if it is wider than the screen.

    Columns that report no problem in any row are omitted first. If the table is still too wide,
    the targets are shown without their roles, or not at all. A node's name is never cut.
    """
    unremarkable = [
        column
        for column, fine in (("expected", {"yes"}), ("exits", {"clean", "killed"}))
        if {row[column] for row in rows} <= {*fine, "-"}
    ]
    bare = [row | {"target": without_role(row["target"])} for row in rows]
    for shown, omitted in (
        *((rows, columns) for columns in ([], unremarkable[:1], unremarkable)),
        *((bare, columns) for columns in (unremarkable, ["target"], ["target", *unremarkable])),
    ):
        kept = [{name: text for name, text in row.items() if name not in omitted} for row in shown]
        lines = aligned([list(kept[0]), *(list(row.values()) for row in kept)])
        if max(map(cells, lines)) <= _WIDTH:
            break
    return kept
