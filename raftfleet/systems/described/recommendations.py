"""Reads and evaluates the rules that recommend better values for a product's settings.

The rules are under `recommendations` in a YAML system description. An adapter that is written in
Python has them in `raftfleet/products/NAME/recommendations.yml`. docs/reference/description-keys.md documents the keys.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Any, Final

from raftfleet.analysis.failovers import CAUSES
from raftfleet.checks import ALIASES, CHECKS
from raftfleet.errors import SourceError, nearest
from raftfleet.inventory import load_yaml, mark_of
from raftfleet.journal.tuning import Figure, Proposal, Setting, Symptom
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.products import product_file
from raftfleet.record import Record

from . import keys
from .section import Section

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

__all__ = ["Rule", "evaluate_rules", "read_rules", "shipped_rules"]

_REQUIRED: Final = ("setting", "current", "when", "proposed", "trade_off")
_STRAINS: Final = ("slow-link", "fill-disk", "hanging-disk", "slow-disk", "failing-disk")
_POWER: Final = ("power-off", "power-off-all")
_FAULTS: Final = (*CAUSES, *_STRAINS, *_POWER, "lose-store", "cpu-load", "clock-jump")


class Rule(Record, frozen=True):
    """A rule in a YAML file that recommends changing one of a product's settings.

    Attributes:
        current: A Jinja expression for the setting's current value.
        when: A Jinja condition that is true if the change is advisable.
        requires: The preconditions of the change. Each maps its description to a Jinja condition.
        proposed: A template for the recommended value.
        trade_off: A template that describes the cost of the change.
        how: A template that describes how to apply the change.
        risk: A template that describes the risk of keeping the current value.
    """

    name: str
    setting: str
    current: str
    when: str
    requires: Mapping[str, str]
    proposed: str
    trade_off: str
    how: str
    risk: str
    symptom: Symptom | None


def read_rules(top: Section, variables: Collection[str]) -> tuple[Rule, ...]:
    """Parse the rules that recommend setting changes, from the YAML key `recommendations`.

    ``variables`` names the Jinja variables that the rules are allowed to use, besides `version`
    and `cluster_size`.
    """
    rules, names = top.names("recommendations"), (*variables, "version", "cluster_size")
    return tuple(_rule(name, rules.section(name, keys.RULE), names) for name in rules)


@cache
def shipped_rules(system: str, variables: tuple[str, ...]) -> tuple[Rule, ...]:
    """Load a product's built-in tuning advice from `raftfleet/products/SYSTEM/recommendations.yml`.

    ``variables`` names the Jinja variables that the rules are allowed to use, as in `read_rules`.
    """
    given = load_yaml(path=product_file(system, "recommendations.yml"))
    return read_rules(Section(given, "", ("recommendations",), mark_of(given)), variables)


def _rule(name: str, rule: Section, names: Collection[str]) -> Rule:
    rule.need(*_REQUIRED)
    if "symptom" not in rule and "risk" not in rule:
        hint = (
            "add `symptom`, the drill result that triggers the rule, such as `{figure: failover, over: 10}`. Or add "
            "`risk`, a text that explains the danger, to recommend it from the configuration alone. See docs/guides/recommendations.md"
        )
        raise SourceError(
            f"{rule} has neither `symptom` nor `risk`, so it would never be recommended",
            rule.mark,
            hint=hint,
        )
    requires = rule.names("requires")
    requires.need(*requires)
    return Rule(
        name=name,
        setting=str(rule.text("setting")),
        current=rule.expression("current", names),
        when=rule.expression("when", names),
        requires={text: requires.expression(text, names) for text in requires},
        proposed=rule.template("proposed", names),
        trade_off=rule.template("trade_off", names),
        how=rule.template("how", names),
        risk=rule.template("risk", names),
        symptom=_symptom(rule) if "symptom" in rule else None,
    )


def _symptom(rule: Section) -> Symptom:
    symptom = rule.section("symptom", keys.SYMPTOM)
    if ("check" in symptom) == ("figure" in symptom):
        raise rule.error("symptom", "must have either `check` or `figure`")
    over = symptom.given.get("over")
    if over is not None and "check" in symptom:
        raise symptom.error("over", "applies only to `figure`")
    if over is not None and (
        isinstance(over, bool) or not isinstance(over, int | float) or over < 0
    ):
        raise symptom.error("over", f"must be a number of seconds, not {over!r}")
    after = tuple(map(str, symptom.texts("after")))
    for fault in after:
        if fault not in _FAULTS:
            close = nearest(fault, _FAULTS)
            hint = f"did you mean {close}?" if close else f"known: {', '.join(_FAULTS)}"
            raise symptom.error("after", f"has the unknown fault {fault!r}", hint)
    check, figure = symptom.word("check", [*CHECKS, *ALIASES]), symptom.word("figure", [*Figure])
    return Symptom(
        check=ALIASES.get(check, check),
        figure=Figure(figure) if figure else None,
        over=None if over is None else float(over),
        after=after,
    )


def _unmet_precondition(rule: Rule, scope: Scope) -> str:
    """Return the description of the first precondition that is false or undefined, or ""."""
    for description, condition in rule.requires.items():
        try:
            if not scope.evaluate(condition, of_file=True):
                return description
        except TemplatingError as error:
            if not error.undefined:
                raise
            return description
    return ""


def evaluate_rules(
    rules: Sequence[Rule], variables: Mapping[str, Any], version: str, cluster_size: int = 0
) -> Iterator[Setting]:
    """Apply tuning rules to one node's ``variables``, and yield a `Setting` for each rule.

    A `Setting` has the current value and, if the rule recommends a change, the proposed value.
    ``version`` is the node's product version. If it is empty, the rules that need it are skipped.
    ``cluster_size`` is the number of nodes, or 0 if it is unknown. A precondition that uses an
    unknown value is not met.
    """
    general = {"version": version, "cluster_size": cluster_size}
    scope = Scope(({name: value for name, value in general.items() if value}, variables))

    def text(template: str) -> str:
        value = scope.evaluate(template, of_file=True) if template else ""
        if isinstance(value, bool):
            return str(value).lower()
        return f"{value:.12g}" if isinstance(value, float) else str(value).strip()

    for rule in rules:
        try:
            proposal, unmet = None, ""
            if is_advisable := scope.evaluate(rule.when, of_file=True):
                unmet = _unmet_precondition(rule, scope)
            if is_advisable and not unmet:
                proposal = Proposal(
                    value=text(rule.proposed),
                    trade_off=text(rule.trade_off),
                    how=text(rule.how),
                    symptom=rule.symptom,
                    risk=text(rule.risk),
                )
            yield Setting(rule.name, rule.setting, text(rule.current), (), proposal, unmet)
        except TemplatingError as error:
            if not error.undefined:
                raise
