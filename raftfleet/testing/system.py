"""A toy product for tests, whose nodes are real processes that report a status set by the test.

`FakeSystem` is its adapter. Each node runs `toy_node.py`, which needs only the standard library.
"""

import hashlib
import json
import re
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from pathlib import Path, PurePosixPath
from typing import Any

import msgspec

from raftfleet.domain.log_rules import LogRule, LogVerdict
from raftfleet.domain.values import GroupStatus, NodeIdentity, Port, Role, Timing
from raftfleet.systems.protocol import (
    Access,
    AccessError,
    Ack,
    Artifact,
    ExitTimes,
    Node,
    Problem,
    Refused,
    System,
    WriteOutcome,
)
from raftfleet.transport.protocol import Command

type Answers = Callable[[], Mapping[str, GroupStatus]]
type OnWrite = Callable[[str, str, str, str], WriteOutcome | None]

__all__ = ["FakeSystem", "toy_node", "toy_status"]

PROGRAM = Path(__file__).with_name("toy_node.py")
_LINE = re.compile(r"^(\d{4}-\S+Z) ([A-Z]+) (\S+): (.*)$", re.MULTILINE)


def toy_node(name: str, number: int, home: Path | PurePosixPath, port: int, **more: object) -> Node:
    """Return the `Node` for a fake server process on this machine that listens on ``port``.

    Additional keyword arguments configure the process. For example, ``ignore`` lists the signals
    that it ignores, and ``dies`` makes it exit at startup with that status. The other options are
    ``exit_delay``, ``exit_status``, ``extra_ports``, ``status``, ``address`` and ``python``.
    """
    address = str(more.pop("address", "127.0.0.1"))
    identity = NodeIdentity(name, str(number), address, f"{address}:22")
    variables = {f"toy_{key}": value for key, value in more.items()}
    return Node(
        identity,
        PurePosixPath(home),
        {"raft_node_id": number, "toy_home": str(home), "toy_port": port, **variables},
    )


def toy_status(
    leader: int = 1, term: int = 1, voters: Sequence[int] = (1,), own: int = 1, index: int = 1
) -> GroupStatus:
    """Return a Raft status for a fake test node. ``own`` is the ID of the reporting node."""
    return GroupStatus(
        term=term,
        role=Role.LEADER if own == leader else Role.FOLLOWER,
        leader=str(leader),
        last_log=index,
        last_applied=index,
        voters=(tuple(map(str, voters)),),
        learners=(),
    )


class FakeSystem(System):
    """The adapter for a fake product that is used in tests. Replication is simulated in memory.

    A test can remove an optional component, such as ``writes``, by setting it to None.

    Attributes:
        answers: Maps a node's name to a function that is called instead of requesting its
            status. The function can raise `AccessError`.
        stores: Each node's data. A write updates all nodes immediately.
        leader: The ID of the node that accepts writes. Other nodes refuse and return this ID.
        on_write: A hook that is called with ``(node, kind, key, value)`` before each write. If
            it returns an outcome, the write is skipped and that outcome is reported.
        unreachable: The nodes on which reads fail.
    """

    name = "toy"
    deploy: ToyDeploy

    def __init__(self, groups: tuple[str, ...] = ("main",), bound: float = 2.0) -> None:
        self.groups = groups
        self.answers: dict[str, Answers] = {}
        self.stores: dict[str, dict[str, str]] = {}
        self.leader = "1"
        self.on_write: OnWrite | None = None
        self.unreachable: set[str] = set()
        self.writes = ToyWrites(self)
        self.store = self.listing = ToyKeys(self)
        self.peers = ToyPeers(self)
        self.membership = ToyMembership(self)
        self.logs = ToyLogs()
        self.timing = ToyTimings(bound)
        self.deploy = ToyDeploy(groups)

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the toy node's HTTP status port and the additional ports in `toy_extra_ports`."""
        number = node.variables["toy_port"]
        extra = node.variables.get("toy_extra_ports", ())
        assert isinstance(number, int)  # noqa: S101 - `toy_node` made it
        assert isinstance(extra, list | tuple)  # noqa: S101
        return (
            Port("status", number),
            *(Port(f"extra{index}", port) for index, port in enumerate(extra, 1)),
        )

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the Raft status that the toy node (a fake server for tests) serves over HTTP.

        To override it, a test stores a function in ``self.answers`` under the node's name.
        """
        if at.node.name in self.answers:
            return self.answers[at.node.name]()
        answer = at.request("status", "GET", "/status", timeout=timeout)
        try:
            return msgspec.json.decode(answer.body, type=dict[str, GroupStatus])
        except (msgspec.MsgspecError, RecursionError) as error:
            raise AccessError(f"invalid response to `GET /status`: {error}") from None

    def redact(self, text: bytes) -> bytes:
        """Mask the fake test node's password in a log or configuration file."""
        return text.replace(b"secret-of-the-toy", b"***")

    def store_of(self, at: Access) -> dict[str, str]:
        """Return a fake node's data. Raises `AccessError` if the test has made it unreachable."""
        if at.node.name in self.unreachable:
            raise AccessError("connection refused")
        return self.stores.setdefault(at.node.name, {})


class ToyWrites:
    """Fake writes for tests, which update the in-memory data of all nodes immediately."""

    kinds: tuple[str, ...] = ("register", "create")
    log_keeps: int | None = 1000

    def __init__(self, system: FakeSystem) -> None:
        self._system = system

    def write(self, at: Access, kind: str, key: str, value: str, *, timeout: float) -> WriteOutcome:
        """Write a key to all fake nodes. The write is refused unless it was sent to the leader."""
        del timeout
        system = self._system
        decided = system.on_write(at.node.name, kind, key, value) if system.on_write else None
        if decided is not None:
            return decided
        if at.node.identity.id != system.leader:
            return Refused("this node does not lead", system.leader)
        for store in [system.stores.setdefault(at.node.name, {}), *system.stores.values()]:
            store[key] = value
        return Ack()

    def remove(self, at: Access, kind: str, key: str, *, timeout: float) -> WriteOutcome:
        """Remove a key from all fake nodes. Only the leader accepts the request."""
        del kind, timeout
        if at.node.identity.id != self._system.leader:
            return Refused("this node does not lead", self._system.leader)
        for store in self._system.stores.values():
            store.pop(key, None)
        return Ack()

    def read(self, at: Access, keys: Sequence[str], *, timeout: float) -> Mapping[str, str | None]:
        """Read keys from a node's local data."""
        del timeout
        store = self._system.store_of(at)
        return {key: store.get(key) for key in keys}


class ToyKeys:
    """Lists the keys in a fake test node's in-memory data."""

    def __init__(self, system: FakeSystem) -> None:
        self._system = system

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        """Return the node's keys that start with ``prefix``, sorted."""
        del timeout
        return sorted(key for key in self._system.store_of(at) if key.startswith(prefix))


class ToyPeers:
    """Lists the cluster's members for a fake test node, from the voters that its status reports."""

    def __init__(self, system: FakeSystem) -> None:
        self._system = system

    def ids(self, at: Access, *, timeout: float) -> Sequence[str]:
        """Return the sorted IDs of the cluster's members, which are the voters in the node's status."""
        view = self._system.status(at, timeout=timeout)
        return sorted(
            {
                voter
                for group in view.values()
                for voter_set in group.voters or ()
                for voter in voter_set
            }
        )


class ToyMembership:
    """Fakes membership changes by editing the voters and learners that one toy node reports."""

    def __init__(self, system: FakeSystem) -> None:
        self._system = system

    def add_learner(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Simulate adding ``node``, which the queried node then lists as a learner."""
        return self._show(at, node, timeout, voter=False, learner=True)

    def promote(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Simulate a promotion, after which the queried node lists ``node`` as a voter."""
        return self._show(at, node, timeout, voter=True, learner=False)

    def remove(self, at: Access, node: Node, *, timeout: float) -> WriteOutcome:
        """Simulate removing a member, after which the queried node no longer lists ``node``."""
        return self._show(at, node, timeout, voter=False, learner=False)

    def _show(
        self, at: Access, node: Node, timeout: float, *, voter: bool, learner: bool
    ) -> WriteOutcome:
        node_id = node.identity.id
        changed = {}
        for group, view in self._system.status(at, timeout=timeout).items():
            voters = {member for voter_set in view.voters or () for member in voter_set} - {node_id}
            learners = set(view.learners or ()) - {node_id}
            changed[group] = msgspec.structs.replace(
                view,
                voters=(tuple(sorted(voters | ({node_id} if voter else set()))),),
                learners=tuple(sorted(learners | ({node_id} if learner else set()))),
            )
        body = msgspec.json.encode(changed)
        at.request("status", "POST", "/status", timeout=timeout, body=body)
        return Ack()


class ToyLogs:
    """Locates and parses the log file of a fake test node."""

    markers: Mapping[str, str] = {
        "ready": "toy node is ready",
        "starting": "starts, password=",
        "shutdown_requested": "shutdown requested",
        "terminating": "terminating",
        "forced": "forcing exit",
    }

    def files(self, node: Node) -> Sequence[str]:
        """Return the glob pattern of the log file, relative to the node's home directory."""
        del node
        return ("logs/toy*.log",)

    def rules(self) -> Sequence[LogRule]:
        """Return a single rule, which reports any line that contains "oops" as a problem."""
        return (LogRule("oops", LogVerdict.PROBLEM, message="oops"),)

    def parse(self, text: bytes) -> Sequence[tuple[float, str, str, str]]:
        """Parse a fake test node's log into (time, level, logger name, message) records."""
        return [
            (datetime.fromisoformat(stamp).timestamp(), level, target, message)
            for stamp, level, target, message in _LINE.findall(text.decode("utf-8", "replace"))
        ]


class ToyTimings:
    """Provides the election and shutdown timing of fake test nodes.

    The election timeout is 0.1 to 0.2 s. ``bound`` is the time limit for a graceful exit, in
    seconds.
    """

    def __init__(self, bound: float) -> None:
        self._bound = bound

    def elections(self, node: Node) -> Timing | None:
        """Return the election timing, which is the same for every node."""
        del node
        return Timing("toy", 0.05, 0.1, 0.2)

    def exits(self, node: Node) -> ExitTimes:
        """Return the time limit for a fake test node's graceful exit."""
        del node
        return ExitTimes(bound=self._bound, watchdog=None)


class ToyDeploy:
    """Provides the files and commands that deploy a fake test node."""

    def __init__(self, groups: tuple[str, ...]) -> None:
        self._groups = groups

    def home(self, name: str, variables: Mapping[str, object]) -> PurePosixPath:
        """Return the node's installation directory, from the inventory variable `toy_home`."""
        return PurePosixPath(str(variables.get("toy_home", f"/opt/toy-{name}")))

    def host_check(self, node: Node) -> Command:
        """Return a no-op preflight command, because a fake test node runs on any host."""
        del node
        return Command("true")

    def judge_host(self, node: Node, output: str, *, running: bool = False) -> Sequence[Problem]:
        """Return no preflight problems, because a fake test node runs on any host."""
        del node, output, running
        return ()

    def artifacts(self, node: Node) -> Sequence[Artifact]:
        """Return the Python script to upload as the fake test node's executable."""
        python = node.variables.get("toy_python", "/usr/bin/python3")
        text = f"#!{python}\n".encode() + PROGRAM.read_bytes()
        digest = hashlib.sha256(text).hexdigest()
        target = PurePosixPath("toy_node")
        return (Artifact(text, target, 0o755, len(text), digest, interpreted=True),)

    def files(self, node: Node, nodes: Sequence[Node]) -> Mapping[PurePosixPath, str]:
        """Return the fake node's configuration file, `toy.json`, which includes its Raft status.

        In that status, the node with the lowest ID is the leader. The variable `toy_status`
        replaces the whole status.
        """
        node_id = int(node.identity.id)
        ids = sorted(int(peer.identity.id) for peer in nodes)
        view = toy_status(ids[0], 1, ids, node_id)
        known: dict[str, Any] = {
            name.removeprefix("toy_"): value for name, value in node.variables.items()
        }
        config = {
            "id": node_id,
            "port": known["port"],
            "log": "logs/toy.log",
            "password": "secret-of-the-toy",
            "exit_delay": known.get("exit_delay", 0.05),
            "exit_status": known.get("exit_status", 0),
            "ignore": known.get("ignore", []),
            "dies": known.get("dies"),
            "extra_ports": list(known.get("extra_ports", ())),
            "status": known.get("status")
            or {group: msgspec.to_builtins(view) for group in self._groups},
        }
        return {PurePosixPath("toy.json"): json.dumps(config)}

    def command(self, node: Node) -> Command:
        """Return the command that runs the fake test node in the foreground."""
        return Command("exec ./toy_node", cwd=node.home)

    def as_started(self, node: Node, environment: Mapping[str, str]) -> Node:
        """Return ``node`` unchanged, because no environment variable affects a fake node's settings."""
        del environment
        return node

    def directories(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the node's home directory and data directory."""
        return (node.home, *self.data_paths(node))

    def data_paths(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the node's data directory."""
        return (node.home / "data",)
