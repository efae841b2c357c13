"""Parses and validates the settings under a play's `drill:` keyword."""

import math
from collections.abc import Callable, Collection, Mapping
from typing import Any

from msgspec import field
from msgspec.structs import replace

from raftfleet.domain.check_names import (
    ALIASES,
    OF_DATA,
    STANDARD_CHECKS,
    canonical_names,
    check_name,
    check_names,
    counter_names,
    protects_data,
    topic_of,
)
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.domain.risks import BREAK_QUORUM, RISKS
from raftfleet.domain.run_kinds import RunKind, run_kind
from raftfleet.errors import Mark, SourceError, UsageError
from raftfleet.features import Topic
from raftfleet.inventory import mark_of
from raftfleet.inventory.booleans import as_boolean
from raftfleet.inventory.settings_reader import SettingsReader
from raftfleet.playbook import has_template
from raftfleet.util.clock import seconds_in
from raftfleet.util.record import Record
from raftfleet.workload.rates import Rates, key_count_of, value_size_of
from raftfleet.workload.verification import Verification
lazy from raftfleet.systems.protocol import System

from .suite import LEVELS, REQUIREMENTS, Suite
from .time_limits import EXAMPLES, LIMITS, TimeLimit, named_limit, writes_in

__all__ = ["Declaration", "parse_declaration", "resolved", "with_limits"]

_KEYS = (
    "id",
    "expects",
    "forbids",
    "disables",
    "evidence",
    "limits",
    "watch",
    "leaves",
    "allow_quorum_loss",
    "requires",
    "suite",
)
_SUITE_KEYS = ("level", "opt_in", "vars", "vars_if_allowed", "exclusive")
_STANDARD = "standard"
"""The entry of `expects:` that stands for the standard checks and the usual evidence."""
_IDLE = 12.0
"""The seconds without a fault that `no-busy-loop` needs for its samples."""
_LEAVES = ("running", "down")
_CHECKS_OF_WRITES = frozenset(
    {
        "acknowledged-by-majority",
        "cache-agrees",
        "endpoints",
        "progress",
        "reads-current",
        "stores-equal",
        "writes-survive",
    }
)


class Declaration(Record, frozen=True):
    """The settings of one drill, parsed from a play's `drill:` keyword.

    They include the checks to evaluate, the time limits and the write workload. ``evidence`` holds
    minimum counts, such as 10 acknowledged writes. A run that does not reach these counts is
    inconclusive.
    """

    id: str
    expects: tuple[str, ...]
    forbids: tuple[str, ...] = ()
    evidence: Mapping[str, Any] = field(default_factory=dict)
    """Minimum count per kind of evidence. A count can be a template until `resolved` is called."""
    budget: Mapping[str, float] = field(default_factory=dict)
    """Limits in seconds on a write stall (``outage``), a ``failover``, ``latency`` and ``data_loss``."""
    stated: Mapping[str, str] = field(default_factory=dict)
    """Where each limit in ``budget`` was set, as text for messages. `with_limits` fills it in."""
    watch: float | None = None
    """Observation period in seconds after the tasks. None: at most the system's reaction time."""
    leaves: str = "running"
    """The state in which the drill leaves the cluster: ``running`` or ``down``."""
    allow_quorum_loss: bool = False
    quorum_loss_template: str = ""
    """The template that `allow_quorum_loss` was set to, if any. `resolved` evaluates it."""
    rates: Rates = field(default_factory=Rates)
    """The write rates of the workload. `resolved` reads them from the play's variables."""
    verification: Verification = field(default_factory=Verification)
    """How the writes are read back and the nodes' data is compared; from the play's variables."""
    keep_data: bool = False
    """Whether the drill's keys stay in the cluster afterwards (the variable ``keep_data``)."""
    requires: tuple[str, ...] = ()
    """The conditions that a cluster must meet for the drill to apply, such as ``frequent-syncs``."""
    suite: Suite = field(default_factory=Suite)
    observes: bool = False
    """Whether raftfleet only observes a procedure of the user. A playbook cannot set this."""
    variables: Mapping[str, Any] = field(default_factory=dict)
    """The values of the drill's own variables, such as `rounds`, for the history."""
    known_defects: tuple[str, ...] = ()
    """The log rules whose problems are not regressions (the variable ``known_defects``)."""
    accepted_defects: tuple[str, ...] = ()
    """The log rules whose problems cause only warnings (the variable ``accepted_defects``)."""
    standard: bool = False
    """Whether the standard checks and the usual evidence apply, in addition to ``expects``."""
    disables: tuple[str, ...] = ()
    """The checks that the drill switches off."""
    rests_later: bool = False
    """Whether a later drill of the run measures the nodes at rest, so that this one does not have to."""
    misnamed_limits: tuple[str, ...] = ()
    """The warnings about variables that only resemble a limit, such as `raft_max_outage`."""

    @property
    def run_kind(self) -> RunKind:
        """The rules that differ between a drill and an observation."""
        return run_kind(observes=self.observes)

    def watch_seconds(self, reaction: float) -> float:
        """Return the observation period, given how long the cluster can take to react to a fault."""
        least = _IDLE if "no-busy-loop" in self.expects and self.leaves != "down" else 0.0
        return max(reaction, least) if self.watch is None else self.watch

    @property
    def writes(self) -> bool:
        """Whether the drill requests a write workload."""
        return (
            (self.standard and not self.why_unverified)
            or any(
                name.startswith("acknowledged") and count for name, count in self.evidence.items()
            )
            or bool(self.budget.keys() & {"outage", "latency"})
            or bool(_CHECKS_OF_WRITES.intersection((*self.expects, *self.forbids)))
        )

    @property
    def why_unverified(self) -> str:
        """Why the drill sends no writes unless it requests them, or "" if it does send them."""
        if self.leaves == "down" and self.allow_quorum_loss:
            return "the drill leaves the cluster down"
        return "switched off by the drill" if {*OF_DATA} <= {*self.disables} else ""

    def why_no_writes(self, system: System) -> str:
        """Return why a drill runs on this product without writes or messages, or ""."""
        if self.writes:
            return ""
        if not (system.writes or system.messaging):
            return f"the adapter of {system.name} does not support writes"
        return self.why_unverified


def parse_declaration(value: Any, mark: Mark | None) -> Declaration:
    """Parse the value of `drill:`. Raise `SourceError` with the position of an invalid entry."""
    drill = SettingsReader(value, "`drill`", _KEYS, mark)
    name = value.get("id")
    if not isinstance(name, str) or not name:
        raise SourceError(
            "a drill needs an id",
            mark_of(value) or mark,
            hint="add a name for the drill under `drill:`, for example `id: leader-crash`",
        )
    expects, forbids = _checks(drill, "expects", _STANDARD), _checks(drill, "forbids")
    standard = not expects or _STANDARD in expects
    templated = has_template(value.get("allow_quorum_loss"))
    return Declaration(
        id=str(name),
        expects=tuple(check for check in expects if check != _STANDARD),
        standard=standard,
        forbids=forbids,
        disables=_disables(drill, (*expects, *forbids)),
        evidence=_evidence(drill, least=0 if standard else 1),
        budget=_budget(drill),
        watch=_seconds(drill, "watch"),
        leaves=drill.word("leaves", _LEAVES, "running"),
        allow_quorum_loss=not templated and drill.switch("allow_quorum_loss"),
        quorum_loss_template=value["allow_quorum_loss"] if templated else "",
        requires=drill.words("requires", REQUIREMENTS),
        suite=_suite(drill),
    )


def _suite(drill: SettingsReader) -> Suite:
    given = drill.mapping("suite", "{level: standard, vars: {victim: leader}}")
    suite = SettingsReader(given, "`suite`", _SUITE_KEYS, drill.mark)
    given = suite.mapping("vars_if_allowed", "{damage-data: {discard_history: true}}")
    risks = SettingsReader(given, "`vars_if_allowed`", RISKS, suite.mark)
    implied = [BREAK_QUORUM] if drill.given.get("allow_quorum_loss") is True else []
    return Suite(
        level=suite.word("level", LEVELS),
        opt_in=tuple(dict.fromkeys([*suite.words("opt_in", RISKS), *implied])),
        variables=suite.mapping("vars", "{victim: leader}"),
        exclusive=suite.switch("exclusive"),
        variables_if_allowed={risk: risks.mapping(risk, "{NAME: VALUE}") for risk in risks.given},
    )


def _checks(drill: SettingsReader, key: str, *sets: str) -> tuple[str, ...]:
    return canonical_names(drill.words(key, sorted([*check_names(), *ALIASES, *sets])))


def _disables(drill: SettingsReader, listed: Collection[str]) -> tuple[str, ...]:
    names, mark = _checks(drill, "disables"), drill.at("disables")
    can_fail = {*STANDARD_CHECKS, "no-alarms"}  # an alarm that remains leaves the cluster unhealthy
    allowed = [name for name in check_names() if name in can_fail or protects_data(name)]
    for name in names:
        if name in listed:
            raise SourceError(
                f"{check_name(name)} is listed under `disables` and also under `expects` or `forbids`",
                mark,
                hint="remove the check from one of the lists",
            )
        if name not in allowed:
            raise SourceError(
                f"the check {check_name(name)} cannot be switched off with `disables`",
                mark,
                hint=f"only these checks can: {', '.join(map(check_name, allowed))}",
            )
    return names


def _evidence(drill: SettingsReader, least: int) -> dict[str, Any]:
    evidence = drill.mapping("evidence", "{acknowledged_writes: 10}")
    SettingsReader(evidence, "`evidence`").allow(counter_names())
    for key, count in evidence.items():
        if not has_template(count) and _count(count) < least:
            raise SourceError(
                f"`{key}` must be a count of at least {least}",
                mark_of(evidence),
                hint="`evidence:` sets the minimum that a run must record to be conclusive. To require no minimum, "
                + ("remove the entry" if least else "set it to 0"),
            )
    return {str(key): count for key, count in evidence.items()}


def _budget(drill: SettingsReader) -> dict[str, float]:
    given = drill.mapping("limits", "{failover: 10, outage: 15}")
    reader = SettingsReader(given, "`limits`", LIMITS)
    limits: dict[str, float] = {}
    for key, amount in given.items():
        if key == "data_loss" and (writes := writes_in(amount)) is not None:
            limits[LOST_WRITES if writes else "data_loss"] = writes
        elif (seconds := _seconds(reader, str(key))) is not None:
            limits[str(key)] = seconds
    return limits


def resolved(
    declaration: Declaration, template: Callable[[Any], Any], variables: Mapping[str, Any]
) -> Declaration:
    """Return the drill's settings, completed with values from the play's variables.

    `evidence:` states how many events, such as failovers or acknowledged writes, a pass requires.
    These numbers are evaluated with ``template``, and 0 removes the requirement.

    The write workload is configured from the variables ``write_rate``, ``create_rate``,
    ``write_value_size``, ``write_key_count``, ``write_budget`` and ``keep_data``.

    Raises `SourceError` for an invalid count and `UsageError` for an invalid variable.
    """
    if raw_flag := declaration.quorum_loss_template:
        allowed = as_boolean(given := template(raw_flag))
        if allowed is None:
            raise SourceError(
                f"`allow_quorum_loss` must be true or false, not {given!r}", mark_of(raw_flag)
            )
        declaration = replace(declaration, allow_quorum_loss=allowed)
    counts = {}
    for key, raw in declaration.evidence.items():
        given = template(raw)  # a string if it was set with -e, as in -e times=3
        count = _count(int(given) if isinstance(given, str) and given.isdecimal() else given)
        if count < 0:
            raise SourceError(
                f"`{key}` must be a count, not {given!r}",
                mark_of(raw),
                hint=f"the drill computes this `evidence:` entry from {raw}; "
                "set its variables so that the result is a whole number, 0 or more",
            )
        if count or declaration.standard:
            counts[key] = count
    rates = Rates(
        total=_number(variables, "write_rate", Rates().total),
        creates=_number(variables, "create_rate", Rates().creates),
        entries=_entries(variables),
        value_size=value_size_of(variables),
        key_count=key_count_of(variables),
    )
    added = SettingsReader({"also_expects": _names(variables, "also_expects")}, "the variables")
    more = _checks(added, "also_expects")
    return replace(
        declaration,
        evidence=counts,
        watch=_watch(variables) if declaration.watch is None else declaration.watch,
        expects=canonical_names((*declaration.expects, *more)),
        known_defects=_names(variables, "known_defects"),
        accepted_defects=_names(variables, "accepted_defects"),
        rates=rates,
        keep_data=bool(as_boolean(variables.get("keep_data"))),
        verification=Verification.from_variables(variables),
    )


def _watch(variables: Mapping[str, Any]) -> float | None:
    given = variables.get("raft_observation_period")
    seconds = seconds_in(f"{given}s" if str(given)[-1:].isdecimal() else given)
    if given is not None and (seconds is None or not 0 <= seconds < math.inf):
        raise UsageError(
            f"`raft_observation_period` must be a duration, not {given!r}", hint=EXAMPLES
        )
    return seconds


def _names(variables: Mapping[str, Any], name: str) -> tuple[str, ...]:
    given = variables.get(name) or ()
    names = given.replace(",", " ").split() if isinstance(given, str) else given
    if not isinstance(names, list | tuple):
        raise UsageError(f"`{name}` must be a list of names, not {given!r}")
    return tuple(map(str, names))


def _number(variables: Mapping[str, Any], name: str, default: float) -> float:
    given = variables.get(name, default)
    try:
        number = float(given)
    except TypeError, ValueError:
        number = 0.0
    if not 0 < number < math.inf:
        raise UsageError(f"`{name}` must be a positive number of writes per second, not {given!r}")
    return number


def _entries(variables: Mapping[str, Any]) -> int | None:
    """Return the variable ``write_budget`` as a number of log entries, or None if it is unset."""
    given = variables.get("write_budget")
    if given is None or given == "":
        return None
    if not str(given).isdecimal() or int(given) < 1:
        raise UsageError(f"`write_budget` must be a positive number of log entries, not {given!r}")
    return int(given)


def _count(value: Any) -> int:
    """Return ``value`` if it is an integer, and -1 otherwise."""
    return value if isinstance(value, int) and not isinstance(value, bool) else -1


def _seconds(reader: SettingsReader, key: str) -> float | None:
    seconds = seconds_in(reader.given.get(key))  # unlike other durations, it can be infinite
    if key in reader and (seconds is None or seconds < 0):
        raise reader.wrong(key, "a time in seconds", EXAMPLES)
    return seconds


def with_limits(
    declaration: Declaration,
    variables: Mapping[str, Any],
    commanded: Mapping[str, TimeLimit],
    project: Mapping[str, TimeLimit],
) -> Declaration:
    """Return the drill's settings with the user's limits filled in.

    Each limit is taken from the first of these places that sets it: the command line
    (``commanded``), the drill's `limits:` section, the inventory (``variables``), and
    raftfleet.toml (``project``).
    """
    budget = dict(declaration.budget)
    stated = {
        key: f"the drill allows {amount:g} {'writes' if key == LOST_WRITES else 's'}"
        for key, amount in budget.items()
    }
    for key, name in LIMITS.items():
        keys = {key, LOST_WRITES} if key == "data_loss" else {key}
        configured = commanded.get(name)
        if configured is None and keys & budget.keys():
            continue
        if configured is None and variables.get(name) not in (None, ""):
            value = variables[name]
            configured = named_limit(name, value, f"{name}: {value} in the inventory")
        configured = configured or project.get(name)
        if configured is not None:
            for replaced in keys & budget.keys():
                del budget[replaced], stated[replaced]
            chosen = LOST_WRITES if configured.writes else key
            budget[chosen] = configured.writes or configured.seconds
            stated[chosen] = configured.source
    disables = declaration.disables
    if budget.keys() & {"data_loss", LOST_WRITES}:  # a drill cannot switch off the user's limit
        disables = tuple(
            name
            for name in disables
            if name != "writes-survive" and topic_of(name) is not Topic.DURABILITY
        )
    return replace(declaration, budget=budget, stated=stated, disables=disables)
