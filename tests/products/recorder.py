"""Records the requests of an audit to hosts and nodes, with their raw responses."""

import hashlib
import lzma
import re
import threading
import time
from base64 import b64decode, b64encode
from dataclasses import asdict, replace
from importlib import import_module
from types import SimpleNamespace
from typing import Any
lazy from pathlib import Path

import msgspec

from raftfleet.audit.node_facts import NodeFacts
from raftfleet.cluster.hosts.host_shell import Reply
from raftfleet.cluster.related.topology import Topology
from raftfleet.domain.cluster.unlisted_members import UnlistedMembers
from raftfleet.domain.values import NodeIdentity
from raftfleet.errors import RaftfleetError, TaskError, UnreachableError
from raftfleet.systems.protocol import AccessError, Answer, UnsentError
from raftfleet.systems.queries import Response

ERRORS = {
    kind.__name__: kind
    for kind in (UnsentError, AccessError, UnreachableError, TaskError, RaftfleetError)
}
CLIENT_PROBES = "client_probes"
_COMMENT = re.compile(r"^\s*(#|-- |%+ ).*", re.MULTILINE)
_DELAYED_REPLICA_WITHOUT_WAL = """\
WHEN pg_is_in_recovery()
AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')
AND coalesce(
(SELECT coalesce(wait_event, '') ~ '^Recovery(RetrieveRetry|Wal)' FROM pg_stat_activity WHERE backend_type = 'startup'),
pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn()
) THEN 0
"""
_EQUIVALENTS = {
    _DELAYED_REPLICA_WITHOUT_WAL: "",
    "restart_lsn IS NULL OR coalesce(to_json(s) ->> 'wal_status', '') = 'lost' AS lost,": "",
    "FROM pg_replication_slots AS s": "FROM pg_replication_slots",
    "'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION,NO_BACKSLASH_ESCAPES'": "CONCAT(@@sql_mode, ',NO_BACKSLASH_ESCAPES')",
    "\\set VERBOSITY verbose": "",
    "-wXAt": "-XAt",
    "${sql_host:-$socket_directory}": "$socket_directory",
    "|redis6-sentinel": "",
    "|redis6-server": "",
    "|etcd3": "",
    "redis6?": "redis",
    '/^ls: / && !/No such file/ {print "failed"}': "",
    '[ -e "$file" ] || continue\n  cluster=': '[ -r "$file" ] || continue cluster=',
    '[ -r "$file" ] || exit\n  data=': "data=",
    "case $unit in *'*'* | *@.service) continue ;; esac\n  variables=": "data=",
    ") || exit\n  data=$(printf '%s\\n' \"$variables\" |": " 2>/dev/null |",
    ", with their digests, as JSON.": " as JSON. The digests of passwords stay on the host.",
    "entries.append((scheme,": 'name = name.partition(":")[0] if scheme == "digest" else name entries.append((scheme,',
    '{$1 = ""; print}': "{print $2}",
    '"${RAFTFLEET_PYTHON:-python3}"': "python3",
}
"""Parts of requests, and the texts with the same effect on the recorded servers, which the digests use."""
reading = threading.local()
"""`reading.fact` is the fact that the thread is reading."""


class Exchange(msgspec.Struct, omit_defaults=True):
    """The digest of a request, with its response or the class and message of its error."""

    fact: str
    request: str
    response: Any = None
    error: tuple[str, str] | None = None


class RecordedNode(msgspec.Struct):
    identity: NodeIdentity
    home: str
    variables: dict[str, Any]
    access_variables: dict[str, Any]
    supervisor: dict[str, Any] | None
    exchanges: list[Exchange] = []


class RecordedCluster(msgspec.Struct):
    """The input of one audit. ``facts`` are those that a replay is expected to derive from it."""

    name: str
    system: str
    now: int
    topology: Topology
    objectives: dict[str, float]
    nodes: list[RecordedNode]
    facts: dict[str, Any] = {}
    has_client_probes: bool = False
    has_stop_facts: bool = False
    has_account_facts: bool = False
    has_access_facts: bool = False
    has_data_files: bool = False
    unlisted: UnlistedMembers | None = None


def load(path: Path) -> list[RecordedCluster]:
    return msgspec.json.decode(lzma.decompress(path.read_bytes()), type=list[RecordedCluster])


def save(path: Path, clusters: list[RecordedCluster]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(lzma.compress(msgspec.json.encode(clusters, enc_hook=_builtin)))


def _builtin(value: object) -> object:
    return next(kind(value) for kind in (dict, list, str) if kind is str or isinstance(value, kind))


def without_documentation(output: str) -> str:
    """Shorten the comments in the files of a script's output. Packaged files contain whole manuals."""

    def shorten(match: re.Match[str]) -> str:
        return b64encode(re.sub(rb"(?m)^(#.*\n){2,}", b"#\n", b64decode(match[0]))).decode()

    return re.sub(r"(?m)(?<=^file )\S+", shorten, output)


def _normalized(value: Any) -> Any:
    """Remove comments and layout from the texts of a request, so that editing them outdates nothing."""
    if isinstance(value, dict):
        return {key: _normalized(item) for key, item in sorted(value.items()) if item}
    if isinstance(value, list | tuple):
        return [*map(_normalized, value)]
    if not isinstance(value, str):
        return value
    for text, recorded in _EQUIVALENTS.items():
        value = value.replace(text, recorded)
    return _COMMENT.sub("", value).split()


class Connection:
    """Replaces a node's `Access`, and with `shell` its `HostShell`. Subclasses define `answer`."""

    def __init__(self, node, supervisor, access=None, shell=None):
        self.node, self._access, self._shell = node, access, shell
        self.shell = SimpleNamespace(
            node=node, supervisor=supervisor, ask=self._run_script, transport=None
        )

    @property
    def over_loopback(self):
        return self._call("over loopback", bool, lambda: self._access.over_loopback)

    def answer(self, digest, kind, send):
        raise NotImplementedError

    def _call(self, request, kind, send):
        digest = hashlib.sha256(repr(_normalized(request)).encode()).hexdigest()[:16]
        return self.answer(digest, kind, send)

    def client_hosts(self, real=None):
        """Return a replacement for `ClientHosts`, whose probes are stored with this node's requests."""

        def reach(addresses):
            reading.fact = CLIENT_PROBES
            return self._call((CLIENT_PROBES, addresses), list, lambda: real.reach(addresses))

        return SimpleNamespace(name="the controller", reach=reach)

    def _run_script(self, script, *words, timeout, **variables):
        def send():
            reply = self._shell.ask(script, *words, timeout=timeout, **variables)
            epoch = time.time() - time.monotonic()
            return without_documentation(reply.text), reply.sent + epoch, reply.received + epoch

        ignored = dict.fromkeys(("seconds", "guard", "in_unit", "boot_code"))
        request = (script, words, variables | ignored)
        if script == "audit_start.sh":  # like a script's text, its checks are tested without hosts
            request = (script, msgspec.json.decode(variables["stdin"].splitlines()[-1])["targets"])
        text, sent, received = self._call(request, tuple, send)
        return Reply.of(SimpleNamespace(out=text, began=sent, ended=received))

    def ask(self, question, *, timeout):
        # The login's response is not recorded, and `become` changes nothing for root.
        request = asdict(question) | {"login_until": "", "become": False, "fallback": None}
        return self._call(request, Response, lambda: self._access.ask(question, timeout=timeout))

    def latest(self, questions, *, timeout):
        return self._call(
            [asdict(question) | {"fallback": None} for question in questions],
            Response,
            lambda: self._access.latest(questions, timeout=timeout),
        )

    def request(self, *target, timeout, **options):
        def send():
            answer = self._access.request(*target, timeout=timeout, **options)
            return replace(answer, headers=dict(answer.headers))

        return self._call((target, options), Answer, send)

    def exchange(self, port, message, **options):
        return self._call(
            (port, message), bytes, lambda: self._access.exchange(port, message, **options)
        )


class _Recorder(Connection):
    def __init__(self, cluster, node):
        shell, access = cluster.process(node.name).shell, cluster.access(node.name)
        super().__init__(access.node, shell.supervisor, access, shell)
        supervisor = shell.supervisor and {
            "kind": f"{type(shell.supervisor).__module__}:{type(shell.supervisor).__name__}",
            "variables": dict(shell.supervisor.variables),
            "externally_managed": shell.supervisor.externally_managed,
        }
        self.recorded = RecordedNode(
            node.identity,
            str(node.home),
            dict(node.variables),
            dict(access.node.variables),
            supervisor,
        )

    def answer(self, digest, _kind, send):
        exchange = Exchange(reading.fact, digest)
        self.recorded.exchanges.append(exchange)
        try:
            exchange.response = send()
        except (AccessError, RaftfleetError) as error:
            name = next(name for name, kind in ERRORS.items() if isinstance(error, kind))
            exchange.error = name, getattr(error, "message", str(error))
            raise
        return exchange.response


class TracedFacts(NodeFacts):
    """Notes which fact is being read, and keeps every outcome in the cluster's `outcomes`."""

    def __init__(self, cluster, *others):
        super().__init__(cluster, *others)
        cluster.outcomes.append(self._values)

    def probe(self, addresses):
        reading.fact = CLIENT_PROBES
        return super().probe(addresses)

    def outcome(self, name):
        outer, reading.fact = getattr(reading, "fact", ""), name
        try:
            return super().outcome(name)
        finally:
            reading.fact = outer


def cluster_of(system, nodes, connections: list[Connection], now: int):
    """Return the part of a `Cluster` that an audit uses."""
    by_name = {connection.node.name: connection for connection in connections}
    clock = SimpleNamespace(
        wall=lambda: now, monotonic=time.monotonic, wait=threading.Condition.wait
    )
    return SimpleNamespace(
        system=system,
        nodes=nodes,
        names=(*by_name,),
        clock=clock,
        process=by_name.get,
        access=by_name.get,
        outcomes=[],
    )


def patches() -> list[tuple[object, str, object]]:
    """Return what recording and replay replace in raftfleet. Both time responses in Unix time."""
    return [
        (import_module("raftfleet.audit.collect"), "NodeFacts", TracedFacts),
        (
            import_module("raftfleet.audit.host"),
            "SystemClock",
            lambda: SimpleNamespace(wall=float, monotonic=float),
        ),
    ]


def install(path: Path, product: str) -> None:
    """Make this process record the audits of a product's systems in ``path``."""
    session, recorded, lock = import_module("raftfleet.commands.audit"), [], threading.Lock()
    collect = session.collect

    def collect_and_record(target, rules):
        real, now = target.cluster, round(time.time())
        recorders = [_Recorder(real, node) for node in real.nodes]
        cluster = cluster_of(real.system, real.nodes, recorders, now)
        clients = recorders[0].client_hosts(target.clients)
        facts = collect(msgspec.structs.replace(target, cluster=cluster, clients=clients), rules)
        if facts.system.startswith(product):
            nodes = [recorder.recorded for recorder in recorders]
            with lock:
                recorded.append(
                    RecordedCluster(
                        target.name,
                        facts.system,
                        now,
                        target.topology,
                        dict(target.objectives),
                        nodes,
                        has_client_probes=True,
                        has_stop_facts=True,
                        has_account_facts=True,
                        has_access_facts=True,
                        has_data_files=True,
                        unlisted=facts.unlisted,
                    )
                )
                save(path, sorted(recorded, key=lambda entry: entry.system))
        return facts

    for patch in [*patches(), (session, "collect", collect_and_record)]:
        setattr(*patch)
