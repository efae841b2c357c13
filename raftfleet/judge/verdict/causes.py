"""Orders a drill's findings so that each probable cause comes before its effects.

Time alone cannot do that, because many violations are detected long after they began. Each check
therefore belongs to a stage, and a violation can explain only violations of certain other stages.
The order never affects a verdict.
"""

import math
from collections.abc import Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.finding import Finding, Severity
from raftfleet.judge.checks.logs_clean import LOGS_CLEAN
from raftfleet.judge.checks.traits import Precedence, Stage, Trait

__all__ = ["cause_first", "causes"]


_OUTAGE: Final = {Stage.WRITES, Stage.CLIENTS}
_INSTABILITY: Final = {Stage.ELECTION, Stage.RECOVERY, *_OUTAGE}
_DAMAGE: Final = {Stage.DATA, Stage.CONSISTENCY}
_EFFECTS: Final = {
    Stage.LOGGED_DEFECT: {*Stage},
    Stage.FENCING: {Stage.PROCESS, Stage.CONSENSUS, Stage.PATH, *_DAMAGE, *_INSTABILITY},
    Stage.MEMBERSHIP: {Stage.PROCESS, Stage.EXIT, *_DAMAGE, *_INSTABILITY},
    Stage.PROCESS: {Stage.EXIT, *_INSTABILITY},
    Stage.CONSENSUS: {Stage.RECOVERY, *_DAMAGE},
    Stage.DATA: {Stage.CONSISTENCY},
    Stage.EXIT: _OUTAGE,
    Stage.ELECTION: {Stage.RECOVERY, *_OUTAGE},
    Stage.RECOVERY: _OUTAGE,
    Stage.PATH: _OUTAGE,  # the application's outage counts against the limit of `progress`
    Stage.WRITES: {Stage.CLIENTS},
}
_ONE_SYMPTOM: Final = {Stage.ELECTION, Stage.RECOVERY, Stage.DATA}
"""The stages whose checks all describe the same state of a node."""
_DECISIVE: Final = {Severity.VIOLATION, Severity.GAP}
_SLACK: Final = 5.0
"""An effect can be dated this many seconds before its cause, such as at the start of a process."""


def cause_first(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Return the findings of one drill in the order in which all reports show them.

    Each independent violation is followed by its effects, which have `Finding.is_effect` set.
    Missing evidence, warnings and notes come afterwards. The log line that most probably explains
    the failure is second.
    """
    findings = list(findings)
    ordered: list[Finding] = []
    for cause, *effects in _chains(findings):
        # The advice for an earlier, unrelated failure could destroy the last copy of lost data.
        is_first_loss = Stage.DATA not in {_place(earlier)[0] for earlier in ordered}
        is_loss = is_first_loss and _place(cause)[0] is Stage.DATA and not cause.known_defect
        ordered += [replace(cause, urgent=cause.urgent or is_loss), *effects]
    ordered += sorted(
        (finding for finding in findings if finding.severity is not Severity.VIOLATION),
        key=lambda finding: list(Severity).index(finding.severity),
    )
    if quoted := next((finding for finding in ordered if finding.explains), None):
        ordered.remove(quoted)
        ordered.insert(1, quoted)
    return tuple(_with_repeats_marked(ordered))


def causes(findings: Iterable[Finding]) -> list[Finding]:
    """Return the violations of one drill that no other violation explains, in the reports' order."""
    return [finding for chain in _chains(findings) for finding in chain if not finding.is_effect]


def _chains(findings: Iterable[Finding]) -> list[list[Finding]]:
    """Divide the violations into lists that each hold a cause, on all its nodes, and its effects."""
    violations = (finding for finding in findings if finding.severity is Severity.VIOLATION)
    chains: list[list[Finding]] = []
    for finding in sorted(violations, key=_possible_causes_first):
        for chain in chains:
            if any(_explains(cause, finding) for cause in chain if not cause.is_effect):
                chain.append(replace(finding, is_effect=True))
                break
            if finding.node and _kind(finding) == _kind(chain[0]):
                chain.insert(sum(not cause.is_effect for cause in chain), finding)
                break
        else:
            chains.append([finding])
    return sorted(chains, key=_order_of_chains)


def _kind(finding: Finding) -> tuple[str, ...]:
    return finding.check, finding.client, finding.rule, finding.known_defect


def _with_repeats_marked(findings: Iterable[Finding]) -> Iterator[Finding]:
    """Mark each violation or gap that repeats a symptom for another node, or in another check."""
    stated: set[object] = set()
    for finding in findings:
        stage, node = _place(finding)[0], finding.node
        if _precedence(finding) is Precedence.NODE_NOT_BACK or finding.severity is Severity.GAP:
            stage = Stage.RECOVERY
        symptoms: set[object] = set()
        if node and finding.severity is Severity.VIOLATION:
            symptoms.add(_kind(finding))
        if node and stage in _ONE_SYMPTOM and finding.severity in _DECISIVE:
            symptoms.add((stage, node, finding.known_defect))
        yield replace(finding, is_repeat=bool(symptoms & stated) and not finding.urgent)
        stated |= symptoms if finding.severity is Severity.VIOLATION else set()


def _possible_causes_first(finding: Finding) -> tuple[tuple[Stage, int], float]:
    return (min(_DAMAGE), -1) if finding.explains_damage else _place(finding), _time(finding)


def _order_of_chains(chain: list[Finding]) -> tuple[bool, Precedence, bool, bool, float]:
    """Sort by `Precedence`. Among the rest, never let a delay hide a broken node or damaged data.

    A known defect is last, so that it cannot hide a regression.
    """
    stages = {_place(finding)[0] for finding in chain}
    is_known, precedence = bool(chain[0].known_defect), min(map(_precedence, chain))
    is_delay = min(stages) > Stage.CONSISTENCY
    return is_known, precedence, Stage.DATA not in stages, is_delay, _time(chain[0])


def _explains(cause: Finding, effect: Finding) -> bool:
    if cause.known_defect != effect.known_defect:
        return False
    is_onset = Trait.DATED_AT_ONSET in traits_of(cause.check).flags
    if is_onset and _time(cause) > _time(effect) + _SLACK:
        return False
    if cause.effects:
        return effect.check in cause.effects
    stage, other = _place(cause)[0], _place(effect)[0]
    is_failover = Trait.FAILOVER in traits_of(effect.check).flags
    if is_failover and cause.node == effect.node and _precedence(cause) is Precedence.NODE_NOT_BACK:
        return False  # the former leader was started only after the failover
    if effect.loses_writes and stage is Stage.DATA:
        return True
    if cause.explains_damage and other in _DAMAGE:
        return True
    is_same_node = cause.node == effect.node or None in {cause.node, effect.node}
    is_local = Trait.ONE_PROCESS in traits_of(effect.check).flags
    is_remote = is_local and not is_same_node and stage is not Stage.MEMBERSHIP
    # A lower term and lost data are symptoms of one rollback, and the loss matters more.
    if is_remote or (cause.check == "terms-monotonic" and other is Stage.DATA):
        return False
    if stage is not other:
        return other in _EFFECTS.get(stage, ())
    is_other_kind = cause.check != effect.check or stage is Stage.LOGGED_DEFECT
    return is_other_kind and is_same_node and stage in _EFFECTS


def _precedence(finding: Finding) -> Precedence:
    precedence = traits_of(finding.check).precedence
    is_vague = precedence is Precedence.NODE_NOT_BACK and not finding.node
    return Precedence.OTHER if is_vague or finding.loses_writes else precedence


def _place(finding: Finding) -> tuple[Stage, int]:
    if finding.check == LOGS_CLEAN.name and finding.has_cause:
        return Stage.LOGGED_DEFECT, 0
    traits = traits_of(finding.check)
    return traits.stage, traits.rank


def _time(finding: Finding) -> float:
    return math.inf if finding.t is None else finding.t
