"""Brings the outcome of a whole run, series or validation into the verdict gauges of its drills."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.checks import Verdict
from raftfleet.record import Record

from .definition import Sample
from .due_times import LAST_START
from .values import MetricValues

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["RequestVerdicts"]

_VERDICT: Final = "raftfleet_drill_verdict"
_ACCEPTED: Final = "raftfleet_drill_accepted_until_timestamp_seconds"
_FIRST: Final = "raftfleet_drill_first_timestamp_seconds"


class RequestVerdicts(Record, frozen=True):
    """The drills that did not pass in a request that ended at the Unix time ``ended``.

    With ``only_known``, a drill that has never run on the cluster is left out, because it may not
    apply there.
    """

    cluster: str
    verdicts: Mapping[str, Verdict]
    ended: float
    only_known: bool = False

    def applied_to(self, totals: MetricValues) -> MetricValues:
        """Return a cluster's metrics with these verdicts, which last until a drill's next run.

        A failure that is not accepted stays, and so does the result of a later run.
        """
        totals = MetricValues.merged([totals])
        for drill, verdict in self.verdicts.items():
            labels = (self.cluster, drill)
            started = totals.value(LAST_START, *labels)
            if self.only_known if started is None else started > self.ended:
                continue
            # An acceptance mutes all alerts of its drill.
            was_accepted = totals.values.get(_ACCEPTED, {}).pop(labels, 0.0) > self.ended
            if was_accepted or not totals.value(_VERDICT, *labels, Verdict.FAIL):
                samples = [Sample(_VERDICT, (*labels, str(v)), v is verdict) for v in Verdict]
                if started is None:
                    samples += [Sample(name, labels, self.ended) for name in (LAST_START, _FIRST)]
                totals.add(MetricValues.of(samples))
        return totals
