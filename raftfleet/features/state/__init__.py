"""Compares the cluster with its state before a drill or procedure, and stops at the first damage."""

from raftfleet.features import Feature, Topic

FEATURE = Feature(
    checks={
        "cluster-restored": Topic.ACTIONS,
        "user-data-survives": Topic.ACTIONS,
        "no-new-findings": Topic.APPLICATION,
    },
    variables={
        "raft_compare_state": (
            "`true`",
            "Whether drills and `observe` read the nodes' health and the user's objects, and compare them with the [state before](../concepts/cluster-state.md) and [between the replicas](../concepts/cluster-state.md#the-comparison-of-replicas).",
        ),
        "raft_state_timeout": (
            "60 s or more, by product",
            "The time that the nodes get to become healthy, and the user's objects to regain their replicas, after each step of a drill. It starts again whenever fewer of them are degraded, or a node [makes progress](../concepts/drills.md#waiting-for-recovery).",
        ),
        "raft_attribute_deletions": (
            "`true`",
            "Whether a drill continues if the evidence shows that [a client deleted](../concepts/cluster-state.md#deletions-by-clients) the missing data. With `false`, such a deletion fails the drill.",
        ),
        "raft_expected_losses": (
            "",
            "The names of the objects, such as tables or topics, that are allowed to lose data or replicas. `*` matches any text. `observe --expect-loss` overrides it.",
        ),
    },
    requires=("clients", "endpoints", "replicas"),
)
