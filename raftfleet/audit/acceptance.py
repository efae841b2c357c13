"""Compares an audit's findings with `accepted_findings`, and offers the missing entries."""

import glob
from collections.abc import Iterator, Sequence
from typing import Final
lazy import datetime as dt

from msgspec.structs import replace

from raftfleet.domain.suggested_entries import suggested_entry
from raftfleet.errors import nearest_hint
lazy from raftfleet.domain.audit import AcceptedFinding, Audit, AuditFinding, ClusterFacts
lazy from raftfleet.domain.state.data_changes import matches

lazy from .rules import Rule, RuleSet

__all__ = ["unmatched_items", "with_acceptance", "with_entry"]

_OF_HOSTS: Final = frozenset({"return", "restart", "expiry", "headroom"})
"""The kinds of findings that stay on their nodes. Other findings can move with a failover."""


def with_acceptance(
    finding: AuditFinding, accepted: Sequence[AcceptedFinding], today: dt.date
) -> AuditFinding:
    """Return a finding with the entry that covers it, or with a note on why its entry does not."""
    note, entries = "", [entry for entry in accepted if entry.rule == finding.rule]
    # Each object can have its own entry, with its own reason.
    permits = [
        entry
        for entry in entries
        if entry.permit_faults
        and entry.expires >= today
        and {*finding.nodes} <= {*(entry.nodes or finding.nodes)}
    ]
    covering = [next((e for e in permits if _covers(e, item)), None) for item in finding.items]
    if covering and all(covering):
        return replace(
            finding, accepted=min(filter(None, covering), key=lambda entry: entry.expires)
        )
    for entry in entries:
        others = [node for node in finding.nodes if entry.nodes and node not in entry.nodes]
        others += [item for item in finding.items if not _covers(entry, item)]
        if entry.expires < today:
            note = f"this finding was accepted only until {entry.expires}: {entry.reason}"
        elif others:
            note = f"its entry in `accepted_findings` does not cover {others[0]}"
        elif entry.permit_faults:
            note = (
                "its entry in `accepted_findings` has `permit_faults`, but it concerns no objects"
            )
        else:
            return replace(finding, accepted=entry)
    return replace(finding, note=note)


def _covers(entry: AcceptedFinding, item: str) -> bool:
    return not entry.items or any(_selects(entry, name, item) for name in entry.items)


def _selects(entry: AcceptedFinding, name: str, item: str) -> bool:
    return matches(item, name) if entry.permit_faults else item == name


def with_entry(finding: AuditFinding, rule: Rule | None, facts: ClusterFacts) -> AuditFinding:
    """Return a finding with the narrowest entry that accepts it, unless it has to be repaired."""
    now, name = facts.collected, finding.rule
    if rule and rule.expendable and finding.refuses and finding.items:
        patterns = tuple(map(glob.escape, finding.items))
        if entry := suggested_entry(now, rule=name, items=patterns, permit_faults=True):
            return replace(finding, entry=entry, entry_permits=True)
    elif rule and _needs_repair(finding, rule):
        return finding
    is_local = finding.kind in _OF_HOSTS and len(finding.nodes) < len(facts.nodes)
    entry = suggested_entry(now, rule=name, nodes=is_local and finding.nodes, items=finding.items)
    return replace(finding, entry=entry or suggested_entry(now, rule=name))


def _needs_repair(finding: AuditFinding, rule: Rule) -> bool:
    """Return whether a finding is present damage, and not a risk that a team can choose to take."""
    is_degraded = bool(rule.transient or rule.out_now or rule.compares_replicas)
    return is_degraded or (finding.blocks_restarts and finding.kind not in {"data", "return"})


def unmatched_items(audit: Audit, rules: RuleSet) -> Iterator[str]:
    """Yield a warning for each accepted item that a completely checked rule does not report."""
    reported = dict.fromkeys((*audit.passed, *audit.not_applicable), tuple[str, ...]())
    reported |= {finding.rule: finding.items for finding in audit.findings}
    unchecked = {entry.rule for entry in audit.unchecked}
    for entry in audit.facts.accepted:
        rule, items = rules.rules.get(entry.rule), reported.get(entry.rule)
        if items is None or entry.rule in unchecked or not (rule and rule.for_each):
            continue
        for name in entry.items:
            if not any(_selects(entry, name, item) for item in items):
                full = next((item for item in items if matches(item, name)), name)
                yield (
                    f"the item {name!r} of {entry.rule} in `accepted_findings` matches nothing that "
                    f"the audit reports: {nearest_hint(full, items, 'correct or remove it')}"
                )
