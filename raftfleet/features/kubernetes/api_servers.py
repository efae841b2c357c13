"""Runs a workload against the API servers of a Kubernetes control plane, like `kubectl apply`.

The hosts send the requests as root, so the certificate in `kubernetes_config` never leaves them.
Each host queries its local API server. Each host also queries `kubernetes_server`, the
shared endpoint (usually a load balancer) that ordinary clients use.
"""

import json
import math
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import count
from typing import Final
from urllib.parse import urlsplit

from raftfleet.cluster.api.helper_session import HelperSession
from raftfleet.errors import RaftfleetError
from raftfleet.journal.events import ChangeApplied
from raftfleet.systems.protocol import AccessError, Node
from raftfleet.util.addresses import is_loopback
from raftfleet.util.background import Background
from raftfleet.util.record import Record
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster.control import Control

from .domain import PERIOD
from .events import ApiClientsStarted

__all__ = ["ApiClients"]

_RECOVERY: Final = 60.0
"""The least seconds for which a drill waits for the control plane after its faults."""
_REQUESTS_PER_LIMIT: Final = 4
_WITHIN: Final = 15.0
"""Seconds after which a change counts as not applied."""
_PORT: Final = 6443
_NAME: Final = "kubernetes"
"""A host name that every API server certificate includes."""
_OBJECTS: Final = "/api/v1/namespaces/default/configmaps"
_OPTIONS: Final = "fieldManager=raftfleet&force=true"
_LONGEST_REASON: Final = 200


class _Server(Record, frozen=True):
    """A Kubernetes API server, or the load balancer in front of all API servers.

    ``host`` is the name that its TLS certificate must have. ``hosts`` are the machines from which
    raftfleet sends requests to it.
    """

    name: str
    at: tuple[str, int]
    host: str
    hosts: tuple[str, ...]

    @property
    def config_map(self) -> str:
        """The name of the ConfigMap that is updated through this server."""
        return f"raftfleet-{self.name.replace(':', '-').lower()}"


def _servers(nodes: Sequence[Node]) -> Iterator[_Server]:
    """Yield each host's local API server, then the shared endpoint `kubernetes_server`.

    The shared endpoint is omitted if it is not set or is a loopback address.
    """
    for node in nodes:
        port = int(str(node.variables.get("kubernetes_port") or _PORT))
        yield _Server(node.name, ("127.0.0.1", port), _NAME, (node.name,))
    address = urlsplit(str(nodes[0].variables.get("kubernetes_server") or ""))
    if address.hostname and not is_loopback(address.hostname):
        at = (address.hostname, address.port or 443)
        yield _Server(address.netloc, at, address.hostname, tuple(node.name for node in nodes))


class ApiClients(Participant):
    """Keeps updating a ConfigMap through each API server, if `kubernetes_config` is set.

    The requests go through one helper process per host. ``limit`` is the drill's `max_outage`.
    """

    def __init__(self, control: Control, limit: float | None = None) -> None:
        nodes = [node for node in control.nodes if node.variables.get("kubernetes_config")]
        self._control = control
        self._configs = {node.name: str(node.variables["kubernetes_config"]) for node in nodes}
        self._servers = list(_servers(nodes)) if nodes else []
        self._period = min(PERIOD, (limit or math.inf) / _REQUESTS_PER_LIMIT)
        self._timeout = max(_RECOVERY, (limit or 0.0) + _WITHIN)
        self._lock = threading.Lock()
        self._helpers: dict[str, HelperSession] = {}
        self._last_success: dict[str, float] = {}

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Send updates and record their results during the `with` block. Then delete the ConfigMaps."""
        del undo
        if names := tuple(server.name for server in self._servers):
            self._control.recorder.record(ApiClientsStarted(servers=names))
        try:
            with Background("Kubernetes API client") as clients:
                # With one client per host, the loss of a host does not interrupt the measurement.
                for server in self._servers:
                    for host in server.hosts:
                        clients.start(self._apply_until, server, host, clients)
                yield ""
        finally:
            for helper in self._helpers.values():
                helper.close()

    @property
    def has_own_timers(self) -> bool:
        """Whether API servers use the cluster."""
        return bool(self._servers)

    def await_recovery(self, without: str = "") -> str:
        """Wait after the last fault until the shared address works again, or any server without one."""
        shared = [server.name for server in self._servers if server.name not in self._configs]
        names = [name for name in shared or self._configs if name in self._last_success]
        if names and not without and self._control.writes.has_quorum():
            since = self._control.now

            def unmet(_state: object) -> str | None:
                works = any(self._last_success[name] >= since for name in names)
                return None if works else f"no update succeeded through {', '.join(names)}"

            self._control.waits.until(unmet, "`kubectl apply` to work again", self._timeout)
        return ""

    def _apply_until(self, server: _Server, host: str, clients: Background) -> None:
        path = f"{_OBJECTS}/{server.config_map}"
        config_map = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": server.config_map},
        }
        for turn in count():
            began = self._control.now
            # An update that changes nothing would not be written to etcd.
            body = json.dumps({**config_map, "data": {"turn": f"{host} {turn}"}})
            with suppress(AccessError, RaftfleetError):  # the host failed, not the API server
                reason = self._ask(server, host, "PATCH", f"{path}?{_OPTIONS}", body)
                applied = ChangeApplied(server=server.name, host=host, sent=began, reason=reason)
                if not reason:
                    self._last_success[server.name] = began
                self._control.recorder.record(applied)
            if not clients.sleep(began + self._period - self._control.now):
                break
        for sender in dict.fromkeys((host, *server.hosts)):
            with suppress(AccessError, RaftfleetError):
                if not self._ask(server, sender, "DELETE", path, ""):
                    break

    def _ask(self, server: _Server, host: str, method: str, path: str, body: str) -> str:
        """Send a request from a host. Return the reason for a failure, or "" on success.

        Raises `AccessError` or `RaftfleetError` if the host does not report a result.
        """
        files = {"kubeconfig": self._configs[host]}
        question = {
            "way": "http",
            "at": server.at,
            "tls": {"name": server.host, "verify": True, "files": files},
            "host": (server.host, server.at[1]),
            "path": path,
            "method": method,
            "body": body,
            "headers": [("Content-Type", "application/apply-patch+yaml")] if body else [],
        }
        answer, _, _ = self._helper(host).ask_raw(question, timeout=_WITHIN)
        if "error" in answer:
            return str(answer["error"])[:_LONGEST_REASON]
        if 200 <= answer["status"] < 300:
            return ""
        message = ""
        with suppress(ValueError, TypeError, KeyError):
            message = f": {json.loads(answer['text'])['message']}"
        return f"HTTP status {answer['status']}{message}"[:_LONGEST_REASON]

    def _helper(self, host: str) -> HelperSession:
        with self._lock:
            known = self._helpers.get(host)
            if known is None or known.over:
                known = self._helpers[host] = HelperSession(self._control.transport(host), "root")
            return known
