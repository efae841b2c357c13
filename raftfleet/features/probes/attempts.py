"""Carries out one attempt of a health probe: an HTTP request, a command or a PromQL query."""

from __future__ import annotations

import json
import math
import time
import warnings
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from urllib.parse import urlencode, urlsplit

import requests
from msgspec.structs import replace

from raftfleet.errors import RaftfleetError
from raftfleet.redaction import HIDDEN, redact
from raftfleet.transport import Command, Exited, Lost, Signalled, TimedOut

if TYPE_CHECKING:
    from collections.abc import Callable

    from raftfleet.transport import Transport

    from .settings import Probe, Request

__all__ = ["Health", "attempt", "no_response"]

_LARGEST_BODY: Final = 4 << 20
_EXCERPT: Final = 120


class Health(NamedTuple):
    """The result of one attempt of a health probe. ``outcome`` is ok, failed or unknown."""

    outcome: str
    reason: str = ""


_OK: Final = Health("ok")


def attempt(probe: Probe, timeout: float, connect: Callable[[str], Transport]) -> Health:
    """Run a probe once. ``connect`` returns the connection to an inventory host.

    The call can outlast ``timeout``, for example while a name is being resolved.
    """
    try:
        if probe.kind == "command":
            return _command(probe, timeout, connect(probe.host))
        return _http(probe, timeout) if probe.kind == "http" else _promql(probe, timeout)
    except (requests.Timeout, TimeoutError):
        return no_response(probe, timeout)
    except RaftfleetError as error:
        return Health("unknown", _excerpt(probe, error.message))
    except (OSError, ValueError) as error:  # the errors of `requests` are among these
        cause = _first_cause(error)
        if isinstance(cause, TimeoutError):
            return no_response(probe, timeout)
        return _unreachable(probe, _excerpt(probe, str(getattr(cause, "strerror", "") or cause)))


def no_response(probe: Probe, timeout: float) -> Health:
    """Return the result of an attempt that received no response within ``timeout`` seconds."""
    return _unreachable(probe, f"no response within {round(timeout, 1):g} s")


def _unreachable(probe: Probe, reason: str) -> Health:
    """Return a health probe's result when the server that it contacts is unreachable.

    An HTTP probe contacts the application itself, so its result is "failed". An unreachable
    Prometheus or SSH host reveals nothing about the application, so the result is "unknown".
    """
    if probe.kind == "http":
        return Health("failed", reason)
    return Health("unknown", f"{probe.host or 'Prometheus'}: {reason}")


def _first_cause(error: BaseException) -> BaseException:
    """Return the innermost cause of an exception. The outer ones are long and quote the URL."""
    while cause := error.__cause__ or error.__context__:
        error = cause
    return error


def _excerpt(probe: Probe, text: str) -> str:
    """Return the start of a response or an error as one line, with secrets masked."""
    for secret in probe.secrets:
        text = text.replace(secret, HIDDEN)
    text = " ".join(redact(text[: 20 * _EXCERPT]).split())
    return text if len(text) <= _EXCERPT else f"{text[: _EXCERPT - 3]}..."


def _fetch(request: Request, timeout: float, needs_body: Callable[[int], bool]) -> tuple[int, str]:
    """Send a request on a new connection, and return the response's status and body."""
    deadline = time.monotonic() + timeout
    if request.verify is False:
        warnings.filterwarnings("ignore", "Unverified HTTPS request")
    with requests.request(
        request.method,
        request.url,
        headers=request.headers,
        data=request.data.encode(),
        verify=request.verify,
        cert=request.cert,
        allow_redirects=request.follow_redirects,
        timeout=timeout,
        stream=True,
    ) as response:
        body = bytearray()
        for chunk in response.iter_content(1024) if needs_body(response.status_code) else ():
            body += chunk
            if len(body) >= _LARGEST_BODY:
                break
            if time.monotonic() > deadline:
                raise TimeoutError
        return response.status_code, body.decode(errors="replace")


def _http(probe: Probe, timeout: float) -> Health:
    def accepted(status: int) -> bool:
        return status in (probe.statuses or range(200, 300))

    status, body = _fetch(probe.request, timeout, lambda s: bool(probe.pattern) or not accepted(s))
    if not accepted(status):
        return Health("failed", f"HTTP {status}: {_excerpt(probe, body)}".removesuffix(": "))
    return _matched(probe, "body", body)


def _matched(probe: Probe, key: str, text: str) -> Health:
    if probe.pattern is None or probe.pattern.search(text):
        return _OK
    return Health("failed", f"`{key}` does not match: {_excerpt(probe, text) or 'it is empty'}")


def _command(probe: Probe, timeout: float, transport: Transport) -> Health:
    result = transport.run(Command(probe.source, label=f"probe {probe.name}"), timeout=timeout)
    if result.ok:
        return _matched(probe, "stdout", result.out)
    if isinstance(result, Exited | Signalled):
        ending = (
            f"exit status {result.status}" if isinstance(result, Exited) else f"SIG{result.signal}"
        )
        output = _excerpt(probe, result.err.strip() or result.out)
        return Health("failed", f"{ending}: {output}".removesuffix(": "))
    if isinstance(result, TimedOut) and result.ended_remote:
        return Health("failed", f"the command did not finish within {round(timeout, 1):g} s")
    if isinstance(result, Lost):
        return _unreachable(probe, f"the connection was lost ({result.reason})")
    return no_response(probe, timeout)


def _promql(probe: Probe, timeout: float) -> Health:
    url = urlsplit(probe.request.url)
    url = url._replace(
        path=f"{url.path.rstrip('/').removesuffix('/api/v1/query')}/api/v1/query",
        query="&".join(filter(None, (url.query, urlencode({"query": probe.source})))),
    )
    status, body = _fetch(replace(probe.request, url=url.geturl()), timeout, lambda _: True)
    try:
        reply = json.loads(body)
        if reply["status"] != "success":
            return _unreachable(probe, _excerpt(probe, str(reply["error"])))
        return _judged(probe, reply["data"]["resultType"], reply["data"]["result"])
    except (ValueError, LookupError, TypeError):
        return _unreachable(probe, f"not a query result (HTTP {status}): {_excerpt(probe, body)}")


def _judged(probe: Probe, kind: str, result: Any) -> Health:
    """Compare every sample of an instant query's result with the probe's `min` and `max`."""
    if kind not in {"vector", "scalar"}:
        return Health("unknown", f"the query returns a {kind}, but must return an instant vector")
    samples = result if kind == "vector" else [{"metric": {}, "value": result}]
    if not samples:
        return _OK if probe.allow_empty else Health("failed", "the query returned no samples")
    lowest, highest = probe.bounds
    for sample in samples:
        value = float(sample["value"][1])
        if math.isnan(value):
            problem = "is NaN"
        elif lowest is not None and value < lowest:
            problem = f"is {value:g}, below `min` ({lowest:g})"
        elif highest is not None and value > highest:
            problem = f"is {value:g}, above `max` ({highest:g})"
        else:
            continue
        labels = dict(sample["metric"])
        series = labels.pop("__name__", "")
        series += "{" + ",".join(f'{k}="{v}"' for k, v in labels.items()) + "}" if labels else ""
        return Health("failed", f"{_excerpt(probe, series) or 'the result'} {problem}")
    return _OK
