"""The types `Check` and `Finding`, and the severities that a finding can have."""

import enum
from collections.abc import Callable, Iterable

from raftfleet.domain.check_names import topic_of
from raftfleet.util.record import Record
lazy from raftfleet.domain.claims import Claim
lazy from raftfleet.features import Topic
lazy from raftfleet.judge.analysis.drill import DrillFacts

lazy from .traits import Traits

__all__ = ["Check", "Counter", "Examines", "Finding", "ReportUpstream", "Severity", "count_of"]


class Severity(enum.StrEnum):
    """The effect of a finding on the verdict.

    A violation fails the drill. A gap in the evidence makes it inconclusive. A warning fails the
    drill only if the drill lists the check under `forbids:`. A note has no effect.
    """

    VIOLATION = "violation"
    GAP = "gap"
    WARNING = "warning"
    NOTE = "note"


class ReportUpstream(str):
    """A hint that asks for a bug report to the product's maintainers. A known cause replaces it."""

    __slots__ = ()


class Finding(Record, frozen=True):
    """One thing that a check reports about a drill: a violation, missing evidence, warning or note.

    Attributes:
        t: When it happened, on the controller's clock.
        cause: The fault or stop to which it is attributed.
        stated: Whether it affects the verdict even if the check is not under `expects:`, for
            example because the user set a limit.
        hint: What the user should do next. If it is empty, the check's default hint is used.
        during: The end of ``message`` if that names the probable cause, as in "while n1 was
            paused".
        client: The `ClientResult.label` of the client that it concerns, such as "endpoint app".
        peers: The nodes besides ``node`` whose faults can explain it.
        names_fault: Whether ``message`` already names the fault, so that none is appended.
        explains: Whether it quotes the log line that most probably explains the drill's failure.
        has_cause: Whether ``message`` names the root cause, so that no log line has to explain it.
        abort_causes: If it reports that the drill was aborted, each `Cause` of the abort.
        effects: If not empty, the only checks whose violations it can explain.
        explains_damage: Whether it can also explain lost writes and stale reads.
        is_effect: Whether another violation probably caused it. Only `cause_first` sets this.
        is_repeat: Whether an earlier finding states the same symptom, so that short reports omit it.
        broken: The nodes that cannot recover from it by themselves.
        loses_writes: Whether it reports lost writes, in a check that also examines other things.
        urgent: Whether the user has to act now, so that the verdict screen never omits it.
        rule: The name by which `known_defects` refers to it, usually that of a log rule.
        known_defect: The entry of `known_defects` or `accepted_defects` that explains it.
        untested: If it is a note or warning that the check could not examine everything, the
            reason in a few words. The check's claim is then unknown.
    """

    check: str
    severity: Severity
    message: str
    node: str | None = None
    group: str | None = None
    t: float | None = None
    cause: str = ""
    stated: bool = False
    hint: str = ""
    during: str = ""
    client: str = ""
    explains: bool = False
    has_cause: bool = False
    abort_causes: tuple[str, ...] = ()
    effects: tuple[str, ...] = ()
    is_effect: bool = False
    is_repeat: bool = False
    broken: tuple[str, ...] = ()
    rule: str = ""
    known_defect: str = ""
    untested: str = ""
    loses_writes: bool = False
    urgent: bool = False
    peers: tuple[str, ...] = ()
    names_fault: bool = False
    explains_damage: bool = False

    @property
    def endpoint(self) -> str:
        """The name of the client endpoint that it concerns, or ""."""
        return self._client_of_kind("endpoint")

    @property
    def workload(self) -> str:
        """The name of the messaging client that it concerns, or ""."""
        return self._client_of_kind("messages")

    def _client_of_kind(self, wanted: str) -> str:
        kind, _, name = self.client.partition(" ")
        return name if kind == wanted else ""


class Examines(Record, frozen=True):
    """The evidence that a check examines. Its claim holds only if ``count`` is at least 1.

    Attributes:
        noun: What ``count`` counts, in the singular, such as "acknowledged write".
        absent: Why a drill can give the check nothing to examine, such as "no node was started".
        configured: Tests whether a drill has the optional setting or client that the check needs.
            If so, the verdict names missing evidence. Otherwise ``absent`` applies.
        action: The advice if ``absent`` applies to a drill that lists the check. If it is set, such
            a drill is inconclusive.
        counter: The counter under `evidence:` whose minimum reports that absence already.
        continuous: Whether a gap in the observation of the nodes can hide a violation.
        parts: Returns the feature's own claims. The check does not hold if one of them is unknown.
    """

    noun: str
    count: Callable[[DrillFacts], int]
    absent: str = ""
    configured: Callable[[DrillFacts], object] | None = None
    action: str = ""
    counter: str = ""
    continuous: bool = False
    parts: Callable[[DrillFacts], Iterable[Claim]] | None = None

    def is_absent(self, drill: DrillFacts) -> bool:
        """Return whether a drill is missing the setting, task or event that the check concerns."""
        return bool(self.absent) and not (self.configured or self.count)(drill)


class Check(Record, frozen=True):
    """The definition of a check: its name, the function that examines a drill, and its evidence.

    Attributes:
        hint: Advice for the user, shown with findings that have no advice of their own.
        gap_hint: If set, the advice to show instead of ``hint`` when the check is inconclusive.
        halts: Whether a violation or missing evidence means that no further drill is allowed to
            start, because the user's application could be harmed.
        lasting: Whether that also holds for a violation that the user has accepted.
        traits: Mandatory for raftfleet's own checks. Without them, nothing excuses a violation.
    """

    name: str
    judge: Callable[[DrillFacts], Iterable[Finding]]
    hint: str
    examines: Examines
    gap_hint: str = ""
    halts: bool = False
    lasting: bool = False
    traits: Traits | None = None

    @property
    def topic(self) -> Topic:
        """What the check examines, as its feature declares."""
        return topic_of(self.name)

    def findings(self, drill: DrillFacts) -> tuple[Finding, ...]:
        """Return the findings before the drill's settings are applied. They are computed once."""
        return drill.derived(self._judged)

    def _judged(self, drill: DrillFacts) -> tuple[Finding, ...]:
        return tuple(self.judge(drill))


def count_of(count: int, noun: str) -> str:
    """Return a number with a noun in the singular or plural, such as "1 message" or "2 messages"."""
    return f"{count} {noun}{'s' * (count != 1)}"


class Counter(Record, frozen=True):
    """A feature's counter, for which a drill's `evidence:` can set a minimum."""

    name: str
    count: Callable[[DrillFacts], int]
    description: str
