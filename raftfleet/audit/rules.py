"""Reads the YAML files that define the facts and rules of an audit.

`audit/all.yml` applies to every product, and `audit/SYSTEM.yml` to one. The built-in files are in
`config/`, and the user's are next to the inventory. A later definition of a name replaces an earlier.
"""

from __future__ import annotations

import graphlib
import re
from typing import TYPE_CHECKING, Final

from raftfleet.errors import SourceError, nearest
from raftfleet.inventory import load_yaml, mark_of
from raftfleet.journal.audit import Hazard
from raftfleet.playbook.templating.check_syntax import names_in
from raftfleet.record import Record
from raftfleet.shipped import shipped
from raftfleet.systems.described.adapter import Described
from raftfleet.systems.described.config_formats import FORMATS
from raftfleet.systems.described.description import ANSWER, QueryTemplate
from raftfleet.systems.described.queries import read_query
from raftfleet.systems.described.section import Section

from . import keys
from .defects import Defect, load_defects

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping
    from pathlib import Path

    from raftfleet.systems import System

__all__ = ["Fact", "Rule", "RuleSet", "load_rules"]

_RULE_NAME: Final = re.compile(r"[a-z][a-z0-9]*(-[a-z0-9]+)*")
_FACT_NAME: Final = re.compile(r"[a-z][a-z0-9_]*")
_OF_FINDING: Final = ("items", "affected", "keeps_quorum")
_RESERVED: Final = (*ANSWER, *_OF_FINDING, "item", "nodes", *keys.DERIVED_FACTS)
_DERIVED_FROM: Final = {
    "single_points": ("machine", "declared_zone", "zone"),
    "drift": ("shared_settings",),
}


class Fact(Record, frozen=True, kw_only=True):
    """How to read one fact. `keys.FACT` describes the fields.

    Attributes:
        source: The key that reads from the node, such as `command`, or "" if there is none.
        request: That key's expression, template or name.
        port: The name of the port, for `http`.
        query: The query, for `ask`.
    """

    name: str
    about: str = ""
    once: bool = False
    applies: str = ""
    source: str = ""
    request: str = ""
    port: str = ""
    query: QueryTemplate | None = None
    as_node: bool = False
    value: str = ""
    secret: bool = False
    needs: str = ""

    @property
    def uses(self) -> frozenset[str]:
        """The names that reading the fact requires, apart from those in ``applies``."""
        request = self.query.text if self.query else self.request
        return _names_in(request, self.value) - {*ANSWER}


class Rule(Record, frozen=True, kw_only=True):
    """One rule of an audit. `keys.RULE` describes the fields, which are Jinja templates."""

    name: str
    about: str
    kind: str
    applies: str
    for_each: str
    item: str
    when: str
    nodes: str
    critical: str
    evidence: str
    consequence: str
    fix: str
    refuses: tuple[Hazard, ...]
    after_drill: bool

    @property
    def conditions(self) -> tuple[str, ...]:
        """The expressions that decide whether there is a finding."""
        return self.for_each, self.when

    @property
    def texts(self) -> tuple[str, ...]:
        """All expressions and templates of the rule."""
        parts = (self.applies, *self.conditions, self.item, self.nodes, self.critical)
        return (*parts, self.evidence, self.consequence, self.fix)


class RuleSet(Record, frozen=True):
    """The facts and rules for one product. ``variables`` names its inventory variables."""

    facts: Mapping[str, Fact]
    rules: Mapping[str, Rule]
    variables: frozenset[str]
    format: str
    recommends: tuple[str, ...] = ()
    """The recommendations that are reported as findings if they follow from the settings."""
    defects: tuple[Defect, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        """The names that a finding can have."""
        return (*self.rules, *self.recommends)

    def only(self, wanted: Callable[[Rule], object]) -> RuleSet:
        """Return a subset of the rules. An audit then reads only the facts that these use."""
        rules = {name: rule for name, rule in self.rules.items() if wanted(rule)}
        return RuleSet(self.facts, rules, self.variables, self.format, defects=self.defects)

    def direct(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates of a rule use as variables."""
        return self._facts_among(_names_in(*templates))

    def used_by(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates of a rule use, directly or through `nodes`."""
        return self.direct(*templates) | self.through_nodes(*templates)

    def through_nodes(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates read from `nodes`, as attributes or in strings."""
        if "nodes" not in _names_in(*templates):
            return frozenset()
        return self._facts_among(re.findall(r"""[.'"](\w+)""", " ".join(templates)))

    def _facts_among(self, names: Iterable[str]) -> frozenset[str]:
        known = (self.facts, self.variables, keys.NODE_FACTS, keys.CLUSTER_FACTS, _DERIVED_FROM)
        facts = (name for name in names if any(name in table for table in known))
        return frozenset(n for n in facts if not (n in self.facts and self.facts[n].secret))

    def with_dependencies(self, names: Iterable[str]) -> set[str]:
        """Return these facts and all facts that reading them can require."""
        found, pending = set(), [*names]
        while pending:
            if (name := pending.pop()) not in found:
                found.add(name)
                if fact := self.facts.get(name):
                    pending += fact.uses | names_in(fact.applies)
        return found

    @property
    def needed(self) -> frozenset[str]:
        """The facts that the rules use. Only these are stored."""
        names = {name for rule in self.rules.values() for name in self.used_by(*rule.texts)}
        names.update(*(sources for name, sources in _DERIVED_FROM.items() if name in names))
        if any("keeps_quorum" in _names_in(*rule.texts) for rule in self.rules.values()):
            names.add("serves_clients")
        return frozenset(names - _DERIVED_FROM.keys())


def _names_in(*templates: str) -> frozenset[str]:
    return frozenset().union(*map(names_in, templates))


def load_rules(system: System, folders: Iterable[Path] = ()) -> RuleSet:
    """Return the built-in facts and rules for a product, with those in ``folders`` added.

    Raises `SourceError` with the location of the first mistake.
    """
    places = [shipped("config", "audit"), *(folder / "audit" for folder in reversed([*folders]))]
    paths = [place / f"{name}.yml" for place in places for name in ("all", system.name)]
    files = [_top(path) for path in dict.fromkeys(p.resolve() for p in paths) if path.is_file()]
    description = system.description if isinstance(system, Described) else None
    variables = frozenset(description.variables if description else ())
    supplied = {*variables, *keys.NODE_FACTS, *keys.CLUSTER_FACTS}
    declared = {name for top in files for name in top.names("facts")}
    for_facts = {*declared, *supplied, *keys.PROCESS_FACTS}
    for_rules = {*declared, *supplied, *keys.DERIVED_FACTS, "nodes"}
    facts, rules, syntax = {}, {}, description.discovery.format if description else "lines"
    for top in files:
        syntax = top.word("format", FORMATS, syntax)
        for name in (section := top.names("facts")):
            facts[name] = _fact(section, name, for_facts, system)
        for_rules -= {name for name, fact in facts.items() if fact.secret}
        for name in (section := top.names("rules")):
            rules[name] = _rule(section, name, for_rules)
    _check_cycles(facts)
    advice = description.recommendations if description else ()
    recommends = (*(rule.name for rule in advice if rule.risk), *_shipped_advice(system))
    lists = (place / "defects" / f"{system.name}.yml" for place in places)
    defects = load_defects(lists, for_facts - {"known_defects"})
    return RuleSet(facts, rules, variables, syntax, recommends, defects)


def _shipped_advice(system: System) -> list[str]:
    """Return the names of a Python adapter's recommendations that need no drill."""
    path = shipped("config", "recommendations") / f"{system.name}.yml"
    advice = load_yaml(path=path)["recommendations"] if path.is_file() else {}
    return [str(name) for name, rule in advice.items() if "risk" in rule]


def _top(path: Path) -> Section:
    given = load_yaml(path=path)
    return Section({} if given is None else given, path.name, keys.TOP, mark_of(given))


def _fact(facts: Section, name: str, names: Collection[str], system: System) -> Fact:
    if not _FACT_NAME.fullmatch(name) or name in _RESERVED:
        hint = f"use lowercase letters, digits and _, and none of: {', '.join(_RESERVED)}"
        raise facts.error(name, "is not a valid name for a fact", hint)
    if not isinstance(facts.given[name], dict):
        facts.need(name)
        return Fact(name=name, value=facts.expression(name, names))
    fact = facts.section(name, keys.FACT)
    source, *others = [key for key in keys.SOURCES if key in fact] or [""]
    if others:
        raise fact.error(others[0], f"cannot be combined with `{source}`", "define two facts")
    if not source:
        fact.need("value")
    if "as_node" in fact and source != "command":
        raise fact.error("as_node", "applies only to `command`")
    # A template can use loops, which an expression cannot.
    is_template = str(fact.given.get("value")).startswith("{%")
    read_value = fact.template if is_template else fact.expression
    ways = system.description.ways if isinstance(system, Described) else {}
    port, request = _request(fact, source, names, system)
    return Fact(
        name=name,
        about=fact.text("about"),
        once=fact.switch("once"),
        applies=fact.expression("applies", names),
        source=source,
        request=request,
        port=port,
        query=read_query(fact, "ask", ways, names) if source == "ask" else None,
        as_node=fact.switch("as_node"),
        value=read_value("value", (*names, *ANSWER) if source else names),
        secret=fact.switch("secret"),
        needs=str(fact.text("needs")),
    )


def _request(fact: Section, source: str, names: Collection[str], system: System) -> tuple[str, str]:
    """Return the fields ``port`` and ``request`` of a `Fact`."""
    if source == "http":
        target = fact.names("http")
        if len(target.given) != 1:
            raise fact.error("http", "must map the name of one port to a path")
        (port,) = target
        return port, target.template(port, names)
    if source == "adapter":
        return "", fact.word("adapter", system.audit_readers)
    if source == "command":
        return "", fact.template("command", names)
    return "", fact.expression(source, names) if source in {"paths", "certificates"} else ""


def _check_cycles(facts: Mapping[str, Fact]) -> None:
    graph = {name: fact.uses | names_in(fact.applies) for name, fact in facts.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        raise SourceError(
            f"a fact depends on itself: {' -> '.join(cycle)}",
            mark_of(facts[cycle[0]].value or facts[cycle[0]].request),
            hint="give one of these facts an expression that uses none of the others",
        ) from None


def _rule(rules: Section, name: str, names: Collection[str]) -> Rule:
    if not _RULE_NAME.fullmatch(name):
        raise rules.error(name, "is not a valid rule name", "use lowercase letters, digits and -")
    rule = rules.section(name, keys.RULE)
    rule.need("about", "kind", "evidence", "consequence", "fix")
    if "for_each" not in rule:
        rule.need("when")
    of_item = (*names, "item") if "for_each" in rule else names
    of_finding = (*names, *_OF_FINDING)
    return Rule(
        name=name,
        about=str(rule.text("about")),
        kind=rule.word("kind", keys.KINDS),
        applies=rule.expression("applies", names),
        for_each=rule.expression("for_each", names),
        item=rule.expression("item", of_item),
        when=rule.expression("when", of_item),
        nodes=rule.expression("nodes", (*names, "items")),
        critical=rule.expression("critical", of_finding),
        evidence=rule.template("evidence", of_item),
        consequence=rule.template("consequence", of_finding),
        fix=rule.template("fix", of_finding),
        refuses=tuple(_hazard(rule, word) for word in rule.texts("refuses")),
        after_drill=rule.switch("after_drill"),
    )


def _hazard(rule: Section, word: str) -> Hazard:
    if word not in (known := [*map(str, Hazard)]):
        close = nearest(word, known)
        hint = f"did you mean {close}?" if close else f"known: {', '.join(known)}"
        raise rule.error("refuses", f"has the unknown event {str(word)!r}", hint)
    return Hazard(word)
