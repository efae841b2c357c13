"""Implements the adapter interface (`raftfleet.systems.protocol`) for RobustMQ's meta service."""

import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath

from raftfleet.systems.described.config_formats import dotted_keys
from raftfleet.systems.log_rules import load_log_rules
from raftfleet.systems.protocol import (
    Access,
    AccessError,
    Artifact,
    CounterName,
    ExitTimes,
    Node,
    Problem,
    Recording,
    System,
    WriteOutcome,
)
from raftfleet.transport.protocol import Command
lazy from raftfleet.domain.log_rules import LogRule
lazy from raftfleet.domain.tuning import Setting
lazy from raftfleet.domain.values import GroupStatus, Port, Timing

from . import logs
from .accounts import read_accounts
from .admin import Admin
from .binary import PROGRAM, SIMULATOR, artifacts_of, release_version
from .check_cluster import check_cluster
from .check_host import host_command, problems_of
from .config_files import SERVER, files_of
from .discovery import PRESET, Discovery
from .messaging import LISTENERS
from .program_version import SIMULATOR_NAME, program_name, program_version
from .recommendations import tunable_settings
from .settings import settings_of
from .state import read_log, read_objects, user_tenants
from .status import Leadership, accepted_messages, read_health, read_status
from .store import delete_register, read_registers, set_register, stored_tenants
from .timing import ERAS, UNKNOWN, VOTE_ORDER, era_name, era_of_version, exit_times_of, timing_of
from .variables import DEFAULTS, PREFIX, check_certificates, home_of, read_variables
lazy from .recording import find

__all__ = ["RobustMQ"]

_DEFECTS = "RAFTFLEET_SIMULATOR_DEFECTS"


class RobustMQ(System):
    """The RobustMQ adapter. Each node is a member of several Raft groups, three by default.

    Membership changes are not supported, because a removed node might never rejoin. RobustMQ admits
    a new node only while all Raft groups have the same leader, and raftfleet cannot arrange that
    without restarting enough voters to lose the quorum.
    """

    name = "robustmq"
    variable_defaults = DEFAULTS
    secret_variables = (
        "robustmq_config.admin.password",
        "robustmq_config.admin.jwt_secret",
        "robustmq_config.llm_client.token",
        "robustmq_config.mqtt_runtime.auth.default_password",
    )
    groups = ("metadata_0", "offset_0", "data_0")
    vote_order = VOTE_ORDER
    stop_signal = "INT"
    snapshots_lose_data = True  # `empty-snapshot` in defects.yml, which no release has fixed
    logs_when_idle = False
    messaging = LISTENERS
    writes_cover = "the meta service"
    why_lacking = frozendict({"timing": UNKNOWN})
    audit_requests = (
        "gRPC port: ClusterStatus",
        "admin port: GET /api/info and GET /metrics, if ClusterStatus fails",
        "admin port: POST /mcp with the request `initialize`, for the version",
        "admin port: POST /api/v1/login with robustmq_config.admin, if the API requires a token",
    )

    def __init__(self) -> None:
        self.admins = admins = _Admins()
        self.writes = _Writes(admins)
        self.leadership = Leadership()
        self.store = _Store()
        self.listing = _Listing(admins)
        self.peers = _Peers(admins)
        self.logs = _Logs()
        self.timing = _Timings()
        self.deploy = _Deploy()
        self.discovery = Discovery()
        self.audit_readers = {
            "accounts": read_accounts,
            "config": self._read_config,
            "health": read_health,
            "log": read_log,
            "objects": self._read_objects,
            "simulated": self._read_simulated,
            "tenant_count": self._read_tenant_count,
        }
        self._storage_nodes = 0

    def _read_config(self, at: Access, timeout: float) -> object:
        """Read the running settings with `GET /api/cluster/config/get` on the admin port."""
        return dotted_keys(self.admins.of(at).config(timeout=timeout))

    def _read_objects(self, at: Access, timeout: float) -> object:
        """List the node's tenants and topics with the calls `ListTenant` and `ListTopic` on the gRPC port."""
        return read_objects(at, timeout, self._read_simulated)

    def _read_simulated(self, at: Access, timeout: float) -> bool:
        """Read the server's name with the request `initialize` to `POST /mcp` on the admin port."""
        return self.is_simulated(at, timeout=timeout)

    def _read_tenant_count(self, at: Access, timeout: float) -> int:
        """Count the user's tenants in the node's local data with the call `ListTenant` on the gRPC port."""
        return len(user_tenants(at, timeout))

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the ports that the node listens on, which depend on its RobustMQ roles."""
        return [port for _, port in settings_of(node).ports()]

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the node's term, role, leader and log indexes for each of its Raft groups."""
        return read_status(at, self.admins.of(at), timeout=timeout)

    def counted_writes(self, at: Access, *, timeout: float) -> Mapping[CounterName, int]:
        """Return the number of MQTT messages that the node has accepted for each topic."""
        return accepted_messages(at, timeout)

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the version that is compiled into the node's binary."""
        return program_version(at, timeout=timeout)

    def is_simulated(self, at: Access, *, timeout: float) -> bool:
        """Return whether the node runs raftfleet's RobustMQ simulator instead of the real broker.

        A node that does not respond counts as simulated if its inventory variable `robustmq_binary`
        is ``simulator``.
        """
        with suppress(AccessError):
            if name := program_name(at, timeout=timeout):
                return name == SIMULATOR_NAME
        return at.node.variables.get(f"{PREFIX}binary") == SIMULATOR

    def own_settings(self, at: Access, *, timeout: float) -> Mapping[str, object]:
        """Infer the node's election timeouts from its version, and return them as a variable.

        The variable is `robustmq_era`, which names a preset of timeouts. The result is empty if no
        preset is known for the version.
        """
        era = era_of_version(program_version(at, timeout=timeout))
        return {f"{PREFIX}era": era} if era else {}

    def tunable_settings(self, node: Node, version: str) -> Sequence[Setting]:
        """Return the RobustMQ settings that have tuning advice, such as a topic's replicas."""
        return tunable_settings(node, version, self._storage_nodes)

    def check(self, nodes: Sequence[Node]) -> None:
        """Raise `UsageError` for settings that cannot work, before any host is changed."""
        for node in nodes:
            home_of(node.name, node.variables)
            check_certificates(node)
            timing_of(node)
        check_cluster(nodes)
        self._storage_nodes = sum(settings_of(node).has_role("engine") for node in nodes)
        # The simulator accepts no messages.
        self.counts_writes = any(n.variables.get(f"{PREFIX}binary") != SIMULATOR for n in nodes)

    def redact(self, text: bytes) -> bytes:
        """Mask the secrets in a RobustMQ log or configuration file, such as passwords and API tokens."""
        return super().redact(logs.redact(text))

    def recording(self, folder: Path) -> Recording | None:
        """Load a RobustMQ drill that another tool recorded in ``folder``, for `raftfleet import`.

        Returns None if the directory has no file `events.jsonl`.
        """
        return find(folder)


class _Admins:
    """Keeps one admin API client per node, so that each client logs in only once."""

    def __init__(self) -> None:
        self._admins: dict[Access, Admin] = {}
        self._lock = threading.Lock()

    def of(self, at: Access) -> Admin:
        with self._lock:
            if at not in self._admins:
                user, password = settings_of(at.node).credentials
                self._admins[at] = Admin(at, user, password)
            return self._admins[at]


class _Writes:
    """Sends test writes to RobustMQ's meta service.

    A write of the kind ``register`` overwrites a key, and only the leader accepts it. A write of
    the kind ``create`` creates a RobustMQ tenant, and any node accepts it and forwards it to the
    leader.
    """

    kinds: tuple[str, ...] = ("register", "create")
    log_keeps: int | None = 1000

    def __init__(self, admins: _Admins) -> None:
        self._admins = admins

    def write(self, at: Access, kind: str, key: str, value: str, *, timeout: float) -> WriteOutcome:
        if kind == "create":
            return self._admins.of(at).create_tenant(key, timeout=timeout)
        return set_register(at, key, value, timeout=timeout)

    def remove(self, at: Access, kind: str, key: str, *, timeout: float) -> WriteOutcome:
        if kind == "create":
            return self._admins.of(at).delete_tenant(key, timeout=timeout)
        return delete_register(at, key, timeout=timeout)

    def read(self, at: Access, keys: Sequence[str], *, timeout: float) -> Mapping[str, str | None]:
        return read_registers(at, keys, timeout=timeout)


class _Store:
    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        return stored_tenants(at, prefix, timeout=timeout)


class _Listing:
    """Lists tenants through a node's admin API, which serves them from a cache."""

    def __init__(self, admins: _Admins) -> None:
        self._admins = admins

    def keys(self, at: Access, prefix: str, *, timeout: float) -> Sequence[str]:
        listed = self._admins.of(at).tenants(containing=prefix, timeout=timeout)
        return [tenant.tenant_name for tenant in listed if tenant.tenant_name.startswith(prefix)]


class _Peers:
    """Reads the list of brokers that a RobustMQ node considers to be in the cluster."""

    def __init__(self, admins: _Admins) -> None:
        self._admins = admins

    def ids(self, at: Access, *, timeout: float) -> Sequence[str]:
        info = self._admins.of(at).info(timeout=timeout)
        return [str(broker.node_id) for broker in info.broker_node_list]


class _Logs:
    markers: Mapping[str, str] = logs.MARKERS

    def files(self, node: Node) -> Sequence[str]:
        """Return a glob for the log files, which are rotated at midnight UTC.

        Panics, and errors before logging has started, go to standard error only.
        """
        path = settings_of(node).log_path
        shown = path.relative_to(node.home) if path.is_relative_to(node.home) else path
        return (f"{shown}/server.*.log",)

    def rules(self) -> Sequence[LogRule]:
        """Return the rules that classify RobustMQ's log lines, from `logs.yml`."""
        return load_log_rules("robustmq")

    def parse(self, text: bytes) -> Sequence[tuple[float, str, str, str]]:
        return logs.parse_log(text)


class _Timings:
    def elections(self, node: Node) -> Timing | None:
        """Return the node's election timing, or None if the inventory does not specify it.

        It comes from the preset that `robustmq_era` names and the values in `robustmq_timing`.
        """
        return timing_of(node)

    def exits(self, node: Node) -> ExitTimes:
        """Return the time limit for a graceful shutdown, and when the broker aborts a slow one.

        The variables `robustmq_exit_bound` and `robustmq_watchdog` override the built-in values.
        """
        return exit_times_of(node)


class _Deploy:
    def home(self, name: str, variables: Mapping[str, object]) -> PurePosixPath:
        """Return the node's installation directory, from the inventory variable `robustmq_home`."""
        return home_of(name, variables)

    def host_check(self, node: Node) -> Command:
        """Return the command that reads the host's ports, directories, disk space and architecture."""
        return host_command(settings_of(node), PROGRAM)

    def judge_host(self, node: Node, output: str, *, running: bool = False) -> Sequence[Problem]:
        """Return the reasons why RobustMQ cannot run on the host, such as an occupied port.

        ``output`` is the output of the preflight shell command that inspected the host.
        """
        settings = settings_of(node)
        named = settings.variables.binary or settings.variables.release
        program = self.artifacts(node)[0] if named else None
        return problems_of(settings, output, program, running=running)

    def artifacts(self, node: Node) -> Sequence[Artifact]:
        """Return the executable to upload to the node: the RobustMQ broker or its simulator."""
        return artifacts_of(read_variables(node.name, node.variables))

    def files(self, node: Node, nodes: Sequence[Node]) -> Mapping[PurePosixPath, str]:
        """Return the contents of the node's server.toml, logger.toml and version.ini, by path."""
        settings = settings_of(node, nodes)
        variables = settings.variables
        version = variables.version or release_version(Path(variables.release).name)
        return files_of(settings, version)

    def command(self, node: Node) -> Command:
        """Return the command that runs the RobustMQ broker in the foreground."""
        variables = read_variables(node.name, node.variables)
        preset = {PRESET: era_name(variables)} if variables.binary == SIMULATOR else {}
        if preset and variables.simulator_defects:
            preset[_DEFECTS] = ",".join(variables.simulator_defects)
        environment = {str(name): str(value) for name, value in variables.environment.items()}
        return Command(f"exec ./{PROGRAM} -c {SERVER}", env=preset | environment, cwd=node.home)

    def as_started(self, node: Node, environment: Mapping[str, str]) -> Node:
        """Return a copy of the node with the election timeouts that it was actually started with.

        This matters only for simulated nodes, whose timeouts are set by a variable in
        ``environment``. The real broker's timeouts are compiled in, so a real node is returned
        unchanged.
        """
        era = environment.get(PRESET)
        if era not in ERAS:
            return node
        return replace(node, variables={**node.variables, f"{PREFIX}era": era})

    def directories(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the directories to create for the node: its installation and data directories."""
        return (node.home, *self.data_paths(node))

    def data_paths(self, node: Node) -> Sequence[PurePosixPath]:
        """Return the Raft data directory and the storage engine's directories."""
        return settings_of(node).data_paths
