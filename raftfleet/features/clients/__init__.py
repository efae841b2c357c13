"""The application's own clients: who uses the cluster, and whether they survive a drill."""

from raftfleet.features import Feature, Topic

FEATURE = Feature(
    checks={"clients-recover": Topic.APPLICATION},
    variables={
        "raft_clients": (
            "`true`",
            "Whether drills and audits look at the writes and connections of your own applications. See docs/guides/application-clients.md.",
        ),
        "raft_accepted_clients": (
            "",
            "The clients that are known not to survive a failover. Each entry has `client` (an address, a network or an inventory name), `reason` and `expires`.",
        ),
    },
    requires=("endpoints",),
)
