"""Computes a drill's metric samples for client endpoints, such as a load balancer's address."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from .values import Sample

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.checks import DrillJudgement

    from .values import Labels

__all__ = ["endpoint_samples"]


def endpoint_samples(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    """Yield metric samples for each address through which clients reached the cluster in a drill.

    The samples give the longest outage, whether the address recovered, and the number of lost
    writes. A value that could not be measured gets no sample.
    """
    for endpoint in drill.endpoints:
        series = (*labels, endpoint.name)
        for connection, bounds in endpoint.longest.items():
            for bound, seconds in (("min", bounds.lo), ("max", bounds.hi)):
                if math.isfinite(seconds):
                    name = f"raftfleet_endpoint_outage_{bound}_seconds"
                    yield Sample(name, (*series, connection), seconds)
        if endpoint.recovered is not None:
            yield Sample("raftfleet_endpoint_recovered", series, endpoint.recovered)
        if endpoint.lost is not None:
            lost = endpoint.lost + endpoint.lost_as_configured
            yield Sample("raftfleet_endpoint_lost_writes", series, lost)
