"""Applies the rules to the facts of a cluster. The result depends on nothing else."""

from __future__ import annotations

import datetime as dt
from itertools import zip_longest
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import asdict, replace

from raftfleet.inventory import mark_of
from raftfleet.inventory.marked import MarkedStr
from raftfleet.journal.audit import Audit, AuditFinding, Evidence, Facts, Unchecked, Unknown
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.record import Record
from raftfleet.systems.facts.unknown import UnknownFactError

from . import keys
from .advice import with_safe_restarts
from .derived import with_derived
from .expressions import value_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.journal.audit import AcceptedFinding, ClusterFacts

    from .rules import Rule, RuleSet

__all__ = ["evaluate"]

_DESCRIBED_ITEMS: Final = 5
_MOST_EVIDENCE: Final = 8
_NOT_COLLECTED: Final = Unknown("the stored audit does not have the facts for this rule")


def evaluate(facts: ClusterFacts, rules: RuleSet) -> Audit:
    """Return the findings for a cluster, and the rules that passed or could not be checked."""
    shared = with_derived(facts)
    findings, unchecked, passed = [], [], []
    for rule in rules.rules.values():
        check = _Check(rule, rules, shared, facts.nodes)
        if finding := check.run():
            findings.append(finding)
        unchecked += check.unchecked
        if check.applies and not (finding or check.unchecked):
            passed.append(rule.name)
    recommended = shared.values.get("recommendations", ())
    findings += _from_recommendations(recommended, rules)
    findings = [*with_safe_restarts(findings, {entry.rule for entry in unchecked}, rules)]
    today = dt.datetime.fromtimestamp(facts.collected, tz=dt.UTC).date()
    findings = [_with_acceptance(finding, facts.accepted, today) for finding in findings]
    findings.sort(key=lambda finding: (finding.accepted is not None, not finding.critical))
    return Audit(facts=facts, findings=(*findings,), unchecked=(*unchecked,), passed=(*passed,))


class _Match(Record, frozen=True):
    """A node on which a rule's condition is true, or "" for the cluster as a whole."""

    node: str
    scope: Scope
    items: list[Any]


class _Check:
    """The evaluation of one rule. A rule that uses no fact of a node is evaluated only once."""

    def __init__(
        self, rule: Rule, rules: RuleSet, shared: Facts, nodes: Mapping[str, Facts]
    ) -> None:
        self._rule, self._rules, self._shared, self._nodes = rule, rules, shared, nodes
        self._unknown: dict[Unknown, list[str]] = {}
        self.applies = False
        # Each use of `nodes` is searched for secrets, so it holds only the facts that the rule reads.
        used = {"node", "address", *rules.through_nodes(*rule.texts)}
        self._listed = {
            node: {name: value for name, value in facts.values.items() if name in used}
            for node, facts in nodes.items()
        }

    @property
    def unchecked(self) -> list[Unchecked]:
        """The nodes on which the rule could not be evaluated, by reason."""
        return [
            Unchecked(rule=self._rule.name, nodes=(*nodes,), **asdict(why))
            for why, nodes in self._unknown.items()
        ]

    def run(self) -> AuditFinding | None:
        """Evaluate the rule, and return its finding if there is one."""
        rule, matches = self._rule, []
        names = self._rules.direct(rule.applies, *rule.conditions, rule.evidence)
        for node in self._nodes if any(map(self._is_of_node, names)) else [""]:
            try:
                if match := self._match(node):
                    matches.append(match)
            except (UnknownFactError, TemplatingError) as error:
                self._skip(node, error)
        return self._finding(matches) if matches else None

    def _is_of_node(self, name: str) -> bool:
        fact = self._rules.facts.get(name)
        return not (fact.once if fact else name in keys.CLUSTER_FACTS | keys.DERIVED_FACTS)

    def _skip(self, node: str, error: UnknownFactError | TemplatingError) -> None:
        if isinstance(error, UnknownFactError):
            why = error.unknown
        else:
            why = Unknown(f"the rule failed: {error.message} ({error.mark or self._rule.name})")
        nodes = self._unknown.setdefault(why, [])
        nodes += [node] if node and node not in nodes else []

    def _scope(self, node: str, *templates: str) -> Scope:
        """Return the variables for templates. Raise `UnknownFactError` if they need an unknown fact.

        `nodes` omits the nodes for which a fact that the templates mention is unknown.
        """
        own = self._nodes[node] if node else Facts()
        for name in sorted(self._rules.direct(*templates)):
            self._require(node, own if self._is_of_node(name) else self._shared, name)
        indirect = sorted(filter(self._is_of_node, self._rules.through_nodes(*templates)))
        complete = []
        for other, facts in self._nodes.items():
            try:
                for name in indirect:
                    self._require(other, facts, name)
                complete.append(self._listed[other])
            except UnknownFactError as error:
                self._skip(other, error)
        return Scope((own.values, self._shared.values, {"nodes": complete}))

    def _require(self, node: str, facts: Facts, name: str) -> None:
        """Raise for an unknown fact. A fact that is known only in part keeps the rule from passing."""
        why = facts.unknown.get(name, _NOT_COLLECTED)
        if name not in facts.values:
            raise UnknownFactError.because(why)
        if name in facts.unknown:
            self._skip(node, UnknownFactError.because(why))

    def _match(self, node: str) -> _Match | None:
        rule = self._rule
        if rule.applies and not value_of(self._scope(node, rule.applies), rule.applies):
            return None
        self.applies = True
        scope = self._scope(node, *rule.conditions)
        if not rule.for_each:
            return _Match(node, scope, []) if value_of(scope, rule.when) else None
        items = list(value_of(scope, rule.for_each) or ())
        if items and rule.when:  # one template for all items, because there can be thousands
            test = rule.when.removeprefix("{{").removesuffix("}}")
            loop = f"{{% for item in _items %}}{{{{ 'y' if ({test}) else 'n' }}}}{{% endfor %}}"
            flags = value_of(scope.over({"_items": items}), MarkedStr(loop, mark_of(rule.when)))
            items = [item for item, flag in zip(items, flags, strict=True) if flag == "y"]
        return _Match(node, scope, items) if items else None

    def _finding(self, matches: Sequence[_Match]) -> AuditFinding:
        rule = self._rule
        affected = self._affected(matches)
        general = {"affected": affected, "keeps_quorum": self._keeps_quorum(affected)}
        critical = [m for m in matches if self._optional(m, rule.critical, general)]
        worst = (critical or matches)[0]
        names = (self._name(match, item) for match in matches for item in match.items)
        return AuditFinding(
            rule=rule.name,
            kind=rule.kind,
            critical=bool(critical),
            nodes=tuple(affected),
            items=tuple(dict.fromkeys(names)),
            evidence=self._evidence(matches),
            consequence=_text(self._optional(worst, rule.consequence, general) or rule.about),
            fix=_text(self._optional(worst, rule.fix, general) or "see the rule's reference"),
            refuses=rule.refuses,
            fix_restarts=self._is_possible(matches, rule.fix_restarts, general),
            blocks_restarts=self._is_possible(matches, rule.blocks_restarts, general)
            if rule.blocks_restarts
            else rule.refuses_restarts,
        )

    def _is_possible(
        self, matches: Sequence[_Match], condition: str, more: Mapping[str, Any]
    ) -> bool:
        """Return whether a condition is true or unknown on any affected node."""
        return any(self._optional(match, condition, more, if_unknown=True) for match in matches)

    def _keeps_quorum(self, affected: Sequence[str]) -> bool:
        """Return whether the other nodes have a quorum, and include a node that serves clients."""
        voters, quorum = (self._shared.values[name] for name in ("voters", "quorum"))
        serving = {
            name for name, facts in self._nodes.items() if facts.values.get("serves_clients", True)
        }
        return len({*voters} - {*affected}) >= quorum and bool(serving - {*affected})

    def _optional(
        self, match: _Match, template: str, more: Mapping[str, Any], *, if_unknown: Any = None
    ) -> Any:
        """Evaluate a part of a finding. A failure is reported, but does not discard the finding."""
        if not template:
            return None
        try:
            scope = self._scope(match.node, template)
            return value_of(scope.over({"items": match.items, **more}), template)
        except (UnknownFactError, TemplatingError) as error:
            self._skip(match.node, error)
            return if_unknown

    def _affected(self, matches: Sequence[_Match]) -> list[str]:
        if self._rule.nodes:
            named = {n for m in matches for n in self._optional(m, self._rule.nodes, {}) or ()}
        else:
            named = {match.node for match in matches}
        return [name for name in self._nodes if name in named] or [*self._nodes]

    def _name(self, match: _Match, item: Any) -> str:
        if self._rule.item:
            return _text(self._optional(match, self._rule.item, {"item": item}))
        return _text(item.get("name", item) if isinstance(item, dict) else item)

    def _evidence(self, matches: Sequence[_Match]) -> tuple[Evidence, ...]:
        nodes: dict[str, list[str]] = {}
        # Take the nodes in turn, so that the limit does not hide all evidence of the last.
        for row in zip_longest(*(self._observations(match) for match in matches)):
            for node, text in filter(None, row):
                nodes.setdefault(text, []).append(node)
        evidence = [Evidence((*dict.fromkeys(filter(None, n)),), text) for text, n in nodes.items()]
        return tuple(evidence[:_MOST_EVIDENCE])

    def _observations(self, match: _Match) -> Iterator[tuple[str, str]]:
        for item in match.items[:_DESCRIBED_ITEMS] or [None]:
            text = self._optional(match, self._rule.evidence, {"item": item})
            yield match.node, _text(text or self._rule.about)


def _text(value: object) -> str:
    return " ".join(str(value).split())


def _from_recommendations(
    recommendations: Sequence[Mapping[str, Any]], rules: RuleSet
) -> Iterator[AuditFinding]:
    """Yield a warning for each recommendation rule that proposes a change without any drill."""
    for name in dict.fromkeys(r["name"] for r in recommendations if r["name"] not in rules.rules):
        entries = [entry for entry in recommendations if entry["name"] == name]
        first = entries[0]
        how = f": {first['how']}" if first["how"] else ""
        yield AuditFinding(
            rule=name,
            kind="setting",
            critical=False,
            nodes=tuple(node for entry in entries for node in entry["nodes"]),
            evidence=tuple(
                Evidence((*e["nodes"],), f"`{e['setting']}` is {e['current']}") for e in entries
            ),
            consequence=first["evidence"],
            fix=f"set it to {first['proposed']}{how}. Trade-off: {first['trade_off']}",
            fix_restarts=name in rules.recommendations_with_restart,
        )


def _with_acceptance(
    finding: AuditFinding, accepted: Sequence[AcceptedFinding], today: dt.date
) -> AuditFinding:
    note = ""
    for entry in accepted:
        if entry.rule != finding.rule:
            continue
        others = [node for node in finding.nodes if entry.nodes and node not in entry.nodes]
        others += [item for item in finding.items if entry.items and item not in entry.items]
        if entry.expires < today:
            note = f"this finding was accepted only until {entry.expires}: {entry.reason}"
        elif others:
            note = f"its entry in `accepted_findings` does not cover {others[0]}"
        else:
            return replace(finding, accepted=entry)
    return replace(finding, note=note)
