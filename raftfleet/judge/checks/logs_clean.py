"""`logs-clean`: the nodes' logs must contain no line that is known to indicate a product bug.

Other warnings and errors in the logs do not fail a drill by default. If the drill lists this check
under `forbids:`, every unexpected warning or error line is a violation.

The first matching rule in `raftfleet/products/SYSTEM/logs.yml` decides whether a line is a problem. A system
that is described in YAML uses `logs.harmless` and `logs.problems` instead. The patterns in the
inventory variable `raft_harmless_log_lines` take precedence, and a note counts the lines that they
matched. A stored run is evaluated with the rules that its journal recorded.

A missing or truncated log makes the drill inconclusive if a line in it could have failed the drill.
Lines that were lost to a rotation cause only a warning, unless the drill forbids this check.
The rules match only English messages. If the nodes translate their logs, a drill that forbids this
check is inconclusive.
"""

from collections import Counter
from collections.abc import Iterable, Iterator

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.log_rules import HARMLESS_LINES, LogVerdict
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.log_evidence import HINT_NOT_COLLECTED, hint_for, missing
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.log_lines import LogLines

from .finding import Check, Examines, Finding, ReportUpstream, Severity
from .standard import WITHOUT_IO_ERRORS
from .traits import Excuse, Stage, Trait, Traits

__all__ = ["LOGS_CLEAN", "about_lines", "collected_logs", "logged_defects"]

_NAME = "logs-clean"
_READ = "read the surrounding lines in logs/ of the run directory"
_REPORT = "report this defect to the product's maintainers with logs/ of the run directory"
_INCOMPLETE = "a log is incomplete"
_SILENCE = 60.0
"""The log of a running node may end at most this many seconds before the drill does."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    forbidden = _NAME in window.drill.forbids
    yield from logged_defects(window, window.log_lines)
    if forbidden:
        yield from _unexpected(window)
    if forbidden or (_has_defect_rules(window) and _requires_logs(window)):
        yield from _missing(window)
    else:
        for event in window.logs:
            if isinstance(event, ev.LogMissing) and event.truncated:
                text = missing(event)
                yield Finding(
                    _NAME,
                    Severity.WARNING,
                    text,
                    event.node,
                    hint=hint_for(event),
                    untested=_INCOMPLETE,
                )
    yield from _unread_output(window)
    yield from _declared_harmless(window)


def _unread_output(window: DrillFacts) -> Iterator[Finding]:
    for node, event in {event.node: event for event in window.unread_outputs}.items():
        text = f"a panic of {node} could have been missed, because its output ({event.path}) was not read completely: {event.reason}"
        hint = "start the node with `>>FILE 2>&1`, and run `raftfleet init` again"
        yield Finding(_NAME, Severity.WARNING, text, node, hint=hint, untested=_INCOMPLETE)


def _unexpected(window: DrillFacts) -> Iterator[Finding]:
    setting = window.cluster.log_translation if window.cluster else ""
    if setting == "":
        unexpected = (lines for lines in window.log_lines if lines.unexpected)
        yield from (about_lines(window, lines, Severity.WARNING) for lines in unexpected)
        return
    reason = "their messages are translated" if setting else "no node reported their language"
    yield Finding(
        _NAME,
        Severity.GAP,
        f"the logs were not examined for warnings and errors, because {reason}",
        hint=f"set `{setting}` to English on all nodes, and restart them"
        if setting
        else "allow raftfleet to query the nodes, and run the drill again",
    )


def _requires_logs(window: DrillFacts) -> bool:
    drill, rule = window.drill, WITHOUT_IO_ERRORS
    is_standard = drill.standard and rule.applies(window) and rule.conclusive(window)
    return (is_standard or _NAME in drill.expects) and _NAME not in drill.disables


def _has_defect_rules(window: DrillFacts) -> bool:
    rules = window.cluster.log_rules if window.cluster else ()
    return any(rule.judge is LogVerdict.PROBLEM for rule in rules)


def collected_logs(window: DrillFacts) -> int:
    """Return the number of nodes whose log was collected."""
    return len({event.node for event in window.logs if isinstance(event, ev.LogCollected)})


def logged_defects(window: DrillFacts, logged: Iterable[LogLines]) -> list[Finding]:
    """Return a violation for each defect. The order of the rules ranks lines with equal timestamps."""
    defects = [lines for lines in logged if lines.is_defect]
    return [
        about_lines(window, lines, Severity.VIOLATION)
        for rule in dict.fromkeys(window.cluster.log_rules if window.cluster else ())
        for lines in defects
        if lines.rule == rule
    ]


def _declared_harmless(window: DrillFacts) -> Iterator[Finding]:
    counts: Counter[str] = Counter()
    for lines in window.log_lines:
        if lines.rule and lines.rule.name.startswith(HARMLESS_LINES):
            counts[lines.rule.message] += lines.count
    for pattern, count in counts.items():
        amount = "1 log line" if count == 1 else f"{count} log lines"
        text = f"ignored {amount} matching the pattern `{pattern}` in `{HARMLESS_LINES}`"
        yield Finding(_NAME, Severity.NOTE, text)


def about_lines(window: DrillFacts, lines: LogLines, severity: Severity) -> Finding:
    """Return a finding that quotes a node's log lines, with advice on what to do about them."""
    text = str(lines)
    otherwise = f"if the line is harmless, add it to `{HARMLESS_LINES}` in the inventory"
    if window.cluster and window.cluster.log_rules_in:
        otherwise += f", or add a rule to {window.cluster.log_rules_in}"
    hint = f"{_READ}; {otherwise}"
    if lines.rule and lines.is_defect:
        hint = lines.rule.next or ReportUpstream(f"{_REPORT}; {otherwise}")
    if lines.report_full_disk:
        text = f"a disk is full: {text}"
        hint = "free disk space on the host, then restart the node: it may not recover by itself"
    first = lines.bursts[0].first
    return Finding(
        _NAME,
        severity,
        text,
        lines.tally.node,
        t=first if first >= 0 else None,
        hint=hint,
        has_cause=lines.is_defect,
        effects=lines.rule.effects if lines.rule else (),
        broken=(lines.tally.node,) if lines.rule and lines.rule.fatal else (),
        rule=lines.tally.rule,
        names_fault=lines.report_full_disk,
    )


def _missing(window: DrillFacts) -> Iterator[Finding]:
    """Report logs that are missing or incomplete, and so could hide a violation."""
    unread = [event for event in window.logs if isinstance(event, ev.LogMissing)]
    for event in unread:
        is_tolerated = event.rotated and _NAME not in window.drill.forbids
        severity = Severity.WARNING if is_tolerated else Severity.GAP
        yield Finding(
            _NAME, severity, missing(event), event.node, hint=hint_for(event), untested=_INCOMPLETE
        )
    read = [event for event in window.logs if isinstance(event, ev.LogCollected)]
    counted = {event.node for event in window.logs if isinstance(event, ev.LogTally)}
    for name in sorted({*window.after.nodes} - {event.node for event in unread}):
        files = [event for event in read if event.node == name]
        if not files:
            text = f"the log of {name} was not collected"
            yield Finding(_NAME, Severity.GAP, text, name, hint=HINT_NOT_COLLECTED)
        elif name not in counted and any(event.lines for event in files):
            yield Finding(
                _NAME,
                Severity.GAP,
                f"the log of {name} was collected but not analysed, so errors in it may have been missed",
                name,
                hint="search the node's log for errors yourself, in logs/ of the run directory, or run the drill again",
            )
        else:
            yield from _ends_early(window, name, files)


def _ends_early(window: DrillFacts, name: str, files: list[ev.LogCollected]) -> Iterator[Finding]:
    newest = [event.newest for event in files if event.newest is not None]
    up = window.after.node(name).process is ProcessState.ALIVE
    if up and len(newest) == len(files) and max(newest) < window.end - _SILENCE:
        text = f"the log of {name} ends {window.end - max(newest):.0f} s before the end of the drill, so later errors may have been missed"
        hint = "check on the host that the node still writes to this log, and that its disk is not full"
        yield Finding(_NAME, Severity.GAP, text, name, hint=hint)


LOGS_CLEAN = Check(
    _NAME,
    _judge,
    hint=_READ,
    examines=Examines(
        "log",
        collected_logs,
        absent="no log rule of the product marks a defect",
        configured=lambda window: _has_defect_rules(window) or _NAME in window.drill.forbids,
    ),
    traits=Traits(
        Stage.CLIENTS,
        Excuse.HOLE,
        own_node=Excuse.CRASH,
        flags=Trait.DATED_AT_ONSET,
        needs="logs",
        standard=WITHOUT_IO_ERRORS,
    ),
)
