"""Implements the adapter interface (`raftfleet.systems.protocol`) for Apache Kafka in KRaft mode."""

import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
lazy from datetime import tzinfo

from msgspec.structs import replace

from raftfleet.domain.values import GroupStatus, MayLose, Port, Timing
from raftfleet.errors import UsageError
from raftfleet.systems.described.recommendations import evaluate_rules, shipped_rules
from raftfleet.systems.messaging import Listener
from raftfleet.systems.protocol import (
    Access,
    AccessError,
    CounterName,
    ExitTimes,
    Node,
    System,
    UnsentError,
)
lazy from raftfleet.domain.tuning import Setting

from .audit import read_address, read_membership, read_node_config, read_topics
from .connection import CLIENT, CONTROLLER, Connection
from .discovery import Discovery
from .logs import Logs, redact
from .partitions import PartitionView
from .quorum import GROUP, QuorumView
from .requests import BROKER, broker_addresses, describe_configs, metadata, quorum_leader
from .state import read_accounts, read_health, read_log, read_objects
from .timing import EXIT_TIMES, timing_of
from .variables import (
    DEFAULTS,
    DEFAULTS_FOR_TOPICS,
    TIMEOUTS,
    Variables,
    read_variables,
    variables_in,
)

__all__ = ["Kafka"]

_FEWEST_REPLICAS = "kafka_fewest_replicas"


class Kafka(System):
    """The adapter for Kafka. The controller quorum and each partition are Raft groups of their own.

    A node is a broker, a controller or both. Its ID is Kafka's `node.id`.
    """

    name = "kafka"
    groups = (GROUP,)
    dynamic_groups = True
    poll_period = 0.1
    answers_alone = False
    logs_when_idle = False
    reads_environment = False
    keeps_learners = True
    discards = True
    discards_late = True
    variable_defaults = DEFAULTS
    secret_variables = ("kafka_password",)
    stop_needs_quorum = True
    counts_writes = True
    port_variables = ("kafka_client_port", "kafka_controller_port")
    timing_variables = tuple(TIMEOUTS.values())
    access_hint = (
        "Kafka closes the connection if the listener requires a SASL login: check `kafka_user`, "
        "`kafka_password`, `kafka_client_sasl` and `kafka_controller_sasl`"
    )
    audit_requests = (
        "each port with SASL: one login with `kafka_user` and `kafka_password` per connection",
        "controller port: Fetch of the metadata log in epoch 0, which is rejected with the leader's ID",
        "controller port of the active controller: DescribeQuorum",
        "client port: Metadata for all topics, without topic creation",
        "client port: DescribeConfigs for the broker and for topics",
        "client port: ListOffsets for partitions of the broker",
    )
    # Only the active controller reports the voters, so the nodes' lists cannot be compared.
    inapplicable = ("listing", "peers", "store", "digests", "voters")
    why_lacking = frozendict(
        {
            "membership": "changes of the controller quorum and reassignments of partitions are not supported",
            "switchover": "Kafka has no command that transfers the leadership of the controller quorum",
            "maintenance": "Kafka takes snapshots and deletes log segments automatically",
        }
    )

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._views: dict[Access, _NodeView] = {}
        self._quorum = QuorumView()
        self._roles = _Roles()
        self.logs = Logs()
        self.timing = self._roles
        self.discovery = Discovery()
        self.audit_readers = {
            "topics": self._topics,
            "cluster_id": self._cluster_id,
            "membership": self._membership,
            "node_config": self._node_config,
            "health": self._health,
            "objects": self._objects,
            "accounts": self._accounts,
            "log": self._log,
            "address": self._address,
        }
        self.messaging = {
            "kafka": Listener(
                port=lambda node: read_variables(node).client_port,
                accepts=lambda node: read_variables(node).is_broker,
                options=_client_options,
                variables={"user": "kafka_user", "password": "kafka_password"},
                default=True,
            )
        }

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the ports of all listeners: ``client``, ``controller`` and any others."""
        variables = read_variables(node)
        return (
            *([Port(CLIENT, variables.client_port)] if variables.is_broker else []),
            *([Port(CONTROLLER, variables.controller_port)] if variables.is_controller else []),
            *(Port(f"listener-{number}", number) for number in variables.other_ports),
        )

    def client_ports(self, node: Node) -> Sequence[int]:
        """Return the ports of all listeners but the controller's."""
        return [port.number for port in self.ports(node) if port.name != CONTROLLER]

    def check(self, nodes: Sequence[Node]) -> None:
        """Raise `UsageError` for an invalid variable, or if the nodes are not a whole cluster."""
        variables = {node.identity.id: read_variables(node) for node in nodes}
        self._roles.controllers = {i: each for i, each in variables.items() if each.is_controller}
        self._roles.brokers = sum(each.is_broker for each in variables.values())
        if not (self._roles.controllers and self._roles.brokers):
            raise UsageError(
                f"none of the Kafka nodes is a {'controller' if self._roles.brokers else 'broker'}",
                hint="put the controllers and the brokers into one inventory group, and check `kafka_roles`",
            )

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the node's status in the controller quorum, and in each partition that it holds."""
        view, node, deadline = self._view(at), at.node.identity.id, time.monotonic() + timeout
        variables = view.variables
        if variables.is_controller:
            voters = [*map(str, variables.voters)] or self._roles.controllers
            quorum = self._quorum.of_controller(node, view.controller.until(deadline), voters)
        else:
            quorum = self._quorum.of_broker(node)
        try:
            held = view.partitions.read(view.client.until(deadline)) if variables.is_broker else {}
        except UnsentError as error:
            if not variables.is_controller:
                raise
            # A combined node starts its controller first, and stops it last.
            why = f"its broker accepts no connections on port {variables.client_port} ({error})"
            return {GROUP: replace(quorum, not_ready=why)}
        view.responds = True
        return {GROUP: quorum, **held}

    def counted_writes(self, at: Access, *, timeout: float) -> Mapping[CounterName, int]:
        """Return the number of committed records in each partition that a broker leads."""
        view = self._view(at)
        if not view.variables.is_broker:
            return {}
        return view.partitions.committed_records(view.client.until(time.monotonic() + timeout))

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Raise `AuthenticationError` if the node denies a status request, or requires a login."""
        view, deadline = self._view(at), time.monotonic() + timeout
        try:
            super().check_allowed(at, writes=writes, timeout=timeout)
        except AccessError:
            if view.variables.is_controller:
                view.controller.check_needs_no_login(deadline)
            if view.variables.is_broker:
                view.client.check_needs_no_login(deadline)
            raise

    def cluster_id(self, at: Access, *, timeout: float) -> str:
        """Return the cluster ID that a broker reports, or "" for a node that is only a controller."""
        view = self._view(at)
        if not view.variables.is_broker:
            return ""
        return metadata(view.client.until(time.monotonic() + timeout)).cluster_id

    def advertised_server(self, at: Access, *, timeout: float) -> tuple[str, int] | None:
        """Return the address that a broker advertises for its client listener, unless it is fenced."""
        view = self._view(at)
        if not view.variables.is_broker:
            return None
        exchange = view.client.until(time.monotonic() + timeout)
        return broker_addresses(exchange).get(at.node.identity.id)

    def own_settings(self, at: Access, *, timeout: float) -> Mapping[str, object]:
        """Return a broker's timeouts and its defaults for topics, including dynamic changes.

        `kafka_fewest_replicas` is the lowest replication factor of the existing topics. In a cluster
        without topics, it is the number of brokers.
        """
        view, node, names = self._view(at), at.node.identity.id, TIMEOUTS | DEFAULTS_FOR_TOPICS
        if not view.variables.is_broker:
            return {}
        exchange = view.client.until(time.monotonic() + timeout)
        configs = describe_configs(exchange, BROKER, [node], names).get(node, {})
        settings = variables_in(configs, names)
        with suppress(AccessError):
            counts = (len(partition.replicas) for partition in metadata(exchange).partitions)
            if fewest := min(counts, default=self._roles.brokers):
                settings[_FEWEST_REPLICAS] = fewest
        return settings

    def tunable_settings(self, node: Node, version: str) -> Sequence[Setting]:
        """Return a broker's defaults for topics, each with a proposed value if a change is advisable."""
        variables, names = read_variables(node), (*DEFAULTS_FOR_TOPICS.values(), _FEWEST_REPLICAS)
        known = {
            name: getattr(variables, name.removeprefix("kafka_"))
            for name in names
            if name in node.variables and variables.is_broker
        }
        rules = shipped_rules(self.name, (*names, "brokers"))
        return tuple(evaluate_rules(rules, {**known, "brokers": self._roles.brokers}, version))

    def start_timeout(self, node: Node) -> float:
        """Return five minutes, because a broker that was killed first has to recover its logs."""
        del node
        return 300.0

    def may_forget(self, node: Node) -> MayLose | None:
        """Return the rule that allows Kafka to lose acknowledged messages in a power failure.

        By default, Kafka relies on replication and does not sync messages to disk.
        """
        del node
        return MayLose(
            "Kafka relies on replication, and by default does not sync messages to disk; with log.flush.interval.messages=1 nothing is lost"
        )

    def data_folder(self, node: Node) -> str:
        """Return the first directory of the node's `log.dirs`."""
        return read_variables(node).data_dir

    def other_data_folders(self, node: Node) -> Sequence[str]:
        """Return the further directories of the node's `log.dirs`, and its `metadata.log.dir`."""
        return read_variables(node).other_data_dirs

    def logs_in(self, zone: tzinfo) -> Logs:
        """Return a parser for the logs of a Kafka node whose host is in the time zone ``zone``."""
        return Logs(zone)

    def redact(self, text: bytes) -> bytes:
        """Mask the passwords in a Kafka configuration file or log."""
        return super().redact(redact(text))

    def _cluster_id(self, at: Access, timeout: float) -> object:
        """Send Metadata (without topic creation) to the node, if it is a broker."""
        return self.cluster_id(at, timeout=timeout)

    def _membership(self, at: Access, timeout: float) -> object:
        """Send DescribeQuorum to the active controller."""
        return read_membership(self._view(at).controller.until(time.monotonic() + timeout))

    def _topics(self, at: Access, timeout: float) -> object:
        """Send Metadata (without topic creation) and DescribeConfigs for all topics to one broker.

        DescribeConfigs also names the topic `no-such-topic.raftfleet`, to detect restrictive ACLs.
        """
        with self._lock:
            views = dict(self._views)
        zones = {a.node.identity.id: str(a.node.variables.get("raft_zone") or "") for a in views}
        brokers = [access for access, view in views.items() if view.variables.is_broker]
        failure = AccessError("no broker responds")
        for access in sorted(brokers, key=lambda other: (other != at, not views[other].responds)):
            try:
                return read_topics(views[access].client.until(time.monotonic() + timeout), zones)
            except UnsentError as error:
                failure = error
        raise failure

    def _node_config(self, at: Access, timeout: float) -> object:
        """Send DescribeConfigs for the node's own settings to its client or controller listener."""
        view = self._view(at)
        listener = view.client if view.variables.is_broker else view.controller
        return read_node_config(listener.until(time.monotonic() + timeout), at.node.identity.id)

    def _health(self, at: Access, timeout: float) -> object:
        """Send DescribeLogDirs and Metadata to a broker, and the status's Fetch to a controller."""
        view, deadline = self._view(at), time.monotonic() + timeout
        if view.variables.is_controller and not quorum_leader(view.controller.until(deadline))[0]:
            return "the controller reports no leader of the quorum"
        if not view.variables.is_broker:
            return ""
        try:
            return read_health(view.client.until(deadline), at.node.identity.id)
        except UnsentError as error:
            return f"the broker accepts no connections ({error})"

    def _objects(self, at: Access, timeout: float) -> object:
        """Send Metadata, ListGroups, and OffsetFetch for the listed consumer groups to each broker.

        For the partitions that the broker leads, send DescribeConfigs, DescribeLogDirs, and
        ListOffsets for the start, the end and the oldest message that retention keeps today.
        DescribeConfigs also names the topic `no-such-topic.raftfleet`.
        """
        exchange = self._view(at).client.until(time.monotonic() + timeout)
        return read_objects(exchange, at.node.identity.id, time.time())

    def _accounts(self, at: Access, timeout: float) -> object:
        """Send ApiVersions, DescribeUserScramCredentials (which returns no secrets) and DescribeAcls to each broker."""
        return read_accounts(self._view(at).client.until(time.monotonic() + timeout))

    def _log(self, at: Access, timeout: float) -> object:
        """Send Metadata (without topic creation) to each broker."""
        return read_log(self._view(at).client.until(time.monotonic() + timeout))

    def _address(self, at: Access, timeout: float) -> object:
        """Send Metadata (without topic creation) to each broker."""
        exchange = self._view(at).client.until(time.monotonic() + timeout)
        return read_address(exchange, at.node.identity.id)

    def _view(self, at: Access) -> _NodeView:
        with self._lock:
            if at not in self._views:
                self._views[at] = _NodeView(at)
            return self._views[at]


class _NodeView:
    """The connections to one Kafka node, and the state that its status polls keep."""

    def __init__(self, at: Access) -> None:
        self.variables = read_variables(at.node)
        self.client = Connection(at, CLIENT, self.variables)
        self.controller = Connection(at, CONTROLLER, self.variables)
        self.partitions = PartitionView(at.node.identity.id)
        self.responds = False


class _Roles:
    """The controllers and the number of brokers of a Kafka cluster, and the timing that they imply."""

    def __init__(self) -> None:
        self.controllers: Mapping[str, Variables] = {}
        self.brokers = 0

    def elections(self, node: Node) -> Timing:
        """Return the expected failover times. They depend on the settings of the controllers."""
        variables = read_variables(node)
        if not variables.is_controller:
            variables = next(iter(self.controllers.values()), variables)
        return timing_of(variables)

    def exits(self, node: Node) -> ExitTimes:
        """Return the time limit and the expected exit status of a controlled shutdown."""
        del node
        return EXIT_TIMES


def _client_options(node: Node, _nodes: Sequence[Node]) -> dict[str, object]:
    """Return the default options for a drill's Kafka producers and consumers.

    They include the SASL credentials and the CA that raftfleet also uses to query the node's
    status.
    """
    variables = read_variables(node)
    # After a broker hangs, a request and then a consumer's session of 45 s have to time out.
    options: dict[str, object] = {"recovery_timeout": "150s"}
    # These are Kafka's own defaults. The brokers' `log.*` settings could delete unread messages.
    week = 7 * 24 * 3600 * 1000
    options["topic"] = {"cleanup.policy": "delete", "retention.ms": week, "retention.bytes": -1}
    if variables.client_sasl:
        options |= {"user": variables.user, "password": variables.password}
        options["sasl.mechanism"] = variables.client_sasl
    if node.variables.get("api_ca") and not node.variables.get("api_ca_file"):
        options["ssl.ca.pem"] = node.variables["api_ca"]
    return options
