"""Renders audits for the terminal, and as Markdown, JUnit XML and JSON."""

import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.suggested_entries import suggested_entry
from raftfleet.util.redaction import one_line
from raftfleet.util.suggestions import runnable
lazy from raftfleet.domain.audit import (
    INCOMPLETE_AUDIT,
    Audit,
    AuditFinding,
    Gap,
    Hazard,
    Unchecked,
)

from .text import aligned, cells, shortened, wrapped
lazy from .junit import Suite, suites_xml
lazy from .junit_cases import Case
lazy from .markdown import escaped
lazy from .terminal import Terminal

__all__ = [
    "audit_cases",
    "audit_junit",
    "audit_markdown",
    "finding_line",
    "finding_rows",
    "markdown_lines",
    "restart_advice",
    "show_audits",
    "show_finding",
    "show_restart_advice",
    "unchecked_line",
    "unchecked_lines",
]

_WIDEST: Final = 120
_LABEL: Final = 10
_LISTED: Final = 6
_LISTED_DRILLS: Final = 3
_NODES_WIDTH: Final = 26
_SCREEN: Final = 3000
"""The characters of details beyond which only critical findings are printed in full."""
_EVIDENCE_WIDTH: Final = 24
"""The table of findings omits the evidence if fewer columns are left for it."""
_SEE_RESTARTS: Final = 'Before you restart a node, read "restarts" below'


def _listed(names: Sequence[str]) -> str:
    more = f" and {len(names) - _LISTED} more" if len(names) > _LISTED else ""
    return ", ".join(names[:_LISTED]) + more


def _label(finding: AuditFinding) -> str:
    return "accepted" if finding.accepted else finding.severity


def _style(finding: AuditFinding) -> str:
    return "dim" if finding.accepted else "bold red" if finding.critical else "yellow"


def _refusals(audit: Audit, *, lists_drills: bool = True) -> str:
    """Return the drills that the findings refuse, or else their faults, or ""."""
    if drills := audit.refused_drills:
        if lists_drills or len(drills) <= _LISTED_DRILLS:
            return f"These drills would be refused: {', '.join(drills)}"
        return f"{len(drills)} drills would be refused (-v lists them)"
    nodes: dict[Hazard, set[str]] = {}
    for finding in audit.refusing:
        for event in finding.refuses:
            nodes.setdefault(event, set()).update(finding.nodes)
    actions = [event.action(sorted(names)) for event, names in nodes.items()]
    return f"Drills would be refused if they {', or '.join(actions)}" if actions else ""


def _result(audit: Audit, *, lists_drills: bool = True) -> str:
    return ". ".join(filter(None, (audit.tally, _refusals(audit, lists_drills=lists_drills))))


def _unread(audit: Audit) -> list[tuple[str, str]]:
    """Return a (label, text) row for each reason why nodes could not be read."""
    facts = audit.facts
    rows = [("no login" if d.is_of_login else "error", str(d.text)) for d in facts.diagnoses]
    diagnosed = {message for d in facts.diagnoses for message in d.messages.values()}
    rows = rows or [("no login", denial) for denial in facts.denials]  # stored by 1.5 or earlier
    return rows + [("error", error) for error in audit.errors if error not in diagnosed]


def _title(finding: AuditFinding) -> str:
    return f"{finding.rule} ({_listed(finding.nodes)})"


def finding_line(finding: AuditFinding) -> str:
    """Return a finding in one line: its first observation, and the other affected objects."""
    first = finding.observations[0]
    others = [item for item in finding.items if item not in first]
    also = f"; also {_listed(others)}" if others else ""
    return one_line(f"{_label(finding)}: {_title(finding)}: {first}{also}")


def finding_rows(finding: AuditFinding) -> list[tuple[str, str]]:
    """Return a finding's (label, text) rows for a report that prints `restart_advice` below them."""
    if not finding.restart_advice:
        return finding.details
    return replace(finding, fix=f"{finding.steps}. {_SEE_RESTARTS}").details


def restart_advice(findings: Iterable[AuditFinding]) -> str:
    """Return the advice to which the `finding_rows` of one cluster refer, or "" if none does."""
    return next(filter(None, (finding.restart_advice for finding in findings)), "")


def unchecked_line(audit: Audit) -> str:
    """Return one line that names the unchecked rules and the privileges they need, or ""."""
    rules = [*dict.fromkeys(entry.rule for entry in audit.unchecked)]
    causes = [*dict.fromkeys(entry.cause for entry in audit.unchecked)]
    because = "; ".join(causes[:2]) + ("; ..." if causes[2:] else "")
    return one_line(f"not checked: {_listed(rules)} ({because})") if rules else ""


def unchecked_lines(audit: Audit, *, complete: bool = True) -> list[str]:
    """Return one line for each reason why rules could not be checked.

    Unless they are ``complete``, the reasons with the same remedy share a line, and it names few rules.
    """
    by_reason: dict[tuple[str, Gap], list[Unchecked]] = {}
    for entry in audit.unchecked:
        by_reason.setdefault((entry.reason, entry.gap), []).append(entry)
    lines: dict[object, list[Unchecked]] = {}
    for reason, entries in by_reason.items():
        needs = () if complete else frozenset(entry.needs for entry in entries) - {""}
        lines.setdefault(needs or reason, []).extend(entries)
    return [_unchecked_line(entries, complete=complete) for entries in lines.values()]


def _unchecked_line(entries: Sequence[Unchecked], *, complete: bool) -> str:
    rules: dict[tuple[str, ...], dict[str, None]] = {}
    for entry in entries:
        rules.setdefault(entry.nodes, {})[entry.rule] = None
    places = (
        (", ".join if complete else _listed)([*names]) + (f" on {_listed(nodes)}" if nodes else "")
        for nodes, names in rules.items()
    )
    needs = "; ".join(dict.fromkeys(entry.needs for entry in entries if entry.needs))
    reason = "; ".join(dict.fromkeys(entry.reason for entry in entries))
    return f"{'; '.join(places)}: {replace(entries[0], needs=needs, reason=reason).explanation}"


def _show_row(terminal: Terminal, label: str, text: str, indent: int, style: str = "") -> None:
    width = max(min(terminal.width, _WIDEST) - indent - _LABEL, 20)
    for number, line in enumerate(wrapped(one_line(runnable(text, sys.argv)), width)):
        head = " " * indent + ("" if number else label).ljust(_LABEL)
        terminal.parts((head, style), (line, ""))


def show_finding(terminal: Terminal, finding: AuditFinding, indent: int = 0) -> None:
    """Print a finding with its evidence, its effect and its fix. `show_restart_advice` has to follow."""
    _show_row(terminal, _label(finding), _title(finding), indent, _style(finding))
    previous = ""
    for label, text in finding_rows(finding):
        _show_row(terminal, "" if label == previous else label, text, indent + 2, "dim")
        previous = label


def show_restart_advice(
    terminal: Terminal, findings: Iterable[AuditFinding], indent: int = 0
) -> None:
    """Print how to restart nodes safely, if the fix of one of these findings needs that."""
    if advice := restart_advice(findings):
        _show_row(terminal, "restarts", advice, indent, "bold yellow")


def show_audits(
    terminal: Terminal,
    audits: Sequence[Audit],
    *,
    verbose: bool = False,
    omitted: Sequence[str] = (),
) -> None:
    """Print the findings of all clusters in detail, and end with a summary of each cluster.

    With ``verbose``, shorten nothing, and also list the other rules and the refused drills.
    ``omitted`` describes the clusters that were not audited. If an audit is incomplete, the last
    line says so.
    """
    size = sum(len(text) for a in audits for f in a.findings for _, text in f.details)
    is_brief = not verbose and size > _SCREEN
    fixes: set[tuple[str, str]] = set()
    for number, audit in enumerate(audits):
        if number:
            terminal.line()
        brief = [f for f in audit.findings if not f.fails or (f.rule, f.fix) in fixes]
        _show_details(terminal, audit, brief if is_brief else (), verbose=verbose)
        fixes |= {(finding.rule, finding.fix) for finding in audit.findings if finding.fails}
    if is_brief and not all(finding.fails for audit in audits for finding in audit.findings):
        terminal.line("-v shows the effect and the fix of each warning", "dim")
    for audit in audits:
        if audit.findings or audits[1:]:
            terminal.line()
        if audits[1:]:
            terminal.line(f"summary of {audit.facts.cluster}", "bold")
        _show_table(terminal, audit, [f for f in audit.findings if f.fails or not is_brief])
        _show_result(terminal, audit, verbose=verbose)
    for text in omitted:
        terminal.line(f"not audited: {runnable(text, sys.argv)}", "yellow")
    incomplete = [audit.facts.cluster for audit in audits if audit.why_incomplete]
    if incomplete and (audits[1:] or omitted):
        terminal.line()
        _show_incomplete(terminal, f"INCOMPLETE for {_listed(incomplete)}")


def _show_result(terminal: Terminal, audit: Audit, *, verbose: bool) -> None:
    if not audit.why_incomplete:
        _show_row(terminal, "result", _result(audit, lists_drills=verbose), 0, "bold")
        return
    if refusals := _refusals(audit, lists_drills=verbose):
        _show_row(terminal, "drills", refusals, 0, "bold")
    if audit.is_inconclusive and not audit.errors:
        entry = suggested_entry(audit.facts.collected, rule=INCOMPLETE_AUDIT)
        advice = f"provide what the unchecked rules need, or add to `accepted_findings`: {entry}"
        _show_row(terminal, "next", advice, 0, "bold")
    _show_incomplete(terminal, audit.tally)


def _show_incomplete(terminal: Terminal, text: str) -> None:
    """Print a result without wrapping it, so that `tail -1` shows all of it."""
    terminal.parts(("result".ljust(_LABEL), "bold"), (one_line(text), "yellow"))


def _show_table(terminal: Terminal, audit: Audit, findings: Sequence[AuditFinding]) -> None:
    """Print one line for each finding, with as much of its evidence as fits the terminal."""
    if not findings:
        return
    rows = [[f.rule, _label(f), _affected(f, len(audit.facts.nodes))] for f in findings]
    rows.insert(0, ["finding", "severity", "nodes"])
    room = min(terminal.width, _WIDEST) - max(map(cells, aligned(rows))) - len("  ")
    if room >= _EVIDENCE_WIDTH:
        evidence = ["evidence", *(one_line(f.observations[0]) for f in findings)]
        rows = [[*row, shortened(text, room)] for row, text in zip(rows, evidence, strict=True)]
    for line, style in zip(aligned(rows), ["dim", *map(_style, findings)], strict=True):
        terminal.line(line, style)


def _affected(finding: AuditFinding, nodes: int) -> str:
    """Return the nodes of a finding for the table. A name is never shortened."""
    count, names = len(finding.nodes), one_line(", ".join(finding.nodes))
    if count == nodes > 1:
        return f"all {nodes}"
    return names if cells(names) <= _NODES_WIDTH else f"{count} of {nodes}"


def _show_details(
    terminal: Terminal, audit: Audit, brief: Sequence[AuditFinding], *, verbose: bool
) -> None:
    """Print the findings of a cluster. Those in ``brief`` get only their evidence and cautions."""
    facts = audit.facts
    nodes = f"{len(facts.nodes)} node{'s' * (len(facts.nodes) != 1)}"
    terminal.line(f"cluster {facts.cluster}: {facts.product}, {nodes}", "bold")
    for label, text in _unread(audit):
        _show_row(terminal, label, text, 0, "bold red")
    for label, text in audit.observed.items():
        _show_row(terminal, label, text, 0)
    for finding in audit.findings:
        if finding in brief:
            texts = (text for label, text in finding.details if label in {"evidence", "caution"})
            text = f"{finding.rule} ({_affected(finding, len(facts.nodes))}): {'; '.join(texts)}"
            _show_row(terminal, _label(finding), text, 0, _style(finding))
        else:
            show_finding(terminal, finding)
    show_restart_advice(terminal, (finding for finding in audit.findings if finding not in brief))
    for line in unchecked_lines(audit, complete=verbose):
        _show_row(terminal, "unchecked", line, 0, "dim")
    if verbose and audit.passed:
        _show_row(terminal, "passed", ", ".join(audit.passed), 0, "green")
    if verbose and audit.not_applicable:
        _show_row(terminal, "n/a", ", ".join(audit.not_applicable), 0, "dim")


def markdown_lines(audit: Audit) -> Iterator[str]:
    """Yield a Markdown list of the findings of one cluster, and of what could not be checked."""
    yield from (f"- **{label}** {escaped(text)}" for label, text in _unread(audit))
    yield from (f"- **{label}** {escaped(text)}" for label, text in audit.observed.items())
    for finding in audit.findings:
        yield f"- **{_label(finding)}** {escaped(_title(finding))}"
        yield from (f"  - {label}: {escaped(text)}" for label, text in finding_rows(finding))
    if advice := restart_advice(audit.findings):
        yield f"- **restarts** {escaped(advice)}"
    yield from (f"- **not checked** {escaped(line)}" for line in unchecked_lines(audit))


def audit_markdown(audits: Sequence[Audit]) -> str:
    """Return audits as Markdown, for a pull request or ticket."""
    lines = []
    for audit in audits:
        heading = f"### Audit of {escaped(audit.facts.cluster)} ({escaped(audit.facts.product)})"
        lines += [heading, "", _result(audit), "", *markdown_lines(audit), ""]
    return "\n".join(lines)


def audit_cases(audit: Audit) -> list[Case]:
    """Return a JUnit test case for each rule. Only a critical finding is a failure.

    A warning passes with its text as output. Accepted findings and unchecked rules are skipped.
    """
    where, cases = f"raftfleet.audit.{audit.facts.cluster}", {}
    for entry in sorted(audit.unchecked, key=lambda entry: entry.internal):
        message = f"not checked: {entry.explanation}"
        kind = "error" if entry.internal else "skipped"
        cases[entry.rule] = Case(entry.rule, where, 0.0, kind, message, message)
    for finding in audit.findings:
        kind = "skipped" if finding.accepted else "failure" if finding.critical else ""
        message = f"{_label(finding)}: {_title(finding)}: {finding.observations[0]}"
        if acceptance := finding.accepted:
            message += f"; until {acceptance.expires} ({acceptance.reason})"
        gaps = [("not checked", e.explanation) for e in audit.unchecked if e.rule == finding.rule]
        text = "\n".join([message, *map(": ".join, [*finding.details, *gaps])])
        cases[finding.rule] = Case(finding.rule, where, 0.0, kind, message, text, finding.severity)
    return [*cases.values(), *(Case(rule, where, 0.0) for rule in audit.passed)]


def audit_junit(audits: Sequence[Audit]) -> str:
    """Return JUnit XML with a test suite per cluster and a test case per rule."""
    suites = []
    for audit in audits:
        facts, cases = audit.facts, audit_cases(audit)
        where = f"raftfleet.audit.{facts.cluster}"
        cases += [Case("reachable", where, 0.0, "error", text, text) for text in facts.errors]
        cases[:0] = [Case("login", where, 0.0, "error", text, text) for text in facts.denials]
        if audit.is_inconclusive and not (facts.errors or facts.denials):
            cases.append(Case(INCOMPLETE_AUDIT, where, 0.0, "error", audit.tally, audit.tally))
        suites.append(Suite(f"{facts.cluster} ({facts.product})", 0.0, facts.collected, 0.0, cases))
    return suites_xml(suites, (), ())
