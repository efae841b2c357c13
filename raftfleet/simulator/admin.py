"""The simulated broker's admin HTTP API, including its login and its access log.

Most routes under ``/api`` return a JSON object with the keys ``code``, ``data`` and ``error``. As
in the real broker, the content type is text/plain, and a failed request still gets HTTP 200 unless
its input was invalid (HTTP 400).
"""

from __future__ import annotations

import json
import random
import time
from typing import TYPE_CHECKING
from urllib.parse import parse_qs

from .bodies import BodyError, read_body
from .http_server import Response
from .meta_client import GrpcError
from .prometheus_metrics import exposition
from .tokens import Tokens, is_loopback

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from .broker_cache import Cache
    from .http_server import Request
    from .log_file import LogFile
    from .meta_client import MetaClient
    from .prometheus_metrics import GroupMeters
    from .settings import Settings
    from .values import Json

__all__ = ["Admin", "needs_token", "page"]


IDENTITY = {
    "jsonrpc": "2.0",
    "id": 1,
    "result": {"serverInfo": {"name": "raftfleet-simulator", "version": ""}},
}
"""The response of the MCP endpoint, by which clients tell the simulator from the real broker."""
TARGET = "admin_server::server"
HEADERS = {
    "vary": "origin, access-control-request-method, access-control-request-headers",
    "access-control-allow-origin": "*",
    "access-control-expose-headers": "*",
}
SLOW = 1.0
NO_PPROF = "pprof is disabled. Set runtime.pprof_enable = true in config to enable it."


class FailedError(Exception):
    """An admin API request failed.

    The client receives a JSON body with ``"code": 100`` and the error text. The HTTP status is 400
    for invalid input, and otherwise 200.
    """

    def __init__(self, text: str, status: int = 200) -> None:
        super().__init__(text)
        self.status = status


def needs_token(path: str, peer: str) -> bool:
    """Return whether a request needs a login token, given its path and client address."""
    return path.startswith("/api/") and path != "/api/v1/login" and not is_loopback(peer)


class Admin:
    """The request handler for one node's admin HTTP port."""

    def __init__(
        self,
        settings: Settings,
        *,
        cache: Cache,
        meta_client: MetaClient,
        meters: dict[str, GroupMeters],
        node_log: LogFile,
    ) -> None:
        self._settings = settings
        self._cache = cache
        self._meta_client = meta_client
        self._meters = meters
        self._log = node_log
        self._started = int(time.time())
        admin = settings.tree["admin"]
        self._admin = (admin["username"], admin["password"])
        self._tokens = Tokens(admin["jwt_secret"], admin["token_ttl_hours"])
        self._open: dict[tuple[str, str], Callable[[Request], Response]] = {
            ("POST", "/api/v1/login"): self._login,
            ("GET", "/metrics"): self._metrics,
            ("POST", "/mcp"): lambda _: _json(IDENTITY),
            ("GET", "/health/ready"): lambda _: _health("ready", ready=False),
            ("GET", "/health/node"): lambda _: _health("node", ready=True),
            ("GET", "/health/cluster"): lambda _: _health("cluster", ready=True),
            ("GET", "/debug/pprof/flamegraph"): lambda _: _plain("text/plain", NO_PPROF),
        }
        self._api: dict[tuple[str, str], Callable[[Request], Awaitable[Json]]] = {
            ("GET", "/api/info"): self._info,
            ("GET", "/api/cluster/config/get"): self._config,
            ("POST", "/api/cluster/node/leave"): self._leave,
            ("GET", "/api/cluster/tenant/list"): self._list_tenants,
            ("POST", "/api/cluster/tenant/create"): self._create_tenant,
            ("POST", "/api/cluster/tenant/update"): self._update_tenant,
            ("POST", "/api/cluster/tenant/delete"): self._delete_tenant,
        }

    def answer(self, request: Request) -> Response | Awaitable[Response]:
        """Authenticate an admin HTTP request, and return its response or an awaitable response."""
        key = (request.method, request.path)
        if needs_token(request.path, request.peer):
            refusal = self._unauthorized(request)
            if refusal:
                return self._logged(request, refusal, 0.0)
        if key in self._open:
            return self._logged(request, self._open[key](request), 0.0)
        if key in self._api:
            return self._answer_api(request, self._api[key])
        known = {path for _, path in (*self._open, *self._api)}
        return self._logged(request, Response(405 if request.path in known else 404, HEADERS), 0.0)

    async def _answer_api(
        self, request: Request, handler: Callable[[Request], Awaitable[Json]]
    ) -> Response:
        begin = time.monotonic()
        try:
            response = _json({"code": 0, "data": await handler(request), "error": None})
        except BodyError as error:
            response = _json(_failure(f"JSON parsing failed: {error}"), 400)
        except FailedError as error:
            response = _json(_failure(str(error)), error.status)
        except GrpcError as error:
            response = _json(_failure(str(error)))
        return self._logged(request, response, time.monotonic() - begin)

    def _logged(self, request: Request, response: Response, seconds: float) -> Response:
        agent = request.headers.get("user-agent", "unknown")
        what = f"{request.method} {request.path} {response.status} - {request.peer}"
        text = f'{what} - "{agent}" "{request.headers.get("referer", "-")}" {seconds * 1000:.0f}ms'
        if response.status >= 500:
            self._log.warn(TARGET, f"SERVER_ERROR: {text}")
        elif response.status >= 400:
            self._log.warn(TARGET, f"CLIENT_ERROR: {text}")
        elif seconds > SLOW:
            self._log.info(TARGET, f"SLOW REQUEST: {text}")
        return response

    # -- unauthenticated routes ------------------------------------------------------------

    def _unauthorized(self, request: Request) -> Response | None:
        header = request.headers.get("authorization")
        if header is None:
            return _unauthorized_response("Missing Authorization header")
        scheme, _, token = header.partition(" ")
        if scheme != "Bearer" or not self._tokens.valid(token):
            return _unauthorized_response("Invalid or expired token")
        return None

    def _login(self, request: Request) -> Response:
        try:
            body = read_body(request, "username", "password")
        except BodyError as error:
            return _json(_failure(f"JSON parsing failed: {error}"), 400)
        if (body["username"], body["password"]) != self._admin:
            return _unauthorized_response("Invalid username or password")
        token = {"token": self._tokens.issue(body["username"]), "expires_in": self._tokens.seconds}
        answer = {"code": 0, "data": token, "message": "success"}
        return _plain("application/json", _text(answer))

    def _metrics(self, _: Request) -> Response:
        page = exposition(self._meters, connections=0)
        return _plain("text/plain; charset=utf-8", page)

    # -- the cluster -----------------------------------------------------------------------

    async def _info(self, _: Request) -> Json:
        meta = await self._meta_client.call("ClusterStatus")
        nodes = _shuffled(self._cache.nodes.values())
        return {
            "version": self._settings.version,
            "cluster_name": self._settings.tree["cluster_name"],
            "start_time": self._started,
            "broker_node_list": nodes,
            "meta": {name: _with_untracked_fields(meta[name]) for name in _shuffled(meta)},
            # With an empty cache, the node lists only its own address.
            "nodes": [node["node_ip"] for node in _shuffled(nodes)]
            or [self._settings.tree["broker_ip"]],
        }

    async def _config(self, request: Request) -> Json:
        wanted = _query(request).get("broker_id", str(self._settings.node))
        if wanted == str(self._settings.node):
            return self._settings.tree
        body = '{"code":401,"data":null,"message":"Missing Authorization header"}'
        text = f"Server returned error: code=401, message={body}"
        raise FailedError(f"Failed to fetch config from broker {wanted}: {text}")

    async def _leave(self, request: Request) -> Json:
        body = read_body(request, "node_id", node_id=int)
        node, force = body["node_id"], body.get("force", False)
        if node in self._cache.nodes and not force:
            raise FailedError(
                f"Node {node} is still registered (alive). Stop its process first, or pass "
                "force=true. Removing a live node would orphan it."
            )
        await self._meta_client.call("LeaveCluster", {"node_id": node})
        return (
            f"Node {node} removed from the cluster. "
            "Wipe its data directory before rejoining as a new node."
        )

    # -- tenants ---------------------------------------------------------------------------

    async def _list_tenants(self, request: Request) -> Json:
        return page(self._cache.tenants.values(), _query(request))

    async def _create_tenant(self, request: Request) -> Json:
        body = _tenant(request)
        if not 1 <= len(body["tenant_name"]) <= 128:  # characters, not bytes
            text = "Parameter validation failed: Tenant name length must be between 1-128"
            raise FailedError(text, 400)
        await self._meta_client.call("CreateTenant", body)
        return "success"

    async def _update_tenant(self, request: Request) -> Json:
        await self._meta_client.call("UpdateTenant", _tenant(request))
        return "success"

    async def _delete_tenant(self, request: Request) -> Json:
        await self._meta_client.call("DeleteTenant", _tenant(request))
        return "success"


def _tenant(request: Request) -> Json:
    body = read_body(request, "tenant_name", tenant_name=str, desc=str, config=dict)
    limits = body.get("config") or {}
    if not all(isinstance(value, int) for value in limits.values()):
        raise BodyError("Failed to deserialize the JSON body into the target type: config")
    return body


# -- envelopes -----------------------------------------------------------------------------


def _text(value: Json) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def _plain(content_type: str, text: str, status: int = 200) -> Response:
    return Response(status, {"content-type": content_type, **HEADERS}, text.encode())


def _json(value: Json, status: int = 200) -> Response:
    return _plain("text/plain; charset=utf-8", _text(value), status)


def _failure(error: str) -> Json:
    return {"code": 100, "data": "", "error": error}


def _unauthorized_response(message: str) -> Response:
    text = _text({"code": 401, "data": None, "message": message})
    return _plain("application/json", text, 401)


def _health(check: str, *, ready: bool) -> Response:
    message = "health check placeholder" if ready else "one or more configured ports are not ready"
    status = "ok" if ready else "not_ready"
    data = {"status": status, "check_type": check, "message": message}
    return _json({"code": 0, "data": data, "error": None}, 200 if ready else 503)


def _with_untracked_fields(status: Json) -> Json:
    """Return a Raft group's status with constant `last_quorum_acked` and `heartbeat` fields added.

    The real broker's admin API has these fields, but the simulator does not track them.
    """
    result = {}
    for key, value in status.items():
        result[key] = value
        if key == "millis_since_quorum_ack":
            result["last_quorum_acked"] = 0
        if key == "membership_config":
            result["heartbeat"] = {}
    return result


def _query(request: Request) -> dict[str, str]:
    parsed = parse_qs(request.query, keep_blank_values=True)
    return {name: values[-1] for name, values in parsed.items()}


def _shuffled(items: Json) -> list[Json]:
    """Return the items in random order, to imitate the real broker's iteration over a hash map."""
    shuffled = list(items)
    random.shuffle(shuffled)
    return shuffled


DEFAULT_LIMIT = 10


def page(tenants: Iterable[Json], query: Mapping[str, str]) -> Json:
    """Return one page of the sorted tenant list, as selected by the URL parameters in ``query``."""
    wanted = query.get("tenant_name", "")
    kept = [t for t in tenants if wanted in t["tenant_name"]]
    field = query.get("sort_field", "tenant_name")
    if not kept or field not in kept[0] or field == "config":
        field = "tenant_name"
    kept.sort(key=lambda t: (t[field], t["tenant_name"]), reverse=query.get("sort_by") == "desc")
    limit = _number(query.get("limit")) or DEFAULT_LIMIT
    first = (max(1, _number(query.get("page"))) - 1) * limit
    return {"data": kept[first : first + limit], "total_count": len(kept)}


def _number(text: str | None) -> int:
    return int(text) if text and text.isdigit() else 0
