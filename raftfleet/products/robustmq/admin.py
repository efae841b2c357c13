"""Client for RobustMQ's admin API.

Every endpoint returns ``{"code", "data", "error"}`` as text/plain, with HTTP 200 even for most
errors. Code 0 means success. In an error response, ``data`` is always an empty string. Lists are
served from the responding node's cache, not from its Raft state machine.
"""

import json
import time
from collections.abc import Callable
from urllib.parse import urlencode

import msgspec

from raftfleet.errors import AuthenticationError
from raftfleet.systems.protocol import (
    Access,
    AccessError,
    Ack,
    Answer,
    Refused,
    Unknown,
    UnsentError,
    WriteOutcome,
)

from .login import Login

__all__ = ["Admin", "AdminError", "Broker", "Info", "Tenant"]

_INFO = "/api/info"
_CONFIG = "/api/cluster/config/get"
_LIST = "/api/cluster/tenant/list"
_TENANT = "/api/cluster/tenant/"
# The server's default page size is 10, and a limit of 0 also means 10.
_PAGE_SIZE = 100_000
_JSON = {"content-type": "application/json"}
_OK, _BAD_REQUEST, _UNAUTHORISED = 200, 400, 401
_SUCCESS = 0


class AdminError(AccessError):
    """An error response from the admin API. ``status`` is the HTTP status."""

    def __init__(self, reason: str, status: int) -> None:
        super().__init__(reason)
        self.reason = reason
        self.status = status


class Broker(msgspec.Struct, frozen=True):
    """An entry in a node's broker list. Addresses have the form ``host:port``."""

    node_id: int
    node_ip: str = ""
    grpc_addr: str = ""
    http_addr: str = ""
    roles: list[str] = []
    start_time: int = 0
    register_time: int = 0


class Info(msgspec.Struct, frozen=True):
    """The response of RobustMQ's `/api/info` endpoint, without its Raft state.

    The Raft state is omitted because the endpoint might return another node's state. ``start_time``
    is a Unix time, and ``nodes`` holds the nodes' addresses. The order of the lists is arbitrary.
    """

    version: str
    cluster_name: str
    start_time: int
    broker_node_list: list[Broker] = []
    nodes: list[str] = []


class Tenant(msgspec.Struct, frozen=True):
    """A RobustMQ tenant as the admin API lists it.

    ``create_time`` is a Unix time. Nodes report different values for the same tenant.
    """

    tenant_name: str
    desc: str = ""
    create_time: int = 0


class _Page(msgspec.Struct, frozen=True):
    data: list[Tenant]
    total_count: int


class _Envelope(msgspec.Struct, frozen=True):
    code: int
    data: msgspec.Raw = msgspec.Raw(b"null")
    error: str | None = None
    message: str | None = None


class Admin:
    """Client for one node's admin API. It logs in when necessary and caches the token.

    ``user`` and ``password`` come from the node's `[admin]` settings. The ``timeout`` of each call
    includes the login. Calls raise `AccessError` if there is no response, `AdminError` for an error
    response, and `AuthenticationError` if the password is wrong.
    """

    def __init__(
        self,
        at: Access,
        user: str,
        password: str,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._at = at
        self._clock = clock
        self._login = Login(at, user, password, clock)
        self.has_grpc_status = False
        """Whether the node has ever reported its status on its gRPC port."""

    # --- reading -----------------------------------------------------------------------------

    def info(self, *, timeout: float) -> Info:
        """Return the node's version, cluster name and broker list."""
        return self._read(_INFO, Info, timeout)

    def config(self, *, timeout: float) -> dict[str, object]:
        """Return the settings of the running node, including its passwords."""
        return self._read(_CONFIG, dict[str, object], timeout)

    def tenants(self, *, containing: str = "", timeout: float) -> list[Tenant]:
        """Return the tenants in the node's cache, optionally filtered by a substring of the name."""
        query = {"limit": str(_PAGE_SIZE), "page": "1"}
        if containing:
            query["tenant_name"] = containing
        page = self._read(f"{_LIST}?{urlencode(query)}", _Page, timeout)
        if len(page.data) != page.total_count:
            raise AccessError(
                f"RobustMQ's admin API listed only {len(page.data)} of {page.total_count} tenants, "
                "so the drill's writes (which are stored as tenants) cannot be verified on this node. "
                f"raftfleet requests at most {_PAGE_SIZE}: if there are more, lower `write_rate`"
            )
        return page.data

    def _read[T](self, path: str, kind: type[T], timeout: float) -> T:
        response = self.ask("GET", path, timeout=timeout)
        return _decoded(_data(response), kind, path)

    # --- writing -----------------------------------------------------------------------------

    def create_tenant(
        self, name: str, desc: str = "", *, first_use: bool = True, timeout: float
    ) -> WriteOutcome:
        """Create a RobustMQ tenant, and return whether the write was acknowledged.

        ``first_use`` states that the caller has never tried to create this name before. The error
        "already exists" then counts as success, because it means that the broker applied this
        request and then retried it internally.
        """
        outcome = self._write("create", {"tenant_name": name, "desc": desc}, timeout)
        if first_use and isinstance(outcome, Unknown) and _exists(outcome.reason, name):
            return Ack()
        return outcome

    def delete_tenant(self, name: str, *, timeout: float) -> WriteOutcome:
        """Delete a tenant. Deleting a tenant that does not exist succeeds."""
        return self._write("delete", {"tenant_name": name}, timeout)

    def _write(self, verb: str, body: dict[str, object], timeout: float) -> WriteOutcome:
        """Create or delete a tenant, and return the outcome: acknowledged, refused or unknown.

        A write counts as refused only if it cannot have reached Raft: the input or token was
        rejected, or the connection failed. After any other error, the write might still commit.
        """
        try:
            response = self.ask("POST", f"{_TENANT}{verb}", body, timeout=timeout)
            _data(response)
        except AuthenticationError:
            raise
        except AdminError as error:
            if error.status in {_BAD_REQUEST, _UNAUTHORISED}:
                return Refused(error.reason)
            return Unknown(error.reason)
        except UnsentError as error:
            return Refused(str(error))
        except AccessError as error:
            return Unknown(str(error))
        return Ack()

    # --- one call ----------------------------------------------------------------------------

    def ask(self, method: str, path: str, body: object = None, *, timeout: float) -> Answer:
        """Send an authenticated request to the admin API, and return the response.

        If the node rejects the token, this logs in again and retries once.
        """
        until = self._clock() + timeout
        token = self._login.token(timeout=timeout)
        response = self._once(method, path, body, token, until)
        if response.status == _UNAUTHORISED:
            # Retrying is safe, because the broker checks the token before it writes.
            token = self._login.renew(token, timeout=self._left(until))
            response = self._once(method, path, body, token, until)
        return response

    def _once(self, method: str, path: str, body: object, token: str, until: float) -> Answer:
        content = b"" if body is None else json.dumps(body).encode()
        headers = {**(_JSON if content else {}), **_bearer(token)}
        return self._at.request(
            "http", method, path, timeout=self._left(until), body=content, headers=headers
        )

    def _left(self, until: float) -> float:
        left = until - self._clock()
        if left <= 0:
            raise AccessError("timed out before the request could be sent to the admin API")
        return left


def _bearer(token: str) -> dict[str, str]:
    return {"authorization": f"Bearer {token}"} if token else {}


def _exists(reason: str, name: str) -> bool:
    # Rust's formatting escapes any quotes in the name with backslashes.
    names = (name, json.dumps(name, ensure_ascii=False)[1:-1])
    return any(f"Tenant {variant} already exists" in reason for variant in names)


def _data(response: Answer) -> msgspec.Raw:
    try:
        envelope = msgspec.json.decode(response.body, type=_Envelope)
    except msgspec.MsgspecError, RecursionError:
        shown = response.body[:80].decode("utf-8", "replace")
        reason = f"HTTP status {response.status} with {shown!r}, which is not an admin API response"
        raise AdminError(reason, response.status) from None
    if response.status != _OK or envelope.code != _SUCCESS:
        fallback = f"HTTP status {response.status}, code {envelope.code}, no reason"
        raise AdminError(envelope.error or envelope.message or fallback, response.status)
    return envelope.data


def _decoded[T](data: msgspec.Raw, kind: type[T], path: str) -> T:
    try:
        return msgspec.json.decode(data, type=kind)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise AccessError(
            f"cannot parse the response of {path} from RobustMQ's admin API: {error}. This RobustMQ version may not be supported"
        ) from None
