"""The dashboard with one cluster's failover phases, client measurements and live state."""

from collections.abc import Iterator

lazy from grafana_foundation_sdk.cog.builder import Builder
lazy from grafana_foundation_sdk.models.dashboard import Panel

from tests.grafana.panels import lines, numbers, parts, states
from tests.grafana.queries import CLUSTER, DRILL, FAILOVER, RAFT, extreme, last, peak

PHASES = ("exit", "detection", "election", "agreement", "write")
_DOWN = f'{CLUSTER},standing=~"stopping|down"'
_TERM = f"raftfleet_raft_term{{{RAFT}}}"
ANNOTATIONS = {
    "Drills": (f"{peak('raftfleet_drill_active', 'drill', DRILL)} == 1", "a drill ran", "blue"),
    "Faults": (f"{peak('raftfleet_faults_active', 'kind', CLUSTER)} > 0", "{{kind}}", "red"),
    "Nodes down": (
        f"{peak('raftfleet_node_standing', 'node, standing', _DOWN)} == 1",
        "{{node}} is {{standing}}",
        "orange",
    ),
    "Elections": (
        f"max by (group) (delta({_TERM}[$__rate_interval])) > 0",
        "{{group}}: a new term",
        "purple",
    ),
}
"""The query, text and colour of each annotation."""


def failovers() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Failovers"."""
    by = "group, cause"
    least = extreme("min", "raftfleet_failover_predicted_min_seconds", by, FAILOVER)
    most = peak("raftfleet_failover_predicted_max_seconds", by, FAILOVER)
    yield lines(
        "Failover by group",
        "The latest failover of every drill, and the range expected from the cluster's configuration.",
        {
            "{{cause}} {{group}} {{drill}}": peak(
                "raftfleet_failover_last_seconds", f"{by}, drill", FAILOVER
            ),
            "{{cause}} {{group}} expected max": most,
            "{{cause}} {{group}} expected min": least,
        },
        dashed=".*expected.*",
        size=(12, 9),
    )
    phases = last("raftfleet_failover_phase_last_seconds", f"{by}, drill, phase", FAILOVER)
    yield parts(
        "Phases of the latest failovers",
        "exit: signal to process exit. detection: until a higher term. election: until a new leader. agreement: until a majority reports it. write: until the first acknowledged write.",
        f'label_join({phases}, "failover", " ", "drill", "group", "cause")',
        "failover",
        ("phase", PHASES),
    )
    yield lines(
        "Exit latency by node",
        "Each node's slowest shutdown in the latest runs of the selected drills.",
        {"{{node}}": peak("raftfleet_exit_latency_node_seconds", "node", DRILL)},
        size=(24, 8),
    )


def detection() -> Iterator[Builder[Panel]]:
    """Yield the panel for the user's alerts."""
    by = "drill"
    yield lines(
        "Time to detection",
        "The time from a drill's fault until each alert of raft_alerts fired (lower bound), and the alert's deadline. An alert that never fired is at or above its deadline.",
        {
            "{{drill}} {{alert}}": peak(
                "raftfleet_time_to_detection_min_seconds", f"{by}, alert", DRILL
            ),
            "{{drill}} {{alert}} deadline": peak(
                "raftfleet_alert_deadline_seconds", f"{by}, alert", DRILL
            ),
        },
        dashed=".* deadline",
        size=(24, 8),
    )


def redundancy() -> Iterator[Builder[Panel]]:
    """Yield the panel for the drills in which nodes have to return by themselves."""
    by = "drill"
    yield lines(
        "Time to full redundancy",
        "The time from a crash or reboot until every node was back by itself and had caught up (lower bound), and the limit. If a node did not return, it is the time that the drill waited.",
        {
            "{{drill}}": peak("raftfleet_time_to_redundancy_min_seconds", by, DRILL),
            "{{drill}} limit": peak("raftfleet_time_to_redundancy_budget_seconds", by, DRILL),
        },
        dashed=".* limit",
        size=(24, 8),
    )


def endpoints() -> Iterator[Builder[Panel]]:
    """Yield the panels for the application, the standard client and the endpoints."""
    by = "drill"
    yield lines(
        "Outage of the application",
        "The longest time in which the product accepted no write of your application (lower bound). It is absent if no application wrote steadily before the fault.",
        {"{{drill}}": peak("raftfleet_application_outage_min_seconds", by, DRILL)},
        size=(24, 8),
    )
    yield lines(
        "Outage through client endpoints",
        "The longest time without an acknowledged write through each endpoint (lower bound), on pooled and on new connections. The endpoint `client` is the product's standard client.",
        {
            "{{drill}} {{endpoint}} {{connection}}": peak(
                "raftfleet_endpoint_outage_min_seconds", f"{by}, endpoint, connection", DRILL
            )
        },
        size=(24, 8),
    )


def messages() -> Iterator[Builder[Panel]]:
    """Yield the panels for producers and consumers."""
    by, series = "drill, workload", "{{drill}} {{workload}}"
    yield lines(
        "Stalls of producers and consumers",
        "The longest time in which a producer had no message acknowledged, or a subscription received none (lower bound). Clients of a faulty node are left out.",
        {
            f"{series} {{{{side}}}}": peak(
                "raftfleet_messaging_stall_min_seconds", f"{by}, side", DRILL
            )
        },
        size=(12, 8),
    )
    yield lines(
        "Lost, duplicated and reordered messages",
        "The messages of each drill's latest run that were not delivered exactly once and in order. Redeliveries and late messages do not fail a drill.",
        {
            f"{series} {{{{anomaly}}}}": peak(
                "raftfleet_messaging_anomalies", f"{by}, anomaly", DRILL
            )
        },
        unit="short",
        size=(12, 8),
    )


def latency() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Writes"."""
    by, series = "drill, endpoint", "{{drill}} {{endpoint}}"
    during, medians = (
        peak("raftfleet_latency_seconds", f"{by}, phase, statistic", f"{DRILL},{shown}")
        for shown in ('phase="during"', 'phase!="during",statistic="p50"')
    )
    yield lines(
        "Write latency",
        "Latency during a fault, and the median before and after it, for direct writes and each client endpoint. A p99 needs 100 writes. The dashed line is the drill's limit for the p99.",
        {
            f"{series} during {{{{statistic}}}}": during,
            f"{series} {{{{phase}}}} p50": medians,
            "{{drill}} limit": peak("raftfleet_latency_budget_seconds", "drill", DRILL),
        },
        size=(24, 10),
        dashed=".* limit",
    )
    yield lines(
        "Time until latency is back to baseline",
        "Counted from the start of the fault. There is no value if latency did not return within the drill.",
        {series: peak("raftfleet_latency_recovery_seconds", by, DRILL)},
    )
    yield lines(
        "Write throughput",
        "Acknowledged writes per second before, during and after a fault.",
        {
            f"{series} {{{{phase}}}}": extreme(
                "min", "raftfleet_throughput_writes_per_second", f"{by}, phase", DRILL
            )
        },
        unit="wps",
    )


def live() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Live"."""
    by = "group, node"
    yield states(
        "Roles",
        "Every role that a node reported in a Raft group within each interval.",
        {"{{group}} {{node}} {{role}}": f"{peak('raftfleet_raft_role', f'{by}, role', RAFT)} == 1"},
        {1: ("in this role", "blue")},
    )
    yield states(
        "Nodes",
        "Every process state of a node within each interval.",
        {
            "{{node}} {{standing}}": f"{peak('raftfleet_node_standing', 'node, standing', CLUSTER)} == 1"
        },
        {1: ("in this state", "blue")},
    )
    yield lines(
        "Terms",
        "The term that each node reports. An increase indicates an election.",
        {"{{group}} {{node}}": peak("raftfleet_raft_term", by, RAFT)},
        unit="short",
    )
    ahead = last("raftfleet_raft_last_log_index", "group", RAFT)
    applied = last("raftfleet_raft_last_applied_index", by, RAFT)
    yield lines(
        "Index lag",
        "The number of entries by which a node's applied index is behind the longest log in its Raft group. Zoom in to see a short lag.",
        {"{{group}} {{node}}": f"{ahead} - on (group) group_right () {applied}"},
        unit="short",
    )
    leads = extreme("min", "raftfleet_raft_has_leader", "group", RAFT)
    yield states(
        "Leaders",
        "Whether a majority of the live voters reports the same leader. An interval is red if any scrape in it found no leader.",
        {"{{group}}": leads},
        {0: ("none", "red"), 1: ("leader", "green")},
        (8, 6),
    )
    has_leader = f"min by (group) (raftfleet_raft_has_leader{{{RAFT}}})"
    yield numbers(
        "Time without a leader",
        "The total time in the displayed range in which a Raft group had no leader, accurate to the scrape interval.",
        {"{{group}}": f"5 * sum_over_time(({has_leader} == bool 0)[$__range:5s])"},
        {0: "green", 1: "red"},
        unit="s",
        size=(4, 6),
        missing="not monitored",
    )
    yield lines(
        "Members",
        "The minimum and maximum number of voters and learners that the nodes report.",
        {
            f"{{{{group}}}} {{{{kind}}}} {word}": extreme(
                word, "raftfleet_raft_members", "group, kind", RAFT
            )
            for word in ("min", "max")
        },
        unit="short",
        size=(12, 6),
    )
    yield lines(
        "Observer coverage",
        "The lowest fraction of status polls per second to which each node responded.",
        {"{{node}}": extreme("min", "raftfleet_observer_coverage_ratio", "node", CLUSTER)},
        unit="percentunit",
        size=(12, 6),
    )
    faults = peak("raftfleet_faults_active", "kind", CLUSTER)
    yield lines(
        "Active drills and faults",
        "Drills are 1 while they run. Faults show the number of injected faults that have not been undone.",
        {
            "drill {{drill}}": peak("raftfleet_drill_active", "drill", DRILL),
            "faults {{kind}}": faults,
        },
        unit="short",
        size=(12, 6),
    )
