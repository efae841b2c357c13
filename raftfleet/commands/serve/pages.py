"""The HTTP endpoints of `serve`: the history, reports, `/metrics`, `/probe`, `/-/healthy` and `/-/ready`."""

import logging
import math
from collections.abc import Callable, Collection, Sequence
from urllib.parse import parse_qs

lazy from prometheus_client import CollectorRegistry, Gauge, ProcessCollector
lazy from prometheus_client.exposition import choose_encoder

from raftfleet.errors import RaftfleetError, UsageError, nearest, nearest_hint
from raftfleet.judge.history import history_path
from raftfleet.judge.metrics.collector import Source, make_registry
from raftfleet.judge.report.page.history_page import Schedules
lazy from raftfleet.util.clock import Clock

from .cache import SharedCache
from .history_pages import HistoryPages, ReportAccess
from .probe import ProbeResult, Target, probe
from .web_server import Reply, Request, text
lazy from .web_config import Users

__all__ = ["PAGES", "Pages"]

_log = logging.getLogger(__name__)

PAGES = ("/", "/runs", "/metrics", "/probe", "/-/healthy", "/-/ready")

_TIMEOUT = 10.0
_OFFSET = 0.5
"""Seconds subtracted from Prometheus's scrape timeout for a probe, as in blackbox_exporter."""
_METRICS_SECONDS = 0.2
_PROBE_SECONDS = 1.0
_MAX_NAME_LENGTH = 200

_INDEX = """\
raftfleet serve

/                     the schedules, and the history of all drills
/runs/RUN             the report of a run
/metrics              metrics of the monitored clusters, past drills and this process
/probe?target=GROUP   checks the nodes of an inventory group on demand
/-/healthy            200 while the clusters are being monitored
/-/ready              200 once every node and host has been checked"""


class Pages:
    """Routes HTTP requests to the endpoints in `PAGES`. It is thread-safe.

    Arguments:
        groups: The inventory groups that `/probe?target=GROUP` accepts.
        targets: A function that returns the nodes to probe for such a group. It raises `UsageError`
            if the group is not a cluster.
        healthy: The check behind `/-/healthy`. It returns an error message, or None on success.
        ready: The same for `/-/ready`.
        report_access: Which clients are allowed to read the history and the reports.
        token: The token that they need for that.
        schedules: A function that describes the schedules for the history page.

    A configuration reload can replace the attributes ``groups``, ``targets`` and ``users`` at any
    time.
    """

    def __init__(
        self,
        sources: Sequence[Source],
        count_response: Callable[[str, int], None],
        users: Users,
        clock: Clock,
        *,
        targets: Callable[[str], Target],
        groups: Collection[str],
        healthy: Callable[[], str | None],
        ready: Callable[[], str | None],
        report_access: ReportAccess = "local",
        token: str = "",
        schedules: Callable[[], Schedules] = Schedules,
    ) -> None:
        self._count_response = count_response
        self.users = users
        self._clock = clock
        self.targets = targets
        self.groups = groups
        self._healthy = healthy
        self._ready = ready
        self._history = HistoryPages(history_path(), clock, report_access, token, schedules)
        self._registry = make_registry(*sources)
        ProcessCollector(registry=self._registry)
        self._metrics: SharedCache[Reply] = SharedCache(_METRICS_SECONDS, clock)
        self._probes: SharedCache[ProbeResult] = SharedCache(_PROBE_SECONDS, clock)
        self._last_trouble: dict[str, str | None] = {}

    def __call__(self, request: Request) -> Reply:
        """Return the response to an HTTP request, and count it in the server's request metrics."""
        path, _, query = request.target.partition("?")
        page = path if path in PAGES else "/runs" if path.startswith("/runs/") else "other"
        reply = self._respond(request, page, path, query)
        self._count_response(page, reply.status)
        return reply

    def _respond(self, request: Request, page: str, path: str, query: str) -> Reply:
        if self.users and not self.users.allow(request.headers.get("authorization", "")):
            return text(401, "authentication required", WWW_Authenticate='Basic realm="raftfleet"')
        try:
            return self._page(request, page, path, query)
        except TimeoutError:
            return text(503, "timed out waiting for a concurrent request; try again")
        except RaftfleetError as error:
            return text(500, str(error))
        except Exception as error:  # noqa: BLE001 - a bug fails one request, not the daemon
            _log.exception(
                "internal error in raftfleet", extra={"page": page, "error": repr(error)}
            )
            return text(500, f"internal error in raftfleet: {type(error).__name__}")

    def _page(self, request: Request, page: str, path: str, query: str) -> Reply:
        if page in {"/", "/runs"}:
            return self._history.respond(request, path, query)
        if page == "/-/healthy":
            return _health(self._healthy())
        if page == "/-/ready":
            return _health(self._ready())
        if page == "/metrics":
            accept = request.headers.get("accept", "")
            return self._metrics_page(accept)
        if page == "/probe":
            return self._probe_page(request, query)
        suggestion = nearest(path[:_MAX_NAME_LENGTH], PAGES)
        return text(
            404, f"there is no such page; did you mean {suggestion}?" if suggestion else _INDEX
        )

    # --- /metrics ----------------------------------------------------------------------------

    def _metrics_page(self, accept: str) -> Reply:
        encoder, content_type = choose_encoder(accept)
        return self._metrics.get(
            content_type, lambda: _encode(encoder, content_type, self._registry), timeout=_TIMEOUT
        )

    # --- /probe ------------------------------------------------------------------------------

    def _probe_page(self, request: Request, query: str) -> Reply:
        try:
            names = parse_qs(query, max_num_fields=20).get("target", [])
        except ValueError:
            names = []
        if len(names) != 1 or not names[0]:
            return text(
                400,
                f"specify one inventory group: /probe?target=GROUP, one of: {self._group_names()}",
            )
        (name,) = names
        timeout = _probe_timeout(request.headers.get("x-prometheus-scrape-timeout-seconds"))
        if timeout is None:
            return text(400, "X-Prometheus-Scrape-Timeout-Seconds must be a number of seconds")
        if name not in self.groups:
            hint = nearest_hint(
                name[:_MAX_NAME_LENGTH], self.groups, f"groups: {self._group_names()}"
            )
            return text(404, f"the inventory has no group {name[:_MAX_NAME_LENGTH]!r}; {hint}")
        try:
            target = self.targets(name)
        except UsageError as error:
            return text(400, str(error))
        result = self._probes.get(
            name, lambda: probe(target, self._clock, timeout=timeout), timeout=timeout
        )
        self._log_change(name, result)
        return _encode_probe(request, result)

    def _group_names(self) -> str:
        return ", ".join(self.groups)

    def _log_change(self, name: str, result: ProbeResult) -> None:
        """Log the result of a probe if it differs from the previous result."""
        if self._last_trouble.get(name, None) == result.trouble:
            return
        self._last_trouble[name] = result.trouble
        if result.trouble:
            _log.warning("probe failed", extra={"target": name, "reason": result.trouble})
        else:
            _log.info("probe succeeds again", extra={"target": name})


def _health(problem: str | None) -> Reply:
    return text(503, problem) if problem else text(200, "OK")


def _probe_timeout(header: str | None) -> float | None:
    """Return a probe's timeout in seconds, slightly below Prometheus's scrape timeout.

    ``header`` is the value of X-Prometheus-Scrape-Timeout-Seconds. The result is 10 if the header
    is missing, and is never higher. It is None if the header is invalid.
    """
    if header is None:
        return _TIMEOUT
    try:
        seconds = float(header)
    except ValueError:
        return None
    if not 0 < seconds < math.inf:
        return None
    return min(_TIMEOUT, seconds - _OFFSET if seconds > 2 * _OFFSET else seconds / 2)


def _encode(
    encoder: Callable[[CollectorRegistry], bytes], content_type: str, registry: CollectorRegistry
) -> Reply:
    return Reply(
        200, encoder(registry), {"Content-Type": content_type, "Cache-Control": "no-store"}
    )


def _encode_probe(request: Request, result: ProbeResult) -> Reply:
    encoder, content_type = choose_encoder(request.headers.get("accept", ""))
    registry = make_registry(lambda: result.metric_values)
    # These are blackbox_exporter's metric names, so that existing alerts work.
    success = Gauge("probe_success", "Whether the probe succeeded.", registry=registry)
    success.set(result.trouble is None)
    duration = Gauge("probe_duration_seconds", "How long the probe took.", registry=registry)
    duration.set(result.seconds)
    return _encode(encoder, content_type, registry)
