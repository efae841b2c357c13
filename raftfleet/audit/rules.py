"""Reads the YAML files that define the facts and rules of an audit.

`all.yml` here applies to every product. It is followed by the product's `audit.yml`, and then by the
user's `audit/all.yml` and `audit/SYSTEM.yml`. A later definition of a name replaces an earlier one.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.audit import Gap, Hazard, Trigger, UnknownFact
from raftfleet.errors import nearest_hint
from raftfleet.inventory import load_yaml, mark_of
from raftfleet.products import product_file
from raftfleet.systems.described import is_described
from raftfleet.systems.described.config_formats import FORMATS
from raftfleet.systems.described.section import Section
from raftfleet.systems.facts import MODULES
from raftfleet.util.input_files import is_present
from raftfleet.util.record import Record
lazy from raftfleet.playbook.templating.check_syntax import cached_on_disk, names_in
lazy from raftfleet.systems import System

from . import keys
from .defects import Defect, load_defects
from .facts import Fact, check_cycles, names_in_all, parse_fact

__all__ = ["GENERAL_RULES", "CauseFix", "Rule", "RuleSet", "load_rules"]

GENERAL_RULES: Final = Path(__file__).with_name("all.yml")
_RULE_NAME: Final = re.compile(r"[a-z][a-z0-9]*(-[a-z0-9]+)*")
_DERIVED_FROM: Final = {
    "single_points": ("machine", "declared_zone", "zone"),
    "on_one_host": ("machine",),
    "non_voters": ("running",),
    "separate_clusters": ("own_cluster",),
    "drift": ("shared_settings",),
    "unreachable_client_addresses": ("machine",),
    "diverged_replicas": (),
    **dict.fromkeys(
        ("broken_links", "stranded_nodes"), ("peer_probes", "machine", "ports", "running")
    ),
}
_COMPUTED_FROM: Final = {
    "peer_probes": ("running", "peer_addresses", "peer_tls"),
    "start_problems": ("running", "start_requirements", "needed_files", "data_paths"),
    "unit_access": ("runtime_paths",),
}
"""The facts that the readers of built-in facts use."""
_READ_WITH: Final = dict.fromkeys(_COMPUTED_FROM, frozenset[str]().union(*_COMPUTED_FROM.values()))
"""One request reads all those built-in facts, so each requires the inputs of all."""
_USE_SERVING_NODES: Final = frozenset({"keeps_quorum", "loses_quorum"})
_FROM_CONFIGURATION: Final = ("files", "missing_files", "text", "config")


class OutOfScope(Record, frozen=True):
    """The condition under which a rule cannot detect its weakness reliably, and the reason."""

    when: str = ""
    reason: str = ""


class CauseFix(Record, frozen=True):
    """One cause of a rule's finding: the condition that identifies it, and its fix."""

    when: str
    fix: str
    fix_restarts: str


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
    refuses: Mapping[Hazard, str]
    """The condition under which each event is harmful, or "" if it always is."""
    after_drill: bool
    fix_restarts: str = ""
    blocks_restarts: str = ""
    out_now: str = ""
    out_after_restart: str = ""
    triggered_by: str = ""
    triggered_action: str = ""
    transient: bool = False
    expendable: bool = False
    out_of_scope: OutOfScope = OutOfScope()
    causes: tuple[CauseFix, ...] = ()
    follows_from: tuple[str, ...] = ()

    @property
    def refuses_restarts(self) -> bool:
        """Whether a rolling restart includes an event that the rule refuses."""
        return any(event.is_in_rolling_restart for event in self.refuses)

    @property
    def compares_replicas(self) -> bool:
        """Whether the rule needs the replicas to be sampled."""
        return any("diverged_replicas" in text for text in self.texts)

    @property
    def conditions(self) -> tuple[str, ...]:
        """The expressions that decide whether there is a finding."""
        return self.for_each, self.when

    @property
    def texts(self) -> tuple[str, ...]:
        """All expressions and templates of the rule."""
        parts = (self.applies, *self.conditions, self.item, self.nodes, self.critical)
        causes = (text for c in self.causes for text in (c.when, c.fix, c.fix_restarts))
        advice = (*causes, self.fix, self.fix_restarts, self.blocks_restarts, self.triggered_action)
        harms = (*self.refuses.values(), self.out_now, self.out_after_restart)
        return (*parts, self.out_of_scope.when, self.evidence, self.consequence, *advice, *harms)


class RuleSet(Record, frozen=True):
    """The facts and rules for one product. ``variables`` names its inventory variables."""

    facts: Mapping[str, Fact]
    rules: Mapping[str, Rule]
    variables: frozenset[str]
    format: str
    recommends: tuple[str, ...] = ()
    """The recommendations that are reported as findings if they follow from the settings."""
    defects: tuple[Defect, ...] = ()
    restart_procedure: str = ""
    recommendations_with_restart: tuple[str, ...] = ()
    undefined: Mapping[str, UnknownFact] = {}
    """The facts that have only a placeholder as their value, because nothing reads them."""
    is_subset: bool = False
    reads_data: bool = True
    """Whether an audit also reads the facts `health` and `objects`."""

    @property
    def names(self) -> tuple[str, ...]:
        """The names that a finding can have."""
        return (*self.rules, *self.recommends)

    def only(self, wanted: Callable[[Rule], object], *, reads_data: bool = False) -> RuleSet:
        """Return a subset of the rules. An audit then reads only the facts that these use."""
        rules = {name: rule for name, rule in self.rules.items() if wanted(rule)}
        return replace(self, rules=rules, recommends=(), is_subset=True, reads_data=reads_data)

    def direct(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates of a rule use as variables."""
        return self._facts_among(names_in_all(*templates))

    def used_by(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates of a rule use, directly or through `nodes`."""
        return self.direct(*templates) | self.through_nodes(*templates)

    def through_nodes(self, *templates: str) -> frozenset[str]:
        """Return the facts that templates read from `nodes`, as attributes or in strings."""
        if "nodes" not in names_in_all(*templates):
            return frozenset()
        return self._facts_among(re.findall(r"""[.'"](\w+)""", " ".join(templates)))

    def _facts_among(self, names: Iterable[str]) -> frozenset[str]:
        known = (self.facts, self.variables, keys.NODE_FACTS, keys.CLUSTER_FACTS, _DERIVED_FROM)
        facts = (name for name in names if any(name in table for table in known))
        return frozenset(n for n in facts if not (n in self.facts and self.facts[n].secret))

    def with_dependencies(self, names: Iterable[str]) -> set[str]:
        """Return these facts and all facts that reading them can require."""
        return self._closure(names, _READ_WITH)

    def sources_of(self, names: Iterable[str]) -> set[str]:
        """Return these facts and all facts from which their values are computed."""
        return self._closure(names, {**_COMPUTED_FROM, **_DERIVED_FROM})

    def _closure(self, names: Iterable[str], built_in: Mapping[str, Iterable[str]]) -> set[str]:
        found, pending = set(), [*names]
        while pending:
            if (name := pending.pop()) not in found:
                found.add(name)
                if fact := self.facts.get(name):
                    pending += fact.uses | names_in(fact.applies)
                pending += built_in.get(name, ())
        return found

    @property
    def needed(self) -> frozenset[str]:
        """The facts that the rules use. Only these are stored."""
        names = {name for rule in self.rules.values() for name in self.used_by(*rule.texts)}
        names.update(*(sources for name, sources in _DERIVED_FROM.items() if name in names))
        if any(_USE_SERVING_NODES & names_in_all(*rule.texts) for rule in self.rules.values()):
            names.add("serves_clients")
        names |= {"running"} & self.sources_of(names)
        return frozenset(names - _DERIVED_FROM.keys())


_BUILT_IN: Final[dict[str, tuple[object, RuleSet]]] = {}
"""The rules of each product without the user's files, and the description or adapter class they fit."""


def load_rules(system: System, folders: Iterable[Path] = ()) -> RuleSet:
    """Return the built-in facts and rules for a product, with those in ``folders`` added.

    Raises `SourceError` with the location of the first mistake.
    """
    folders = [folder for folder in folders if is_present(folder / "audit")]
    source = system.description if is_described(system) else type(system)
    if not folders and (loaded := _BUILT_IN.get(system.name)) and loaded[0] is source:
        return loaded[1]
    with cached_on_disk(f"rules of {system.name}"):
        rules = _load_rules(system, folders)
    if not folders:
        _BUILT_IN[system.name] = source, rules
    return rules


def _load_rules(system: System, folders: Iterable[Path]) -> RuleSet:
    places = [folder / "audit" for folder in reversed([*folders])]
    paths = [GENERAL_RULES, product_file(system.name, "audit.yml")]
    paths += [place / f"{name}.yml" for place in places for name in ("all", system.name)]
    files = {
        path: _top(path) for path in dict.fromkeys(p.resolve() for p in paths if is_present(p))
    }
    description = system.description if is_described(system) else None
    variables = frozenset(description.variables if description else ())
    supplied = {*MODULES, *variables, *keys.NODE_FACTS, *keys.CLUSTER_FACTS}
    declared = {name for top in files.values() for name in top.names("facts")}
    state = description.state if description else None
    for_facts = {*declared, *supplied, *keys.PROCESS_FACTS}
    for_rules = {*declared, *supplied, *keys.DERIVED_FACTS, "nodes"}
    syntax = description.discovery.format if description else "lines"
    facts: dict[str, Fact] = {}
    rules: dict[str, Rule] = {}
    procedure, with_restart = "", list[str]()
    for path, top in files.items():
        procedure = " ".join(top.text("restart_procedure", procedure).split())
        with_restart += top.texts("recommendations_with_restart")
        syntax = top.word("format", FORMATS, syntax)
        for name in (section := top.names("facts")):
            facts[name] = parse_fact(section, name, for_facts, system, path.parent)
        if state and path == paths[0].resolve():  # after the defaults, and before the user's files
            directory = Path(state.mark.file).parent if state.mark else Path()
            facts |= {name: parse_fact(state, name, for_facts, system, directory) for name in state}
        for_rules -= {name for name, fact in facts.items() if fact.secret}
        for name in (section := top.names("rules")):
            rules[name] = _rule(section, name, for_rules, rules.get(name))
        _check_references(section, rules)
    check_cycles(facts)
    advice = description.recommendations if description else ()
    recommends = (*(rule.name for rule in advice if rule.risk), *_shipped_advice(system))
    built_in = product_file(system.name, "defects.yml")
    lists = (place / "defects" / f"{system.name}.yml" for place in places)
    defects = load_defects((built_in, *lists), for_facts - {"known_defects"})
    undefined = dict(_undefined(system, facts))
    return RuleSet(
        facts, rules, variables, syntax, recommends, defects, procedure, (*with_restart,), undefined
    )


def _check_references(section: Section, rules: Mapping[str, Rule]) -> None:
    for name in section:
        for other in rules[name].follows_from:
            if other not in rules or rules[other].follows_from:
                hint = (
                    "`follows_from` takes the names of rules that do not have that key themselves"
                )
                raise section.error(name, f"cannot follow from {other!r}", hint)


def _undefined(system: System, facts: Mapping[str, Fact]) -> Iterator[tuple[str, UnknownFact]]:
    """Yield each fact that is not read for this product, with the way to define it."""
    for name, fact in facts.items():
        if subject := fact.placeholder_for:
            names = ", ".join(f"`{n}`" for n, f in facts.items() if f.placeholder_for == subject)
            needs = f"{names} in audit/{system.name}.yml"
            yield (
                name,
                UnknownFact(f"the audit has not examined {subject}", needs, gap=Gap.UNDEFINED),
            )
    if not (system.description.discovery.files if is_described(system) else system.discovery):
        reason = "the audit has not examined the configuration files"
        why = UnknownFact(reason, "`discovery.files` in the description", gap=Gap.UNDEFINED)
        yield from ((name, why) for name in _FROM_CONFIGURATION if name not in facts)


def _shipped_advice(system: System) -> list[str]:
    """Return the names of a Python adapter's recommendations that need no drill."""
    path = product_file(system.name, "recommendations.yml")
    advice = load_yaml(path=path)["recommendations"] if path.is_file() else {}
    return [str(name) for name, rule in advice.items() if "risk" in rule]


def _top(path: Path) -> Section:
    given = load_yaml(path=path)
    return Section({} if given is None else given, path.name, keys.TOP, mark_of(given))


def _rule(rules: Section, name: str, names: Collection[str], earlier: Rule | None) -> Rule:
    if not _RULE_NAME.fullmatch(name):
        raise rules.error(name, "is not a valid rule name", "use lowercase letters, digits and -")
    rule = rules.section(name, keys.RULE)
    if not rule.switch("extends"):
        earlier = None
        rule.need("about", "kind", "evidence", "consequence", "fix")
        if "for_each" not in rule:
            rule.need("when")
    elif earlier is None:
        raise rule.error("extends", "needs an earlier rule of the same name", "check the name")
    of_item = (*names, "item") if "for_each" in rule or (earlier and earlier.for_each) else names
    of_finding = (*names, *keys.OF_FINDING)
    limit = rule.section("out_of_scope", ("when", "reason"))
    if "out_of_scope" in rule:
        limit.need("when", "reason")
    parsed = Rule(
        name=name,
        about=str(rule.text("about")),
        kind=rule.word("kind", keys.KINDS),
        applies=rule.expression("applies", names),
        for_each=rule.expression("for_each", names),
        item=rule.expression("item", of_item),
        when=rule.expression("when", of_item),
        nodes=rule.expression("nodes", (*names, "items")),
        critical=rule.expression("critical", (*of_finding, *keys.OF_MARGIN)),
        evidence=rule.template("evidence", of_item),
        consequence=rule.template("consequence", (*of_finding, *keys.OF_MARGIN)),
        fix=rule.template("fix", of_finding),
        causes=(*_causes(rule.names("causes"), (*of_item, *keys.OF_FINDING)),),
        follows_from=(*map(str, rule.texts("follows_from")),),
        refuses=_refuses(rule, of_finding),
        out_now=rule.expression("out_now", of_finding),
        out_after_restart=rule.expression("out_after_restart", of_finding),
        expendable=rule.switch("expendable"),
        triggered_by=rule.word("triggered_by", [*map(str, Trigger)], ""),
        triggered_action=rule.template("triggered_action", of_finding),
        transient=rule.switch("transient"),
        after_drill=rule.switch("after_drill"),
        fix_restarts=rule.expression("fix_restarts", of_finding),
        blocks_restarts=rule.expression("blocks_restarts", of_finding),
        out_of_scope=OutOfScope(
            limit.expression("when", names), str(limit.text("reason")) or "out of scope"
        ),
    )
    if earlier:
        earlier = replace(earlier, causes=()) if "fix" in rule else earlier
        return replace(earlier, **{key: getattr(parsed, key) for key in rule if key != "extends"})
    return parsed


def _causes(causes: Section, names: Collection[str]) -> Iterator[CauseFix]:
    for name in causes:
        cause = causes.section(name, ("when", "fix", "fix_restarts"))
        cause.need("when", "fix")
        yield CauseFix(
            cause.expression("when", names),
            cause.template("fix", names),
            cause.expression("fix_restarts", names),
        )


def _refuses(rule: Section, names: Collection[str]) -> dict[Hazard, str]:
    if not isinstance(rule.given.get("refuses"), dict):
        return {_hazard(rule, word): "" for word in rule.texts("refuses")}
    events = rule.names("refuses")
    return {_hazard(rule, word): events.expression(word, names) for word in events}


def _hazard(rule: Section, word: str) -> Hazard:
    if word not in (known := [*map(str, Hazard)]):
        hint = nearest_hint(word, known, f"known: {', '.join(known)}")
        raise rule.error("refuses", f"has the unknown event {str(word)!r}", hint)
    return Hazard(word)
