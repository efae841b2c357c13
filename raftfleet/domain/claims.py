"""The three outcomes of a claim about a cluster: it holds, it is violated, or it is unknown.

Checks, limits, audit rules, the cluster state and the history all report their results as a
`Claim`. Output such as "passed", "met", "none" or "as before" is rendered only from `Holds`, which
cannot be built without evidence.
"""

from collections.abc import Iterable

import msgspec

__all__ = ["Claim", "Evidence", "Holds", "UnknownClaim", "Violated", "decide", "unknowns", "worst"]


class Evidence(msgspec.Struct, frozen=True):
    """The number of items that were examined, and their noun in the singular, such as "write"."""

    count: int
    noun: str

    def __str__(self) -> str:
        return f"{self.count:,} {self.noun}{'s' * (self.count != 1)}"


class _Outcome(msgspec.Struct, frozen=True, tag_field="outcome", tag=str.lower):
    subject: str
    """The name of a check, limit or rule, or a noun phrase such as "row counts"."""


class Holds(_Outcome, frozen=True):
    """A claim for which at least one item was examined, and no problem was found."""

    evidence: Evidence

    def __post_init__(self) -> None:
        if self.evidence.count < 1:
            raise ValueError(f"{self.subject} cannot hold with {self.evidence} as its evidence")


class Violated(_Outcome, frozen=True):
    """A claim that an observation contradicts."""

    problem: str


class UnknownClaim(_Outcome, frozen=True, tag="unknown"):
    """A claim that was not tested, or whose evidence is missing or incomplete.

    Attributes:
        comparison: Whether reports describe it as "not compared" instead of "not tested".
        minor: Whether only the detailed reports list it. That suits a claim that another line of
            the verdict reports already, that concerns an event that did not occur, that can
            never be tested on this product or in this drill, or on which the user cannot act.
        scope: The drills that it concerns, if it does not concern a whole run.
    """

    reason: str
    comparison: bool = False
    minor: bool = False
    scope: str = ""

    def __post_init__(self) -> None:
        if not self.reason:
            raise ValueError(f"{self.subject} cannot be unknown without a reason")

    @property
    def label(self) -> str:
        """The words with which reports introduce the claim."""
        return "not compared" if self.comparison else "not tested"


type Claim = Holds | Violated | UnknownClaim


def decide(
    subject: str,
    evidence: Evidence,
    *,
    problem: str = "",
    missing: str = "",
    comparison: bool = False,
) -> Claim:
    """Return the outcome of a claim.

    ``problem`` describes a violation, which counts even if other evidence is missing. ``missing``
    states why the evidence is incomplete. ``comparison`` is that of `UnknownClaim`.
    """
    if problem:
        return Violated(subject, problem)
    if missing or evidence.count < 1:
        return UnknownClaim(subject, missing or f"no {evidence.noun} was observed", comparison)
    return Holds(subject, evidence)


def worst(first: Claim, *others: Claim) -> Claim:
    """Return the first violated claim, or else the first unknown claim, or else ``first``."""
    return min(
        (first, *others), key=lambda claim: (Violated, UnknownClaim, Holds).index(type(claim))
    )


def unknowns(claims: Iterable[Claim]) -> tuple[UnknownClaim, ...]:
    """Return the unknown claims in their order, without duplicates."""
    return tuple(dict.fromkeys(claim for claim in claims if isinstance(claim, UnknownClaim)))
