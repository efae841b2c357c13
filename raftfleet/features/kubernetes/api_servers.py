"""Runs a workload against the API servers of a Kubernetes control plane, like `kubectl apply`.

The hosts send the requests as root, so the certificate in `kubernetes_config` never leaves them.
Each host queries its local API server. The hosts also take turns querying `kubernetes_server`, the
shared endpoint (usually a load balancer) that ordinary clients use.
"""

from __future__ import annotations

import json
import threading
from contextlib import contextmanager, suppress
from itertools import count, cycle
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from raftfleet.cluster.api.helper_session import HelperSession
from raftfleet.cluster.api.routes import is_loopback
from raftfleet.errors import RaftfleetError
from raftfleet.journal.events import ChangeApplied
from raftfleet.record import Record
from raftfleet.systems.protocol import AccessError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.cluster.control import Control
    from raftfleet.systems.protocol import Node

__all__ = ["using_api_servers"]

_EVERY: Final = 0.5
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


@contextmanager
def using_api_servers(control: Control) -> Iterator[None]:
    """Keep updating a ConfigMap through each Kubernetes API server during the `with` block.

    The result of every update is recorded. Nothing happens unless `kubernetes_config` is set.
    """
    configs = {
        node.name: str(path)
        for node in control.nodes
        if (path := node.variables.get("kubernetes_config"))
    }
    if not configs:
        yield
        return
    clients = _Clients(control, configs)
    ended = threading.Event()
    threads = [
        threading.Thread(
            target=clients.apply_until, args=(server, ended), name=f"apply: {server.name}"
        )
        for server in _servers([node for node in control.nodes if node.name in configs])
    ]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()
        clients.close()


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


class _Clients:
    """Sends requests to the API servers through one helper process per host."""

    def __init__(self, control: Control, configs: Mapping[str, str]) -> None:
        self._control = control
        self._configs = configs
        self._lock = threading.Lock()
        self._helpers: dict[str, HelperSession] = {}

    def apply_until(self, server: _Server, ended: threading.Event) -> None:
        """Keep updating a test ConfigMap through one API server, and record each result.

        When ``ended`` is set, the updates stop and the ConfigMap is deleted.
        """
        name = f"raftfleet-{server.name.replace(':', '-').lower()}"
        path = f"{_OBJECTS}/{name}"
        for turn, host in zip(count(), cycle(server.hosts)):
            began = self._control.now
            config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}
            body = json.dumps({**config_map, "data": {"turn": str(turn)}})
            with suppress(AccessError, RaftfleetError):  # the host failed, not the API server
                reason = self._ask(server, host, "PATCH", f"{path}?{_OPTIONS}", body)
                applied = ChangeApplied(server=server.name, host=host, sent=began, reason=reason)
                self._control.recorder.record(applied)
            if ended.wait(max(0.0, began + _EVERY - self._control.now)):
                break
        for host in server.hosts:
            with suppress(AccessError, RaftfleetError):
                if not self._ask(server, host, "DELETE", path, ""):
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

    def close(self) -> None:
        """End the helper processes that send the Kubernetes API requests from the hosts."""
        for helper in self._helpers.values():
            helper.close()
