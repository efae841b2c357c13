"""The differences from the cluster's earlier state, in the verdict and in the reports."""

from collections.abc import Callable, Iterator
from typing import Final, TypedDict

from raftfleet.domain.claims import Holds
from raftfleet.domain.state.data_changes import Effect
from raftfleet.judge.report.feature_report import FeatureReport
from raftfleet.judge.report.rows import Place, ResultRow
from raftfleet.judge.verdict import DrillJudgement, Judgement, Severity, Verdict
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.report.page.render import render_section
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .result import StateChanges, in_one_line

__all__ = ["StateReport"]

_UNKNOWN: Final = (Effect.UNREADABLE, Effect.NOT_COMPARED)
_IN_PAGE: Final = 200


class StateDifferences(TypedDict):
    """How the cluster differs from its state before, as sentences for people.

    ``compared`` is the number of the user's objects. ``changed`` lists the harmless differences.
    """

    compared: int
    lost: list[str]
    degraded: list[str]
    changed: list[str]
    not_compared: list[str]


class _Keys(TypedDict):
    """``state`` compares the cluster before and after the drill."""

    state: StateDifferences


class StateReport(FeatureReport):
    """Shows what is different now."""

    json_type = _Keys
    section_before = "failovers"

    def rows(self, drill: DrillSummary) -> Iterator[ResultRow]:
        """Yield the lines about any damage to nodes or replicas, and the line `state`."""
        result = drill.features[StateChanges]
        if degraded := result.texts(Effect.DEGRADED):
            violations = [f for f in drill.look_at if f.severity is Severity.VIOLATION]
            cause = violations[0].message if violations else ""  # it precedes this line
            errors = [error for error in result.errors if error.partition(": ")[2] not in cause]
            text = in_one_line([degraded[0], *errors[:1], *degraded[1:]], 2)
            way_back = _way_back(result)
            # Rebuilding a replica could delete the last copy.
            if any(finding.check in {"writes-survive", "split-brain"} for finding in violations):
                way_back = f"first copy the data of every node. Then {way_back}"
            label = "left down" if result.down else "degraded"
            yield ResultRow(label, one_line(text), Verdict.FAIL, urgent=True, place=Place.DAMAGE)
            yield ResultRow(
                "way back", way_back, Verdict.INCONCLUSIVE, urgent=True, place=Place.DAMAGE
            )
        in_line_lost = {*result.deleted, *result.decreased}
        if changed := [text for text in result.texts(Effect.CHANGED) if text not in in_line_lost]:
            yield ResultRow("state", one_line(in_one_line(changed)), Verdict.PASS, minor=True)
        elif not (in_line_lost or result.texts(Effect.LOST, Effect.DEGRADED)) and (
            text := _intact(result)
        ):
            yield ResultRow("state", text, minor=True, routine=True)

    def details(self, drill: DrillJudgement) -> Iterator[str]:
        """Yield every difference."""
        for effect in Effect:
            for text in drill.features[StateChanges].texts(effect):
                yield one_line(f"{effect}: {text}")

    def json(self, drill: DrillJudgement) -> _Keys:
        """Return the key `state`."""
        result = drill.features[StateChanges]
        return {
            "state": {
                "compared": max(result.compared, default=0),
                "lost": result.texts(Effect.LOST),
                "degraded": result.texts(Effect.DEGRADED),
                "changed": result.texts(Effect.CHANGED),
                "not_compared": result.texts(*_UNKNOWN),
            }
        }

    def section(self, judgement: Judgement, moment: Callable[[float, float], str]) -> str:
        """Return a table of the differences."""
        del moment
        result = judgement.features[StateChanges]
        rows = [(effect, text) for effect in Effect for text in result.texts(effect)]
        more = len(rows[_IN_PAGE:])
        return render_section(__package__, rows=rows[:_IN_PAGE], more=more) if rows else ""


def _intact(result: StateChanges) -> str:
    """Describe the claims that hold. The state is "as before" only if all of them do."""
    held = [claim for claim in result.claims if isinstance(claim, Holds)]
    evidence = ", ".join({claim.subject: str(claim.evidence) for claim in held}.values())
    if len(held) < len(result.claims):
        return evidence and f"compared only in part ({evidence})"
    return evidence and f"as before ({evidence} compared)"


def _way_back(result: StateChanges) -> str:
    nodes = ", ".join(
        dict.fromkeys(c.node for c in result.changes if c.node and c.effect is Effect.DEGRADED)
    )
    if result.down:
        # No advice to start it: a Redis master that was left down would erase its replicas' data.
        return f"find out why {nodes} stayed down, and stop no other node until it runs again"
    if nodes:
        return f"fix this error on {nodes}, and stop no other node until it is healthy and accepts writes"
    return (
        "restore these replicas with the product's tools, and stop no node until they are in sync"
    )
