"""Push metrics to a Prometheus Pushgateway. Each push replaces one cluster's metrics group.

A Pushgateway never expires metrics, so a group remains until the user deletes it.
"""

from __future__ import annotations

from http.client import HTTPException
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote, urlsplit, urlunsplit

from raftfleet.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from .values import MetricValues

__all__ = ["Pushgateway"]

_JOB = "raftfleet"
_TIMEOUT = 10.0


class Pushgateway:
    """A Pushgateway client. The URL can contain a user and password for basic authentication.

    Raises `UsageError` if the URL is not an HTTP(S) URL.
    """

    def __init__(self, url: str, *, timeout: float = _TIMEOUT) -> None:
        try:
            parts = urlsplit(url if "://" in url else f"http://{url}")
            host, port = parts.hostname, parts.port
        except ValueError:
            host, port = None, None
            parts = urlsplit("")
        if parts.scheme not in {"http", "https"} or not host or parts.query or parts.fragment:
            raise UsageError(
                f"the Pushgateway address {_shown(url)!r} is not a valid HTTP URL",
                hint="use http://HOST:PORT, for example http://127.0.0.1:9091",
            )
        address = f"[{host}]" if ":" in host else host
        address += f":{port}" if port is not None else ""
        self.url = urlunsplit((parts.scheme, address, parts.path.rstrip("/"), "", ""))
        self._user = unquote(parts.username or "")
        self._password = unquote(parts.password or "")
        self._timeout = timeout

    def push(self, metric_values: MetricValues, cluster: str) -> str:
        """Replace a cluster's metrics on the Pushgateway, and return a summary to print.

        Raises `UsageError` if the request fails.
        """
        from prometheus_client import push_to_gateway  # noqa: PLC0415 - slow

        from .collector import make_registry  # noqa: PLC0415

        return self._send(push_to_gateway, cluster, registry=make_registry(lambda: metric_values))

    def delete(self, cluster: str) -> str:
        """Delete a cluster's metrics from the Pushgateway, and return a summary to print.

        Raises `UsageError` if the request fails.
        """
        from prometheus_client import delete_from_gateway  # noqa: PLC0415 - slow

        return self._send(delete_from_gateway, cluster)

    def _send(self, act: Callable[..., None], cluster: str, **more: Any) -> str:
        key = {"cluster": cluster} if cluster else {}
        try:
            act(
                self.url,
                _JOB,
                grouping_key=key,
                timeout=self._timeout,
                handler=self._handler,
                **more,
            )
        except (OSError, HTTPException) as error:
            raise UsageError(
                f"the request to the Pushgateway {self.url} failed: {error}",
                hint="the run is not affected; to retry, run `raftfleet export RUN --push-gateway URL`",
            ) from None
        return f"{self.url} (job {_JOB}, cluster {cluster})"

    def _handler(
        self,
        url: str,
        method: str,
        timeout: float | None,
        headers: list[tuple[str, str]],
        data: bytes,
    ) -> Callable[[], None]:
        from prometheus_client.exposition import (  # noqa: PLC0415 - slow
            basic_auth_handler,
            default_handler,
        )

        if not self._user:
            return default_handler(url, method, timeout, headers, data)
        login = (self._user, self._password)
        return basic_auth_handler(url, method, timeout, headers, data, *login)


def _shown(url: str) -> str:
    """Return a URL without its credentials, for error messages."""
    return url.rpartition("@")[2]
