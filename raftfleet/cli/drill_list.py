"""`raftfleet drill --list`: describes the built-in drills, and whether they apply to a cluster."""

import re
from collections.abc import Mapping
from dataclasses import asdict
from typing import Final

from raftfleet.commands.applicability import assess
from raftfleet.domain.drill_names import DRILL_ALIASES, drill_id, listed_name
from raftfleet.errors import ExitCode
from raftfleet.judge.report import Terminal
from raftfleet.judge.report.text import wrapped
from raftfleet.project.shipped_drills import SEQUENCES, UPGRADE, drills, playbook_of, risks
from raftfleet.session import RunOptions, Session, Step
from raftfleet.util.redaction import one_line

from .json_option import print_json
lazy from .options import SharedOptions

__all__ = ["list_drills"]

_COLUMNS: Final = 80
_MODULE: Final = re.compile(r"^raft_\w+: ")
_NAME_WIDTH: Final = 22
_SUMMARIES: Final = {
    "Graceful stops and restarts": {
        "stop-node": "stop one node",
        "rejoin-node": "start a stopped node",
        "stop-data-leader": "stop a leader of partitions or queues",
        "fast-restart": "restart the leader before an election begins",
        "rolling-restart": "restart every node in turn",
        "restart-stress": "restart nodes repeatedly, also in recovery",
        "restart-durability": "restart nodes repeatedly, and check replicas",
        "snapshot-rejoin": "keep a node down until it needs a snapshot",
        "quorum-loss": "stop all followers, then restart them",
        "shutdown-cluster": "stop all nodes, and leave the cluster down",
    },
    "Crashes": {
        "crash": "kill the leader, and start it again",
        "crash-restart": "kill a node, and leave it to its supervisor",
        "crash-process": "kill a child process, such as PostgreSQL",
        "crash-data-leader": "kill a leader of partitions or queues",
        "crash-new-leader": "kill the leader, then its successor",
        "crash-in-snapshot": "kill a node while it receives a snapshot",
        "mqtt-recovery": "kill a broker, then test new MQTT clients",
        "storage-replication": "kill each broker under a Kafka client",
    },
    "Pauses, load and clocks": {
        "freeze-leader": "pause the leader with SIGSTOP",
        "pause-main-process": "pause only the main process, such as Patroni",
        "busy-leader": "load the CPUs of the leader's host",
        "clock-jump": "shift the leader's wall clock",
    },
    "Network": {
        "isolate-leader": "partition the leader from its peers",
        "isolate-follower": "partition a follower from its peers",
        "one-way-partition": "drop the leader's traffic to its peers",
        "flapping-link": "cut one of the leader's links repeatedly",
        "slow-link": "delay the traffic from peers to a node",
        "silent-host": "drop all packets of a host, also of clients",
        "host-partition": "partition a host, in all clusters",
        "zone-partition": "partition a zone, in all clusters",
    },
    "Disks and power": {
        "slow-disk": "delay the leader's disk syncs",
        "hanging-disk": "block the leader's disk syncs",
        "disk-errors": "make a node's disk syncs fail",
        "disk-full": "fill a node's data disk",
        "disk-full-leader": "fill the leader's data disk",
        "power-loss": "kill a node, and discard unsynced data",
        "power-loss-all": "kill all nodes, and discard unsynced data",
    },
    "Hosts and zones": {
        "reboot": "reboot one host",
        "rolling-reboot": "reboot every host in turn",
        "cold-start": "shut down all hosts, then boot them apart",
        "host-reset": "hard-reset one host",
        "host-reset-all": "hard-reset all hosts at the same time",
        "host-loss": "lose a host, with its nodes and proxies",
        "zone-loss": "lose a zone, with its nodes and proxies",
        "lose-proxy": "stop each proxy that has a standby",
        "control-plane": "kill a host's kubelet and static pods",
    },
    "Coordinator (DCS)": {
        "lose-store": "partition the leader from the DCS",
        "store-outage": "partition all nodes from the DCS",
        "store-quorum-loss": "stop a majority of the DCS",
    },
    "Planned operations": {
        "switchover": "transfer the leadership",
        "maintenance": "run maintenance, such as compaction",
        "member-change": "remove a voter, and add it back",
        "replace-member": "remove a member, wipe it, and add it back",
        "upgrade": "run a rolling upgrade",
    },
    "Combinations": {
        "mix": "inject random faults, one at a time",
        "full": "run six drills of graceful restarts",
        "build-check": "check a build: restarts, snapshot, failovers",
    },
}
"""A summary of each drill that fits on its line, under the headings of the list."""


def list_drills(shared: SharedOptions) -> int:
    """Print the built-in drills: their descriptions or, if a cluster is named, their applicability."""
    if shared.inventories or shared.cluster:
        _list_applicability(shared.for_session("list", keep=False, read_only=True))
        return ExitCode.PASSED
    print_json({"drills": drills() | SEQUENCES, "aliases": DRILL_ALIASES, "risks": _risks_json()})
    _print_drills(dict.fromkeys([*drills(), *SEQUENCES], ""))
    Terminal().line("Add -i INVENTORY to see which drills apply to a cluster.")
    return ExitCode.PASSED


def _list_applicability(options: RunOptions) -> None:
    """Print the drills that apply to the selected cluster, and why the other drills do not."""
    names = [name for name in drills() if name != UPGRADE]
    with Session(options) as session:
        prepared = session.prepare([Step(playbook_of(name)) for name in names])
        for error in session.control().look_at_reachable().values():
            raise error
        assessed = dict(zip(names, assess(session, prepared), strict=True))
    reasons = {
        name: _MODULE.sub("", result.reason) for name, result in assessed.items() if result.reason
    }
    statuses = {
        name: f"not applicable: {result.reason}"
        if result.reason
        else f"applies, about {result.seconds:.0f} s"
        for name, result in assessed.items()
    }
    statuses[UPGRADE] = "depends on the new version; see `raftfleet drill upgrade --plan`"
    print_json({"drills": statuses, "aliases": DRILL_ALIASES, "risks": _risks_json()})
    times = {
        name: f"{result.seconds:.0f} s" for name, result in assessed.items() if not result.reason
    }
    _print_drills({name: f"{time:>5} " for name, time in (times | {UPGRADE: "?"}).items()})
    _print_reasons(reasons)


def _risks_json() -> dict[str, dict[str, str]]:
    return {name: asdict(risk) for name, risk in risks().items()}


def _print_drills(notes: Mapping[str, str]) -> None:
    """Print a line for each drill in ``notes``: its name, its risk, the note and its summary."""
    terminal, declared = Terminal(), risks()
    for heading, summaries in _SUMMARIES.items():
        if names := [name for name in summaries if drill_id(name) in notes]:
            terminal.line(f"{heading}:", "bold")
        for name in names:
            risk, note = declared[drill_id(name)], notes[drill_id(name)]
            text = f"  {name}".ljust(_NAME_WIDTH) + f"{risk.level:<7}{note}{summaries[name]}"
            terminal.line(text, "yellow" if risk.is_high else "")
    terminal.line()
    terminal.line("The second column is the risk. `raftfleet drill NAME --plan` has the details.")


def _print_reasons(reasons: Mapping[str, str]) -> None:
    terminal = Terminal()
    width = max(min(terminal.width, _COLUMNS) - _NAME_WIDTH, 20)
    if reasons:
        terminal.line()
        terminal.line("Not applicable to this cluster:", "bold")
    for drill, text in reasons.items():
        for number, line in enumerate(wrapped(one_line(text), width, most=20)):
            label = "" if number else f"  {listed_name(drill)} "
            terminal.line(label.ljust(_NAME_WIDTH) + line, "dim")
