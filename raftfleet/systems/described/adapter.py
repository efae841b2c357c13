"""The generic adapter that is driven by a YAML system description."""

import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final
lazy from datetime import tzinfo

import msgspec

from raftfleet.domain.values import GroupStatus, Interval, MayLose, Port, Votes
from raftfleet.errors import AuthenticationError
from raftfleet.inventory import mark_of
from raftfleet.inventory.marked import plain
from raftfleet.journal.progress import Progress
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.systems.protocol import (
    UNUSED_KEY,
    Access,
    AccessError,
    Ack,
    ClientSession,
    CounterName,
    Node,
    Rejections,
    SeenStatus,
    System,
    WriteOutcome,
)
from raftfleet.systems.queries import Response, TcpQuery
from raftfleet.systems.reported_settings import ReportedSettings
from raftfleet.systems.setting_errors import setting_error
from raftfleet.systems.unread_config import UNREAD_CONFIG
from raftfleet.util.clock import time_left
from raftfleet.util.redaction import register_secrets
lazy from raftfleet.domain.tuning import Setting

from .after_start import DescribedAfterStart
from .client import NodeClient, UnexpectedResponseError, response_variables
from .client_writes import ClientWrites
from .digests import DescribedDigests
from .discovery import DescribedDiscovery
from .groups import GroupLeaders
from .latest_leader import LatestLeader
from .load import DescribedFastWrites
from .logs import DescribedLogs
from .members import Members
from .membership import DescribedMembership
from .messaging import listeners_of
from .operations import DescribedMaintenance, DescribedSwitchover
from .recommendations import evaluate_rules
from .restart_guard import DescribedRestartGuard
from .sections.writes import ClientSection, MayLoseSection, WritesSection
from .sessions import (
    counted_rejections,
    counted_writes,
    logged_rejections,
    read_sessions,
    rejection_kinds,
)
from .settings import hosts_in, port_number, ports_of, settings_of
from .setup import DescribedSetup
from .status import StatusView
from .timing import DescribedTimings, seconds_of
from .writes import DescribedWrites
lazy from .denials import DeniedError
lazy from .description import Description
lazy from .sections.status import StatusSection

__all__ = ["Described"]

_BEFORE_SETUP: Final = 2.0
"""The timeout of a test read if `setup` creates its target. A node need not respond until then."""


class Described(System):
    """An adapter for a product that is defined in a YAML system description instead of in Python.

    The cluster has one replication group, named after the system, and any others that
    `status.groups` defines. Node ids default to the inventory names.
    """

    logs_when_idle = False
    reads_environment = False
    needs_config_files = False
    asked_by_host = True
    discards = True
    keeps_learners = True
    rejoins_with_data = True
    reports_node_ids = False

    def __init__(self, description: Description) -> None:
        self.name = description.name
        self.groups = (description.status.name or description.name,)
        self.dynamic_groups = description.status.groups is not None
        self.lists_topics = description.topics is not None
        self.description = description
        self.driver = description.driver
        self.queries_ports = any(way.kind != "program" for way in description.ways.values())
        self.messaging = listeners_of(description)
        self.inapplicable = ("listing", "peers", *_unreported(description.status))
        self.processes = description.processes
        self.recovery_helpers = description.progress.helpers
        self.stores_log_ahead = description.progress.stores_log_ahead
        counted = description.clients.writes
        self.counts_writes, self.shared_counters = bool(counted), counted.own if counted else ()
        self.rejection_kinds = rejection_kinds(description.clients)
        self.logs_rejections = any(description.clients.logged.as_dict().values())
        self.uses_watchdog = bool(description.watchdog)
        part = description.status
        self.says_when_stuck = bool(part.no_failover or part.cannot_lead)
        self.answers_alone = bool(part.not_ready)
        self.discards_late = part.discards
        self.why_lacking = description.lacks
        templates = " ".join(description.ports.values())
        self.port_variables = tuple(name for name in description.variables if name in templates)
        self.required_variables = description.settings.required if description.settings else ()
        self.timing_variables = _discovered_timeouts(description)
        self.variable_defaults = description.variables
        self.secret_variables = description.secret_variables
        self.access_hint = description.unreachable
        self.stop_signal = description.stop.signal or self.stop_signal
        self.choosers = tuple(store.systems) if (store := description.votes.store) else ()
        self.watchers_in = description.votes.hosts
        self.begins = description.first_start is not None
        self._members = Members()
        self._latest = LatestLeader()
        self._leaders = GroupLeaders()
        self._lock = threading.Lock()
        self._clients: dict[Access, NodeClient] = {}
        self._views: dict[Access, StatusView] = {}
        self._add_writes(description)
        if description.after_start:
            self.after_start = DescribedAfterStart(
                description, description.after_start, self._client
            )
        if description.restart_guard:
            self.restart_guard = DescribedRestartGuard(description.restart_guard, self._client)
        if description.membership:
            self.membership = DescribedMembership(
                description.membership, self._client, self._members.name_of
            )
        if description.switchover:
            self.switchover = DescribedSwitchover(
                description.switchover, self._client, self._members.name_of
            )
        self.maintenance = tuple(
            DescribedMaintenance(command, self._client)
            for command in description.maintenance.values()
        )
        if description.digest:
            self.digests = DescribedDigests(description.digest, self._client)
        if description.logs:
            self.logs = DescribedLogs(description, description.logs)
        if description.failover or "stop" in description.section:
            self.timing = DescribedTimings(description)
        if description.setup:
            self.setup = DescribedSetup(description.setup, self._client)
        if description.programs:
            self.discovery = DescribedDiscovery(description.programs, description.discovery)

    def _add_writes(self, description: Description) -> None:
        if isinstance(description.writes, ClientSection):
            self.writes = ClientWrites(description, description.writes, self._leader_for)
            self.forwards_reads = description.writes.forwarded
        elif description.writes:
            self.writes = DescribedWrites(description.writes, self._client, self._leader_for)
            self.swaps = self.writes if description.writes.create else None
            self.fast_writes = DescribedFastWrites(description, description.writes, self._client)
            self.forwards_reads = description.writes.read.forwarded
            self.reads_any_replica = description.writes.read.any_replica

    def node_id(self, name: str, variables: Mapping[str, object]) -> str:
        """Return the node's id: the inventory variable `raft_node_id` if set, or else ``name``."""
        return super().node_id(name, variables) or name

    def member_name(self, node: Node) -> str:
        """Return the name that the node has reported for `called`, or else `raft_node_id`."""
        called = self._members.name_of(node.identity.id)
        return super().member_name(node) if called == node.identity.id else called

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the node's ports, including those of sidecars such as a Redis Sentinel."""
        return ports_of(self.description, node)

    def client_ports(self, node: Node) -> Sequence[int]:
        """Return the ports that `clients.ports` names, or the default ones, and `other_ports`."""
        part, scope = self.description.clients, Scope((settings_of(self.description, node),))
        named = [port.number for port in self.ports(node) if port.name in part.ports]
        others = part.other_ports and scope.evaluate(part.other_ports, of_file=True)
        setting = f"{node.name}: clients.other_ports"
        numbers = [port_number(number, setting, None) for number in others or () if number]
        return [*dict.fromkeys([*(named or super().client_ports(node)), *numbers])]

    def counted_writes(self, at: Access, *, timeout: float) -> Mapping[CounterName, int]:
        """Return the result of `clients.writes`."""
        return counted_writes(self.description.clients, self._client(at), timeout)

    def sessions(self, at: Access, *, timeout: float) -> Sequence[ClientSession] | None:
        """Return the result of `clients.sessions`, or None if the description has no such key."""
        return read_sessions(self.description.clients, self._client(at), timeout)

    def counted_rejections(self, at: Access, *, timeout: float) -> Sequence[Rejections]:
        """Return the values of `clients.counters`."""
        return counted_rejections(self.description.clients, self._client(at), timeout)

    def logged_rejections(self, lines: Iterable[str]) -> Iterable[Rejections]:
        """Return an entry for each line that matches a pattern of `clients.logged`."""
        return logged_rejections(self.description.clients, lines)

    def leadership_advice(self, node: Node) -> str:
        """Return `clients.move_back` for a node, or "" if the description has no such key."""
        scope = Scope((settings_of(self.description, node),))
        return str(scope.template(self.description.clients.move_back) or "")

    def check(self, nodes: Sequence[Node]) -> None:
        """Validate every node's inventory variables against the YAML system description.

        Raises `UsageError` for an unknown variable, or for an invalid port, duration or quorum
        size.
        """
        self._members.all_ids = tuple(sorted(node.identity.id for node in nodes))
        for node in nodes:
            register_secrets(settings_of(self.description, node))
            self._members.add(node, ports_of(self.description, node))
            if isinstance(self.writes, ClientWrites):
                self.writes.check(node)
            self.may_lose(node)
            self.may_forget(node)
            self.tunable_settings(node, "")
            self.votes(node)
            self.start_timeout(node)
            if self.after_start:
                self.after_start.is_needed(node)
            if self.timing:
                self.timing.elections(node)
                self.timing.exits(node)

    def start_timeout(self, node: Node) -> float | None:
        """Return `start.within` of the YAML system description in seconds, or None if it is absent."""
        within = self.description.start.within
        return seconds_of(self.description, node, within) if within else None

    def progress(self, at: Access, *, timeout: float) -> Sequence[Progress]:
        """Return the `progress.activities` of the YAML system description that are under way."""
        part = self.description.progress
        if part.ask is None:
            return ()
        result, samples = self._client(at).send(part.ask, timeout=timeout), []
        for name, activity in part.activities.items():
            if result.holds(activity.when) and (done := result.number(activity.done)) is not None:
                total = result.number(activity.total)
                total = total if total and total >= done else None
                samples.append(Progress(at.node.name, str(name), done, total, activity.unit))
        return samples

    def may_lose(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes the product is allowed to lose in a failover.

        The rule comes from `writes.may_lose` in the YAML system description. None means that no
        loss is allowed.
        """
        writes = self.description.writes
        return self._allowed_loss(node, writes.may_lose if writes else None)

    def may_forget(self, node: Node) -> MayLose | None:
        """Return which acknowledged writes the product is allowed to lose in a power failure.

        The rule comes from `writes.may_forget` in the YAML system description. None means that no
        loss is allowed.
        """
        writes = self.description.writes
        return self._allowed_loss(node, writes.may_forget if writes else None)

    def _allowed_loss(self, node: Node, part: MayLoseSection | None) -> MayLose | None:
        if part is None:
            return None
        scope = Scope((settings_of(self.description, node),))

        def value(expression: str | None) -> object:
            try:
                return expression and scope.evaluate(expression, of_file=True)
            except TemplatingError as error:
                if not error.undefined:
                    raise
                return None

        if not (why := value(part.why)):
            return None
        within = part.seconds
        is_limited = within is not None and scope.evaluate(within.template) is not None
        return MayLose(
            str(why),
            seconds_of(self.description, node, within) if within and is_limited else None,
            remedy=str(value(part.remedy) or ""),
            stale_remedy=str(value(part.stale_remedy) or ""),
            restarts_as_leader=bool(value(part.restarts_as_leader)),
        )

    def votes(self, node: Node) -> Votes:
        """Return the quorum rules for elections and writes, from the YAML system description."""
        part = self.description.votes
        return Votes(
            chosen_by=part.chosen_by,
            replicas=self._number(node, "votes.replicas", part.replicas),
            max_lag=self._number(node, "votes.max_lag", part.max_lag),
            hosts=hosts_in(part.hosts, settings_of(self.description, node)),
            stopped_leave=part.stopped_leave,
            embedded=self._number(node, "votes.embedded", part.embedded) or 0,
            failsafe=self._flag(node, "votes.failsafe", part.failsafe),
            arbitrators=self._number(node, "votes.arbitrators", part.arbitrators),
        )

    def watchdog_device(self, config: Mapping[str, object]) -> str:
        """Return the path of the Linux watchdog device that a node opens as leader, or "" if none.

        ``config`` is the parsed configuration file of the product, such as Patroni's YAML file.
        """
        scope = Scope(({"config": config},))
        return str(scope.evaluate(self.description.watchdog, of_file=True) or "")

    def data_folder(self, node: Node) -> str:
        """Return the node's data directory, or "" if the YAML system description has no `data` key."""
        return self._data_folders(node)[0]

    def other_data_folders(self, node: Node) -> Sequence[str]:
        """Return the directories after the first, if `data` evaluates to a list."""
        return [directory for directory in self._data_folders(node)[1:] if directory]

    def _data_folders(self, node: Node) -> list[str]:
        template = self.description.data
        value = Scope((settings_of(self.description, node),)).template(template) or ""
        directories = [str(path or "") for path in (value if isinstance(value, list) else [value])]
        for directory in directories:
            if directory and not directory.startswith("/"):
                text = f"{node.name}: in the YAML system description, `data` must be an absolute path, not {directory!r}"
                raise setting_error(text, mark_of(template))
        return [directory.rstrip("/") or directory for directory in directories]

    def _number(self, node: Node, key: str, expression: str) -> int | None:
        if not expression:
            return None
        value = Scope((settings_of(self.description, node),)).evaluate(expression, of_file=True)
        if isinstance(value, bool) or not isinstance(value, int) or value < 0:
            text = f"{node.name}: {key} must be a non-negative integer, not {value!r}"
            raise setting_error(text, mark_of(expression))
        return value

    def _flag(self, node: Node, key: str, expression: str) -> bool | None:
        if not expression:
            return None
        value = Scope((settings_of(self.description, node),)).evaluate(expression, of_file=True)
        if not isinstance(value, bool):
            text = f"{node.name}: {key} must be true or false, not {value!r}"
            raise setting_error(text, mark_of(expression))
        return value

    def may_begin(self, at: Access, *, timeout: float) -> int | None:
        """Return a stopped node's replication position, or None if it is unknown.

        When all nodes are stopped, the node with the highest position is started first. The
        position is read with the `first_start` query of the YAML system description.
        """
        part = self.description.first_start
        if part is None:
            return None
        return self._client(at).send(part.ask, timeout=timeout).number(part.position)

    def begin_command(self, node: Node, service: str) -> str:
        """Return the shell command that starts the first node of a fully stopped cluster.

        It comes from `first_start` in the YAML system description, and is "" if that is absent.
        """
        part = self.description.first_start
        if part is None:
            return ""
        scope = Scope(({"service": service}, settings_of(self.description, node)))
        return str(scope.template(part.command))

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Raise `AuthenticationError` if the node denies the requests that a drill will send.

        The status queries are always tried. If ``writes`` is true, a read and a no-op write are
        also tried.
        """
        until, client, status = (
            time.monotonic() + timeout,
            self._client(at),
            self.description.status,
        )
        asks = [(ask, timeout) for ask in (status.ask, *status.also.values())]
        setup = self.description.setup
        if writes and isinstance(part := self.description.writes, WritesSection):
            asks.append((part.read.ask, _BEFORE_SETUP if setup else timeout))
            asks += [(part.harmless, timeout)] if part.harmless else []
        if writes and setup:
            asks.append((setup.missing.ask, timeout))
        failures, denials = [], dict[str, AuthenticationError]()
        for ask, limit in asks:
            if ask.way.name in denials:  # each failed login can count towards a limit
                continue
            try:
                left = max(0.001, min(limit, until - time.monotonic()))
                client.check_allowed(ask, {"key": UNUSED_KEY}, timeout=left)
            except AuthenticationError as error:
                denials[ask.way.name] = error
            except AccessError as error:  # a denial of a later query is more informative
                failures.append(error)
        if denials:
            hints = dict.fromkeys(error.hint for error in denials.values() if error.hint)
            raise AuthenticationError(
                next(iter(denials.values())).as_reason(), hint="\n".join(hints) or None
            )
        if failures:
            raise failures[0]

    def status_denials(self, at: Access) -> Sequence[DeniedError | None]:
        """Return the denial, or None, in each response to the latest status queries of a node."""
        return self._view(at).denials

    def peer_refusals(self, at: Access, *, timeout: float) -> Sequence[DeniedError]:
        """Return the denials that the node's peers get too, after `status` was called.

        A policy can exempt the loopback interface. Status queries that use it are therefore repeated
        at the node's own address.
        """
        client, status, view = self._client(at), self.description.status, self._view(at)
        denials = dict[str, "DeniedError | None"]()
        asks = (status.ask, *status.also.values())
        for ask, query, denial in zip(asks, view.queries, view.denials, strict=False):
            if ask.way.name in denials or not any(d.peers for d in ask.way.denied.values()):
                continue
            denials[ask.way.name] = denial
            if not denial and isinstance(query, TcpQuery) and not query.hosts and at.over_loopback:
                direct = replace(query, hosts=(at.node.identity.address,))
                try:
                    denials[ask.way.name] = client.denial(ask, at.ask(direct, timeout=timeout))
                except AccessError as error:
                    denials[ask.way.name] = client.denial_in(ask, str(error))
        return [denial for denial in denials.values() if denial and denial.peer_fix]

    def version(self, at: Access, *, timeout: float) -> str:
        """Return the node's product version, or "" if the YAML description has no `version` query."""
        part = self.description.version
        return self._client(at).send(part.ask, timeout=timeout).text(part.value) if part else ""

    def cluster_id(self, at: Access, *, timeout: float) -> str:
        """Return the ID of the node's cluster, or "" if the description has no `cluster_id` query."""
        part = self.description.cluster_id
        return self._client(at).send(part.ask, timeout=timeout).text(part.value) if part else ""

    def member_list(self, at: Access, *, timeout: float) -> Sequence[tuple[str, str]]:
        """Return the members from the `member_list` query, or else from the latest status."""
        view, part = self._view(at), self.description.member_list
        if part is None:
            return view.members()
        variables = {"node_id": at.node.identity.id}
        value = self._client(at).send(part.ask, variables, timeout=timeout).value(part.value)
        return view.identify(plain(value) or [])

    def topics(self, at: Access, *, timeout: float) -> Mapping[str, int]:
        """Return the result of the description's `topics` query."""
        if (part := self.description.topics) is None:
            return {}
        value = self._client(at).send(part.ask, timeout=timeout).value(part.value)
        try:
            return msgspec.convert(plain(value), dict[str, int])
        except msgspec.ValidationError as error:
            raise AccessError(f"`topics` must map names to numbers: {error}") from None

    def led_topics(self, at: Access, *, timeout: float) -> Sequence[str]:
        """Return the result of the description's `led_topics` query."""
        if (part := self.description.led_topics) is None:
            return ()
        called = {"called": self._members.name_of(at.node.identity.id)}
        value = self._client(at).send(part.ask, called, timeout=timeout).value(part.value)
        try:
            return msgspec.convert(plain(value), list[str])
        except msgspec.ValidationError as error:
            raise AccessError(f"`led_topics` must be a list of names: {error}") from None

    def data_size(self, at: Access, *, timeout: float) -> int | None:
        """Return the size of the node's data in bytes, or None if there is no query for it.

        The size is defined by `digest.reached.size` in the YAML system description.
        """
        part = self.description.digest
        if part is None or not part.reached.size:
            return None
        return self._client(at).send(part.reached.ask, timeout=timeout).number(part.reached.size)

    def tunable_settings(self, node: Node, version: str) -> Sequence[Setting]:
        """Return the product settings that raftfleet gives tuning advice on, such as a timeout.

        Each entry has the node's current value and, if a change is advisable, a proposed value. The
        rules come from `recommendations` in the YAML system description.
        """
        description = self.description
        # If a node failed to report a setting, its default is only a guess.
        unknown = {*(description.settings.variables if description.settings else ())}
        if UNREAD_CONFIG in node.variables:
            unknown |= description.discovery.variables.keys()
        unknown -= node.variables.keys()
        variables = settings_of(description, node)
        known = {name: value for name, value in variables.items() if name not in unknown}
        size = len(self._members.all_ids)
        return tuple(evaluate_rules(description.recommendations, known, version, size))

    def own_settings(self, at: Access, *, timeout: float) -> Mapping[str, object]:
        """Query a running node for its configuration, and return it as inventory variables.

        The queries are defined under `settings` in the YAML system description. If an optional
        query (`settings.also`) fails, the variables that depend on it are omitted. So is a variable
        whose expression fails. Each query has its own ``timeout``, so that one unresponsive
        service, such as a Sentinel, does not use up the time of the other queries.
        """
        part = self.description.settings
        if part is None:
            return {}
        client = self._client(at)
        first, also = at.ask(client.query(part.ask), timeout=timeout), {}
        for name, ask in part.also.items():
            with suppress(AccessError):
                also[name] = response_variables(ask, at.ask(client.query(ask), timeout=timeout))
        result, settings = client.evaluator(part.ask, first, also), ReportedSettings()
        for name, expression in part.variables.items():
            try:
                if (value := result.value(expression)) is not None:
                    settings[name] = value
            except UnexpectedResponseError as error:
                settings.unreadable[name] = error
        if settings.unreadable and not settings:
            raise next(iter(settings.unreadable.values()))
        return settings

    def chosen_on(self, at: Access, *, timeout: float) -> Mapping[str, Sequence[str]]:
        """Ask a node for the addresses of the external service that elects its leader.

        For example, a Patroni node yields ``{"etcd": addresses}``. The query is defined under
        `votes.store` in the YAML system description.
        """
        part = self.description.votes.store
        if part is None:
            return {}
        result = self._client(at).send(part.ask, timeout=timeout)
        values = {name: result.value(expression) for name, expression in part.systems.items()}
        return {name: tuple(map(str, hosts)) for name, hosts in values.items() if hosts}

    def clean_up(self, at: Access, *, timeout: float) -> WriteOutcome:
        """Remove the objects that were created to hold test writes, such as a database table.

        Does nothing if the YAML system description has neither `writes.clean_up` nor `writes.client`.
        """
        if isinstance(self.writes, DescribedWrites | ClientWrites):
            return self.writes.clean_up(at, timeout=timeout)
        return Ack()

    def log_translation(self, at: Access, *, timeout: float) -> str:
        """Return the result of the description's `logs.translated` query, or "" if it has none."""
        part = self.description.logs.translated if self.description.logs else None
        if part is None:
            return ""
        setting = self._client(at).send(part.ask, timeout=timeout).value(part.value)
        if setting is None:
            raise AccessError("the node did not report the language of its log")
        return str(setting)

    def logs_in(self, zone: tzinfo) -> DescribedLogs | None:
        """Return a log parser, or None if the YAML system description has no `logs` section.

        ``zone`` is the host's time zone. It is used only for logs with timestamps in local time.
        """
        part = self.description.logs
        return DescribedLogs(self.description, part, zone) if part else None

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Query the node once, and return the role, leader and log position that it reports."""
        until, view = time.monotonic() + timeout, self._view(at)
        first, *extra_queries = view.queries
        try:
            responses = [at.ask(first, timeout=timeout)]
        except AccessError as error:
            view.responses = [Response("", 0, until - timeout, time.monotonic(), str(error))]
            raise
        for query in extra_queries:
            try:
                responses.append(at.ask(query, timeout=time_left(until)))
            except AccessError as error:
                responses.append(Response("", 0, responses[0].asked, time.monotonic(), str(error)))
        return view.parse_responses(responses)

    def latest_status(self, at: Access, *, timeout: float) -> SeenStatus | None:
        """Wait for the node's next status report, and return it.

        The reports come from a helper process that repeats the status queries on the node's host.
        """
        view = self._view(at)
        responses = at.latest(view.queries, timeout=timeout)
        asked, answered = (
            min(response.asked for response in responses),
            max(response.answered for response in responses),
        )
        first, last = responses[0].host_time, responses[-1].host_time
        host_time = Interval(first.lo, last.hi) if first and last else None
        return SeenStatus(view.parse_responses(responses), asked, answered, host_time)

    @property
    def latest_leader(self) -> str:
        """The id of the most recently observed leader, or "" if there has been none."""
        return self._latest.leader

    def _client(self, at: Access) -> NodeClient:
        with self._lock:
            if at not in self._clients:
                self._clients[at] = NodeClient(self.description, at)
                self._members.add(at.node, ports_of(self.description, at.node))
            return self._clients[at]

    def _view(self, at: Access) -> StatusView:
        client = self._client(at)
        with self._lock:
            if at not in self._views:
                self._views[at] = StatusView(
                    self.description, client, self._members, self._latest, self._leaders
                )
            return self._views[at]

    def _leader_for(self, named: str) -> str:
        return self._members.find(named) if named else self._latest.leader


def _discovered_timeouts(description: Description) -> tuple[str, ...]:
    """Return the variables under `discovery` from which the expected failover time is computed."""
    span = description.failover.span if description.failover else None
    templates = " ".join(seconds.template for seconds in span or ())
    return tuple(name for name in description.discovery.variables if name in templates)


def _unreported(status: StatusSection) -> Iterator[str]:
    """Yield the kinds of status data, such as "terms", that the product's nodes do not report.

    Drills skip the checks that need this data.
    """
    if status.takes_writes:
        yield "leaders"
    if not status.term:
        yield "terms"
    if not status.log_end:
        yield "log ends"
    if not status.voters:
        yield "voters"
