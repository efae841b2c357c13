"""Implements the adapter interface (`raftfleet.systems.protocol`) for etcd."""

import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath
lazy from datetime import tzinfo

from raftfleet.domain.values import GroupStatus, Port, Role, Timing
from raftfleet.systems import host_check
from raftfleet.systems.neighbours import Neighbour, check_addresses, check_machines
from raftfleet.systems.program import existing_file, program_artifact
from raftfleet.systems.protocol import (
    JOINS,
    UNUSED_KEY,
    Access,
    Artifact,
    CasMismatch,
    CounterName,
    ExitTimes,
    Node,
    Problem,
    StoreDigest,
    System,
    WriteOutcome,
)
from raftfleet.transport.protocol import Command
from raftfleet.util.clock import time_left
lazy from raftfleet.domain.tuning import Setting

from .audit import AUDIT_READERS, AUDIT_REQUESTS
from .digest import read_digest, read_revision, read_size
from .discovery import Discovery
from .load import EtcdFastWrites
from .locks import Locks
from .logs import Logs, redact
from .membership import Membership
from .operations import MAINTENANCE, MoveLeader
from .recommendations import tunable_settings
from .settings import ENVIRONMENT_FILE, Settings, settings_of, variable_of
from .status import GROUP, Leadership, NodeView, read_cluster_id, read_members, read_version
from .store import delete, delete_many, put, read_keys, stored_keys, swap, write_nothing
from .timing import exit_times_of, timing_of
from .variables import DEFAULTS, PREFIX, home_of, read_variables
from .versions import downgrade_blocker, enable_downgrade, program_version
from .watches import Watches
from .write_counter import RevisionCounter

__all__ = ["Etcd"]

_PROGRAM = PurePosixPath("bin/etcd")


class Etcd(System):
    """The adapter for etcd, which has a single Raft group and identifies nodes by member name."""

    name = "etcd"
    timing_variables = ("etcd_heartbeat_interval", "etcd_election_timeout")
    groups = (GROUP,)
    answers_alone = False
    logs_when_idle = False
    says_when_stuck = True
    reports_alarms = True
    driver = "etcd"
    drops_writes = True
    keeps_learners = True
    learners_serve_clients = False
    variable_defaults = DEFAULTS
    secret_variables = ("etcd_password",)
    inapplicable = ("listing", "peers")
    audit_readers = AUDIT_READERS
    audit_requests = AUDIT_REQUESTS
    counts_writes = True

    def __init__(self) -> None:
        self._views: dict[Access, NodeView] = {}
        self._counters: dict[Access, RevisionCounter] = {}
        self._names: dict[int, str] = {}
        self._by_peer_url: dict[str, str] = {}
        self._listed_nodes = 0
        self._lock = threading.Lock()
        self.writes = _Writes()
        self.reads = _Reads()
        self.swaps = _Swaps()
        self.locks = Locks()
        self.fast_writes = EtcdFastWrites()
        self.watches = Watches()
        self.leadership = Leadership()
        self.store = _Store()
        self.digests = _Digests()
        self.logs = Logs()
        self.membership = Membership()
        self.switchover = MoveLeader()
        self.maintenance = MAINTENANCE
        self.timing = _Timings()
        self.deploy = _Deploy()
        self.discovery = Discovery()

    def node_id(self, name: str, variables: Mapping[str, object]) -> str:
        """Return the etcd member name: the variable `raft_node_id` if set, or else ``name``."""
        return super().node_id(name, variables) or name

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the ``client`` and ``peer`` ports."""
        return settings_of(node).ports

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the member's term, role, leader and log indexes. This works without a quorum."""
        with self._lock:
            view = self._views.get(at)
            if view is None:
                self._by_peer_url[settings_of(at.node).peer_url] = at.node.identity.id
                view = self._views[at] = NodeView(at, self._names, self._by_peer_url)
        return {GROUP: view.read(timeout=timeout)}

    def counted_writes(self, at: Access, *, timeout: float) -> Mapping[CounterName, int]:
        """Return the leader's count of the application's revisions. Other members return nothing."""
        return self._counters.setdefault(at, RevisionCounter(at)).read(timeout)

    def member_list(self, at: Access, *, timeout: float) -> Sequence[tuple[str, str]]:
        """Return the name and the peer URL of each member. A member has no name before it starts."""
        members = [(m.name, "".join(m.peer_urls[:1])) for m in read_members(at, timeout=timeout)]
        return [(name or self._by_peer_url.get(url, url), url) for name, url in members]

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Raise `AuthenticationError` if etcd denies the user access to the member's status.

        If ``writes`` is true, write permission is also tested, with a transaction that changes
        nothing.
        """
        until = time.monotonic() + timeout
        status = self.status(at, timeout=timeout)[GROUP]
        if writes and status.role is not Role.LEARNER:
            write_nothing(at, UNUSED_KEY, timeout=time_left(until))

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the etcd version that the member reports."""
        return read_version(at, timeout=timeout)

    def cluster_id(self, at: Access, *, timeout: float) -> str:
        """Return the ID of the member's cluster."""
        return read_cluster_id(at, timeout=timeout)

    def other_data_folders(self, node: Node) -> Sequence[str]:
        """Return the member's `wal-dir`, if it has one."""
        settings = settings_of(node)
        wal = settings.variables.environment.get(variable_of("wal-dir"))
        wal = wal or settings.options.get("wal-dir")
        return [str(node.home / str(wal))] if wal else ()

    def tunable_settings(self, node: Node, version: str) -> Sequence[Setting]:
        """Return the etcd settings that raftfleet gives tuning advice on, such as `pre-vote`.

        Each entry has the node's current value and, if a change is advisable, a proposed value.
        """
        # The inventory can list fewer members than the cluster has.
        return tunable_settings(node, version, max(self._listed_nodes, len(self._names)))

    def data_size(self, at: Access, *, timeout: float) -> int:
        """Return the size of the member's database in bytes."""
        return read_size(at, timeout=timeout)

    def version_to_deploy(self, node: Node) -> str:
        """Return the version of the etcd binary to deploy, or "" if it cannot be determined."""
        return program_version(read_variables(node.name, node.variables).binary)

    def no_way_back(self, old: str, new: str) -> str:
        """Return why etcd cannot be downgraded from ``new`` to ``old``, or "" if it can."""
        return downgrade_blocker(old, new)

    def allow_way_back(self, at: Access, version: str, *, timeout: float) -> str:
        """Enable a downgrade to ``version``, as `etcdctl downgrade enable` does.

        Returns why the member is not ready for the downgrade yet, or "" once it is.
        """
        return enable_downgrade(at, version, timeout=timeout)

    def check(self, nodes: Sequence[Node]) -> None:
        """Raise `UsageError` for settings that cannot work, before any host is changed."""
        self._listed_nodes = len(nodes)
        check_addresses(nodes)
        check_machines([_neighbour(settings_of(node)) for node in nodes])

    def logs_in(self, zone: tzinfo) -> Logs:
        """Return a parser for etcd's logs on a host in the time zone ``zone``.

        The zone is needed because etcd 3.4 logs local time without an offset.
        """
        return Logs(zone)

    def redact(self, text: bytes) -> bytes:
        """Mask secrets, including the authentication tokens that etcd 3.4 writes to its log."""
        return super().redact(redact(text))


class _Writes:
    """Writes to etcd. Any member accepts a write and forwards it to the leader.

    ``log_keeps`` is the number of entries that etcd retains for slow followers when it compacts its
    log.
    """

    kinds: tuple[str, ...] = ("register", "create")
    log_keeps: int | None = 5000

    def write(self, at: Access, kind: str, key: str, value: str, *, timeout: float) -> WriteOutcome:
        del kind
        return put(at, key, value, timeout=timeout)

    def remove(self, at: Access, kind: str, key: str, *, timeout: float) -> WriteOutcome:
        del kind
        return delete(at, key, timeout=timeout)

    def remove_many(self, at: Access, keys: Sequence[str], *, timeout: float) -> WriteOutcome:
        return delete_many(at, keys, timeout=timeout)

    def read(self, at: Access, keys: Sequence[str], *, timeout: float) -> Mapping[str, str | None]:
        return read_keys(at, keys, timeout=timeout)


class _Reads:
    """Linearizable reads from etcd. They fail if the member cannot reach a leader with a quorum."""

    def latest(
        self, at: Access, keys: Sequence[str], *, timeout: float
    ) -> Mapping[str, str | None]:
        return read_keys(at, keys, timeout=timeout, serializable=False)


class _Swaps:
    replaces = True

    def swap(
        self, at: Access, key: str, expected: str | None, value: str, *, timeout: float
    ) -> WriteOutcome | CasMismatch:
        return swap(at, key, expected, value, timeout=timeout)


class _Store:
    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        return stored_keys(at, prefix, timeout=timeout)


class _Digests:
    def reached(self, at: Access, *, timeout: float) -> int:
        return read_revision(at, timeout=timeout)

    def read(self, at: Access, until: int, *, timeout: float) -> StoreDigest:
        return read_digest(at, until, timeout=timeout)


class _Timings:
    def elections(self, node: Node) -> Timing | None:
        """Return the election timing that `etcd_heartbeat_interval` and `etcd_election_timeout` imply."""
        return timing_of(read_variables(node.name, node.variables))

    def exits(self, node: Node) -> ExitTimes:
        """Return the time limit and expected exit status of the member's graceful shutdown."""
        return exit_times_of(read_variables(node.name, node.variables))


class _Deploy:
    def home(self, name: str, variables: Mapping[str, object]) -> PurePosixPath:
        """Return the node's installation directory, from the inventory variable `etcd_home`."""
        return home_of(name, variables)

    def host_check(self, node: Node) -> Command:
        """Return the command that reads the host's ports, directories, disk space and architecture."""
        return host_check.host_command(_needs(node), _PROGRAM)

    def judge_host(self, node: Node, output: str, *, running: bool = False) -> Sequence[Problem]:
        """Return the reasons why etcd cannot run on the host, such as an occupied port.

        ``output`` is the output of the preflight shell command that inspected the host.
        """
        program = next(iter(self.artifacts(node)), None)
        return host_check.problems_of(_needs(node), output, program, running=running)

    def artifacts(self, node: Node) -> Sequence[Artifact]:
        """Return the etcd binary to upload, or nothing if the variable `etcd_binary` is not set."""
        variables = read_variables(node.name, node.variables)
        if not variables.binary:
            return ()
        path = existing_file(variables.binary, f"{PREFIX}binary", variables.digest)
        wants = f"{PREFIX}binary must be an etcd binary built for the hosts"
        return (program_artifact(path, _PROGRAM, wants),)

    def files(self, node: Node, nodes: Sequence[Node]) -> Mapping[PurePosixPath, str]:
        """Return the path and content of the environment file with the node's etcd options."""
        return {ENVIRONMENT_FILE: settings_of(node).environment_file(nodes)}

    def command(self, node: Node) -> Command:
        """Return the shell command that runs etcd in the foreground.

        A member that starts without data bootstraps a new cluster by default. If raftfleet has
        added the member to a running cluster, the command makes it join that cluster instead.
        """
        variables = read_variables(node.name, node.variables)
        environment = {str(name): str(value) for name, value in variables.environment.items()}
        program = f"./{_PROGRAM}" if variables.binary else "etcd"
        # Without `logger: zap`, etcd 3.4 logs local time without a time zone, and it logs to the
        # journal instead of its output if systemd started it.
        environment = {"TZ": "UTC", variable_of("log-outputs"): "stderr", **environment}
        joins = f"[ ! -e {JOINS} ] || {variable_of('initial-cluster-state')}=existing"
        line = f"set -a; . ./{ENVIRONMENT_FILE}; {joins}; set +a; exec {program}"
        return Command(line, env=environment, cwd=node.home)

    def as_started(self, node: Node, environment: Mapping[str, str]) -> Node:
        """Return a copy of the node with the timing settings that etcd was actually started with.

        The heartbeat interval and election timeout are taken from ``environment``, which holds the
        environment variables that were deployed on the host.
        """
        options = {
            "heartbeat_interval": "heartbeat-interval",
            "election_timeout": "election-timeout",
        }
        timing = {
            f"{PREFIX}{name}": environment[variable_of(option)]
            for name, option in options.items()
            if variable_of(option) in environment
        }
        return replace(node, variables={**node.variables, **timing})

    def directories(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the directories to create for the node: its installation and data directories."""
        return (node.home, *self.data_paths(node))

    def data_paths(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the directory that contains etcd's write-ahead log and database."""
        return (settings_of(node).data_dir,)


def _neighbour(settings: Settings) -> Neighbour:
    """Return the ports and directories that a node uses, to check for conflicts on its machine."""
    home, node = f"{PREFIX}home", settings.node
    directories = [(home, node.home), (f"{PREFIX}data_dir", settings.data_dir)]
    return Neighbour(node, _ports(settings), directories, home)


def _ports(settings: Settings) -> list[tuple[str, Port]]:
    return [(f"{PREFIX}{port.name}_port", port) for port in settings.ports]


def _needs(node: Node) -> host_check.Needs:
    settings = settings_of(node)
    missing = Problem(
        f"{node.name}: etcd is not installed on its host",
        f"run `apt-get install etcd-server` there, or set {PREFIX}binary to an etcd binary on the controller, which raftfleet then uploads",
    )
    return host_check.Needs(
        node.name,
        (node.home, settings.data_dir),
        _ports(settings),
        f"{PREFIX}binary",
        {} if settings.variables.binary else {"etcd": missing},
    )
