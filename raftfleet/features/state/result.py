"""How the cluster differs from its state before a drill or procedure."""

from collections.abc import Sequence
from typing import Final, Self

from msgspec.structs import replace

from raftfleet.domain.claims import Claim, Evidence, UnknownClaim
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.domain.state.data_changes import DataChange, Effect
from raftfleet.domain.state.settings_state import causes
from raftfleet.domain.state.user_data import DataState
from raftfleet.journal.history_events import Moment, StateRecorded
from raftfleet.judge.analysis.contribution import USER_DATA, Contribution, DataLoss, LossKind
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.judge.analysis.measurements import Measurement, Owner, loss_measurements
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .analysis import DiscardedWrites
from .domain import DAMAGE, changes_between, compare_states, new_findings
from .events import RolesAudited

__all__ = ["WHOLE_STATE", "DiscardedWrites", "StateChanges", "first_and_last", "in_one_line"]

WHOLE_STATE: Final = "cluster state"
_IN_BRIEF: Final = 10


class StateChanges(FeatureResult, frozen=True):
    """The differences between a drill's first state and its later states.

    Attributes:
        changes: The differences at the end.
        stopped_by: The damage for which the gate stopped the drill. It can have healed since.
        down: The nodes that were left down.
        compared: The number of objects, for each drill in which any state was compared.
        errors: The last error that each node in ``down`` logged.
        outcomes: The claims of the comparison at the end.
    """

    changes: tuple[DataChange, ...] = ()
    stopped_by: tuple[DataChange, ...] = ()
    down: tuple[str, ...] = ()
    compared: tuple[int, ...] = ()
    errors: tuple[str, ...] = ()
    outcomes: tuple[Claim, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Compare the states of one drill."""
        if not (states := first_and_last(drill)):
            if drill.of(StateRecorded):
                is_minor = drill.drill.leaves == "down" or bool(drill.cut)
                return cls(
                    outcomes=(_not_compared("it was not recorded at the end", minor=is_minor),)
                )
            # The drill did not begin, or its release recorded no states.
            return cls(outcomes=(_not_compared("it was not recorded"),))
        (before, after), kind = states, drill.drill.run_kind
        gates = [state for state in drill.of(StateRecorded) if state.moment is Moment.GATE]
        texts = [difference.text for difference in causes(before.state, after.state)]
        texts += [
            f"the audit now reports {finding.rule} on {', '.join(finding.nodes)}"
            for finding in new_findings(before, after)
        ]
        changes, claims = compare_states(before, after, kind)
        if not before.compares:
            claims = [_not_compared("`raft_compare_state` is false", minor=False)]
        elif before.data == after.data == DataState():
            claims = [_not_compared("no health checks or objects were reported")]
        return cls(
            (*(DataChange(Effect.CHANGED, text) for text in texts), *changes),
            tuple(c for g in gates for c in changes_between(before, g, kind) if c.effect in DAMAGE),
            after.down,
            (len(before.data.objects),) if before.data.listed_by and after.data.listed_by else (),
            tuple(filter(None, (_last_error(drill, node, after.t) for node in after.down))),
            tuple(claims),
        )

    @property
    def claims(self) -> Sequence[Claim]:
        """The parts of the state that are intact, damaged or not compared."""
        return self.outcomes

    @property
    def contribution(self) -> Contribution:
        """The user's objects that were lost, were deleted by a client, or have decreased."""
        losses = (
            DataLoss(LossKind.LOST, in_one_line(self.texts(Effect.LOST)), subject=USER_DATA),
            DataLoss(LossKind.DELETED, in_one_line(self.deleted, 1), subject=USER_DATA),
            DataLoss(LossKind.DECREASED, in_one_line(self.decreased, 1), subject=USER_DATA),
        )
        return Contribution(tuple(loss for loss in losses if loss.evidence))

    def measurements(self, drill: DrillFacts) -> tuple[Measurement, ...]:
        """Return a loss of unknown extent if objects were lost, so that `max_data_loss` is not met."""
        if not (self.texts(Effect.LOST) and drill.drill.budget.keys() & {"data_loss", LOST_WRITES}):
            return ()
        owner = Owner(USER_DATA, USER_DATA)
        return loss_measurements("user-data-survives", None, 0, Evidence(0, "object"), owner)

    @property
    def deleted(self) -> list[str]:
        """The descriptions of the deletions that the evidence attributes to a client."""
        return [*dict.fromkeys(change.text for change in self.changes if change.by_client)]

    @property
    def decreased(self) -> list[str]:
        """The descriptions of the counted decreases that fail no check."""
        return [*dict.fromkeys(change.text for change in self.changes if change.is_tolerated)]

    def texts(self, *effects: Effect) -> list[str]:
        """Return the descriptions of the changes with these effects."""
        return [*dict.fromkeys(change.text for change in self.changes if change.effect in effects)]

    def in_brief(self) -> Self:
        """Return the result with only the first changes of each effect."""
        ranked = sorted(
            self.changes, key=lambda change: not (change.by_client or change.is_tolerated)
        )
        kept = ([c for c in ranked if c.effect is effect][:_IN_BRIEF] for effect in Effect)
        return replace(self, changes=tuple(change for changes in kept for change in changes))

    @property
    def halted(self) -> str:
        """The damage that rules out further drills. A node that is down is restarted before them."""
        damage = self.texts(Effect.LOST) if self.down else self.texts(Effect.LOST, Effect.DEGRADED)
        return next(iter([*(change.text for change in self.stopped_by), *damage]), "")


def _not_compared(reason: str, *, minor: bool = True) -> UnknownClaim:
    return UnknownClaim(WHOLE_STATE, reason, comparison=True, minor=minor)


def _last_error(drill: DrillFacts, node: str, until: float) -> str:
    processes = [p for p in drill.run.processes.get(node, ()) if p.began <= until]
    error = drill.run.logs.last_error(processes[-1], until) if processes else ""
    return error and f"last error of {node}: {error}"


def first_and_last(drill: DrillFacts) -> tuple[StateRecorded, StateRecorded] | None:
    """Return the states before and after a drill, if both were recorded."""
    states = [audit.as_state() for audit in drill.of(RolesAudited)] or drill.of(StateRecorded)
    return (
        (states[0], states[-1]) if len(states) > 1 and states[0].moment is Moment.BEFORE else None
    )


def in_one_line(texts: Sequence[str], most: int = 3) -> str:
    """Join the first descriptions, and count the others."""
    return "; ".join(texts[:most]) + (f"; and {len(texts) - most} more" if texts[most:] else "")
