"""Client endpoints: writes through load balancers, poolers and drivers, as an application's are."""

from __future__ import annotations

from raftfleet.features import Feature

FEATURE = Feature(
    variables={
        "raft_endpoints": (
            "",
            "Load balancers, poolers and virtual addresses through which every drill also writes and reads, by name. See docs/guides/endpoints.md.",
        ),
    },
)
