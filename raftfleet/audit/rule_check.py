"""Evaluates one rule, and records its finding, its evidence and the evidence that is missing."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import zip_longest
from typing import Any, Final

from msgspec.structs import asdict

from raftfleet.domain import claims
from raftfleet.domain.audit import (
    AuditFinding,
    Evidence,
    Facts,
    Gap,
    Trigger,
    Unchecked,
    UnknownFact,
)
from raftfleet.inventory import mark_of
from raftfleet.inventory.marked import MarkedStr
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.systems.facts.unknown import UnknownFactError
from raftfleet.util.record import Record

from . import keys
from .expressions import value_of
lazy from .margin import QuorumMargin
lazy from .rules import CauseFix, Rule, RuleSet

__all__ = ["RuleCheck"]

_DESCRIBED_ITEMS: Final = 5
_MOST_EVIDENCE: Final = 8
_DIAGNOSED_ITEMS: Final = 50
_NOT_COLLECTED: Final = UnknownFact("the stored audit does not have the facts for this rule")
_OLDER_THAN_RULE: Final = UnknownFact(
    "the stored audit is older than this rule", gap=Gap.OUT_OF_SCOPE
)
_LATER_FACTS: Final = (
    "differing_accounts",
    "start_changes",
    "locked_out_clients",
    "narrower_access",
    "client_access",
    "data_files",
    "ignored_settings",
    *keys.PROXY_FACTS,
)
_ADDED_TO_RULES: Final = {"removed_wal": {"after": ""}, "bootstrap_script": None}
"""The facts that a released rule has gained, with the values that keep its results on stored audits."""
_STOPPED: Final = UnknownFact("the node is not running", gap=Gap.OUT_OF_SCOPE)
_NOT_LISTED: Final = UnknownFact("the voter is not in the inventory", gap=Gap.OUT_OF_SCOPE)


class _Match(Record, frozen=True):
    """A node on which a rule's condition is true, or "" for the cluster as a whole."""

    node: str
    items: list[Any]


class RuleCheck:
    """The evaluation of one rule. A rule that uses no fact of a node is evaluated only once."""

    def __init__(
        self, rule: Rule, rules: RuleSet, shared: Facts, nodes: Mapping[str, Facts]
    ) -> None:
        self._rule, self._rules, self._shared, self._nodes = rule, rules, shared, nodes
        self._unknown: dict[UnknownFact, list[str]] = {}
        self._examined: list[str] = []
        self._items = 0
        self._matches: list[_Match] = []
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

    @property
    def evidence(self) -> claims.Evidence:
        """The items that were tested, or else the nodes. The count is 0 if the rule did not apply."""
        if self._items:
            return claims.Evidence(self._items, "item")
        return claims.Evidence(len(self._examined), "node" if any(self._examined) else "cluster")

    def run(self) -> bool:
        """Evaluate the rule's condition, and return whether there is a finding."""
        rule, matches = self._rule, self._matches
        names = self._rules.direct(rule.applies, *rule.conditions, rule.evidence)
        for node in self._places(names):
            try:
                if match := self._match(node):
                    matches.append(match)
            except (UnknownFactError, TemplatingError) as error:
                self._skip(node, error)
        self._note_out_of_scope()
        self._note_missing_nodes()
        return bool(matches)

    def defer_to(self, rule: str) -> None:
        """List the rule as not checked, because the finding of another rule explains its own."""
        self._note("", UnknownFact(f"{rule} has to be resolved first", gap=Gap.OUT_OF_SCOPE))

    def _places(self, names: Iterable[str]) -> Iterable[str]:
        return self._nodes if any(map(self._is_of_node, names)) else [""]

    def _note_out_of_scope(self) -> None:
        limit = self._rule.out_of_scope
        for node in self._places(self._rules.direct(limit.when)) if limit.when else ():
            if self._optional(_Match(node, []), limit.when, {}):
                self._note(node, UnknownFact(limit.reason, gap=Gap.OUT_OF_SCOPE))

    def _note_missing_nodes(self) -> None:
        """Keep a rule about nodes from passing if the cluster has nodes that were not audited."""
        names = self._rules.used_by(self._rule.applies, *self._rule.conditions) - {"node"}
        if self._examined and any(self._is_of_node(n) or n in keys.DERIVED_FACTS for n in names):
            if why := self._shared.unknown.get("cluster_size"):
                self._note("", why)
                return
            for voter in self._shared.values["voters"]:
                if voter not in self._nodes:
                    self._note(voter, _NOT_LISTED)

    def _is_of_node(self, name: str) -> bool:
        fact = self._rules.facts.get(name)
        return not (fact.once if fact else name in keys.CLUSTER_FACTS | keys.DERIVED_FACTS)

    def _skip(self, node: str, error: UnknownFactError | TemplatingError) -> None:
        if isinstance(error, UnknownFactError):
            why = error.unknown
        else:
            why = UnknownFact(f"the rule failed: {error.message} ({error.mark or self._rule.name})")
        self._note(node, why)

    def _note(self, node: str, why: UnknownFact) -> None:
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
        return Scope((own.values, self._shared.values, {"nodes": complete}, _ADDED_TO_RULES))

    def _require(self, node: str, facts: Facts, name: str) -> None:
        """Raise for an unknown fact. A fact that is known only in part keeps the rule from passing."""
        # The audits of earlier releases do not have these facts, and still have to pass `--strict`.
        is_later = self._rule.kind == "stop" or name in _LATER_FACTS
        absent = _OLDER_THAN_RULE if is_later else _NOT_COLLECTED
        why = facts.unknown.get(name, absent)
        if name in _ADDED_TO_RULES and name not in facts.values | facts.unknown:
            return
        if name not in facts.values:
            raise UnknownFactError.because(why)
        if name in facts.unknown:
            self._note(node, why)
        can_be_stopped = facts is not self._shared and not facts.values.get("running")
        if can_be_stopped and self._is_omitted(name, facts.values[name]):
            self._note(node, facts.unknown.get("running", _STOPPED))
        if undefined := self._rules.undefined:
            for source in sorted(undefined.keys() & self._rules.sources_of([name])):
                self._note("", undefined[source])

    def _is_omitted(self, name: str, value: object) -> bool:
        """Return whether a fact of a stopped node can be empty only because the node is stopped."""
        return value in (None, [], {}, "") and "running" in self._rules.sources_of([name])

    def _applies(self, node: str) -> bool:
        condition = self._rule.applies
        if not condition or value_of(self._scope(node, condition), condition):
            return True
        is_stopped = node and _is_stopped(self._nodes[node])
        if is_stopped and "running" in self._rules.direct(condition):
            self._note(node, _STOPPED)
        return False

    def _has_input(self, scope: Scope) -> bool:
        """Return False if `applies` has switched off every fact that the rule's condition tests."""
        facts = [
            self._rules.facts.get(name) for name in self._rules.used_by(*self._rule.conditions)
        ]
        return not (facts and all(f and f.applies and scope.get(f.name, "") is None for f in facts))

    def _match(self, node: str) -> _Match | None:
        rule = self._rule
        if not self._applies(node):
            return None
        scope = self._scope(node, *rule.conditions)
        result = value_of(scope, rule.for_each or rule.when)
        if result or (self._has_input(scope) and not (rule.for_each and result is None)):
            self._examined.append(node)
        if not rule.for_each:
            return _Match(node, []) if result else None
        items = list(result or ())
        self._items += len(items)
        if items and rule.when:  # one template for all items, because there can be thousands
            test = rule.when.removeprefix("{{").removesuffix("}}")
            loop = f"{{% for item in _items %}}{{{{ 'y' if ({test}) else 'n' }}}}{{% endfor %}}"
            flags = value_of(scope.over({"_items": items}), MarkedStr(loop, mark_of(rule.when)))
            items = [item for item, flag in zip(items, flags, strict=True) if flag == "y"]
        return _Match(node, items) if items else None

    def nodes_with(self, condition: str, margin: QuorumMargin) -> list[str]:
        """Return the affected nodes on which a further condition of the rule is true."""
        general = self._variables(margin)
        matches = [m for m in self._matches if self._optional(m, condition, general)]
        return self._affected(matches) if matches else []

    def _variables(self, margin: QuorumMargin) -> dict[str, Any]:
        affected = self._affected(self._matches)
        # A user's fact can have one of these names.
        combined = {
            k: v for k, v in margin.variables(affected).items() if k not in self._rules.facts
        }
        return {"affected": affected, "keeps_quorum": margin.survives(affected), **combined}

    def finding(self, margin: QuorumMargin) -> AuditFinding:
        """Return the finding, after `run` has returned True."""
        rule, matches, general = self._rule, self._matches, self._variables(margin)
        affected = general["affected"]
        critical = [m for m in matches if self._optional(m, rule.critical, general)]
        worst = (critical or matches)[0]
        names = (self._name(match, item) for match in matches for item in match.items)
        consequence = _text(self._optional(worst, rule.consequence, general) or rule.about)
        is_out = margin.out_now.get(rule.name) or margin.out_after_restart.get(rule.name)
        if is_out and (together := margin.describe(affected)):
            consequence += f". {together}"
        refuses = tuple(
            event
            for event, condition in rule.refuses.items()
            if not condition or self._is_possible(matches, condition, general)
        )
        triggers = (Trigger(name) for name in (rule.triggered_by, *refuses) if name in {*Trigger})
        fix, fix_restarts = self._fix(worst, general)
        return AuditFinding(
            rule=rule.name,
            kind=rule.kind,
            critical=bool(critical),
            nodes=tuple(affected),
            items=tuple(dict.fromkeys(names)),
            evidence=self._evidence(matches),
            consequence=consequence,
            fix=fix,
            refuses=refuses,
            triggered_by=next(triggers, None),
            triggered_action=_text(self._optional(worst, rule.triggered_action, general) or ""),
            fix_restarts=fix_restarts,
            blocks_restarts=self._is_possible(matches, rule.blocks_restarts, general)
            if rule.blocks_restarts
            else any(event.is_in_rolling_restart for event in refuses),
        )

    def _fix(self, worst: _Match, general: Mapping[str, Any]) -> tuple[str, bool]:
        """Return the fixes for all causes that the evidence shows, and whether any restarts a node."""
        rule, fixes = self._rule, dict[str, list[str]]()
        undiagnosed, restarts = dict[str, _Match](), False
        for match in self._matches:
            for item in match.items[:_DIAGNOSED_ITEMS] or [None]:
                more = {**general, "item": item}
                cause = self._cause(match, more)
                if cause and (fix := self._optional(match, cause.fix, more)):
                    fixes.setdefault(_text(fix), []).append(match.node)
                    condition = cause.fix_restarts or rule.fix_restarts
                    restarts |= self._is_possible([match], condition, more)
                else:
                    undiagnosed[match.node] = match
        if others := [*undiagnosed.values()]:
            fix = self._optional(undiagnosed.get(worst.node, others[0]), rule.fix, general)
            fixes.setdefault(_text(fix or "see the rule's reference"), []).extend(undiagnosed)
            restarts |= self._is_possible(others, rule.fix_restarts, general)
        return _joined(fixes), restarts

    def _cause(self, match: _Match, more: Mapping[str, Any]) -> CauseFix | None:
        """Return the first cause that applies. An unknown cause does not leave the rule unchecked."""
        for cause in self._rule.causes:
            with suppress(UnknownFactError):
                self._scope(match.node, cause.when)
                if self._optional(match, cause.when, more):
                    return cause
        return None

    def _is_possible(
        self, matches: Sequence[_Match], condition: str, more: Mapping[str, Any]
    ) -> bool:
        """Return whether a condition is true or unknown on any affected node."""
        return any(self._optional(match, condition, more, if_unknown=True) for match in matches)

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


def _joined(fixes: Mapping[str, Sequence[str]]) -> str:
    """Join several fixes. Each names its nodes, unless all have the same nodes."""
    places = {fix: ", ".join(dict.fromkeys(nodes)) for fix, nodes in fixes.items()}
    if len({*places.values()}) == 1:
        return ". Also, ".join(places)
    return "on " + ". On ".join(f"{nodes}: {fix}" for fix, nodes in places.items())


def _is_stopped(node: Facts) -> bool:
    return node.values.get("running") is False


def _text(value: object) -> str:
    return " ".join(str(value).split())
