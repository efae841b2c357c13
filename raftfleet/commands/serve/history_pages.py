"""The history page at `/` and the runs' reports at `/runs/`, and who is allowed to read them."""

from __future__ import annotations

import ipaddress
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Literal
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from raftfleet.errors import UsageError
from raftfleet.journal.run_folder import REPORT
from raftfleet.judge.history import read_history
from raftfleet.judge.history.period import parse_period
from raftfleet.judge.report.page.history_page import Schedules, Served, history_page, report_of

from .cache import SharedCache
from .web_server import Reply, text

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from raftfleet.judge.history import History
    from raftfleet.util.clock import Clock

    from .web_server import Request

__all__ = ["HistoryPages", "ReportAccess"]

type ReportAccess = Literal["none", "local", "all"]

_HTML: Final = {"Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store"}
_LOG: Final = {**_HTML, "Content-Type": "text/plain; charset=utf-8"}
_PROXY_HEADERS: Final = ("forwarded", "via", "x-forwarded-", "x-real-ip")
_CACHE_SECONDS: Final = 1.0
_TIMEOUT: Final = 10.0


class HistoryPages:
    """Serves the history in the file ``path``. ``access`` is the value of `--report-access`."""

    def __init__(
        self,
        path: Path,
        clock: Clock,
        access: ReportAccess = "local",
        schedules: Callable[[], Schedules] = Schedules,
    ) -> None:
        self._path, self._clock, self._access = path, clock, access
        self._schedules = schedules
        self._cache: SharedCache[History] = SharedCache(_CACHE_SECONDS, clock)

    def front_page(self, request: Request, query: str) -> Reply:
        """Return the history page for the parameters `cluster`, `drill`, `since` and `until`."""
        values = dict(parse_qsl(query))
        try:
            since, until = parse_period(
                values.get("since"), values.get("until"), self._clock.wall()
            )
        except UsageError as error:
            return text(400, str(error))
        whole = self._history()
        history = whole.select(
            cluster=values.get("cluster"), drill=values.get("drill"), since=since, until=until
        )
        labels = [cluster.label for cluster in whole.clusters]
        served = Served(values, labels, not self._is_allowed(request), self._schedules())
        page = history_page(
            history, lambda run, _: f"runs/{_report_url(run.id)}", since, until, served
        )
        return Reply(200, page.encode(), _HTML)

    def run_file(self, request: Request, path: str) -> Reply:
        """Return a run's report or one of its logs. ``path`` is the part of the URL after `/runs/`."""
        if not self._is_allowed(request):
            return text(
                403,
                f"reports contain logs, and `raftfleet serve` runs with --report-access {self._access}. "
                "To serve them to every client, use --report-access all",
            )
        name, slash, file = unquote(path).partition("/")
        run = next((run for run in self._history().runs if run.id == name), None)
        if run is None:
            return text(404, "the history has no such run")
        if (report := report_of(run)) is None:
            return text(404, "the run's report was deleted, or is on another machine")
        if not slash:  # the report's links to its logs are relative to the run directory
            return text(302, "see the report", Location=_report_url(name))
        directory = report.parent.resolve()
        with suppress(OSError, ValueError):
            wanted = (directory / (file or REPORT)).resolve()
            if wanted == directory / REPORT:
                return Reply(200, wanted.read_bytes(), _HTML)
            if wanted.is_relative_to(directory / "logs"):
                return Reply(200, wanted.read_bytes(), _LOG)
        return text(404, "the run has no such report or log")

    def _history(self) -> History:
        return self._cache.get(None, lambda: read_history(self._path), timeout=_TIMEOUT)

    def _is_allowed(self, request: Request) -> bool:
        return self._access == "all" or (self._access == "local" and _is_local(request))


def _report_url(run: str) -> str:
    return f"{quote(run, safe='')}/{REPORT}"


def _is_local(request: Request) -> bool:
    """Return whether a request comes from this machine, and shows no sign of a reverse proxy.

    nginx adds no header by default, but can be recognised if it forwards with HTTP/1.0. The check
    of `Host` also rejects a web page whose domain resolves to a loopback address (DNS rebinding).
    """
    if request.version == "HTTP/1.0" or any(
        name.startswith(_PROXY_HEADERS) for name in request.headers
    ):
        return False
    try:
        host = urlsplit(f"//{request.headers.get('host', '')}").hostname or ""
        return _is_loopback(request.client) and (host == "localhost" or _is_loopback(host))
    except ValueError:
        return False


def _is_loopback(address: str) -> bool:
    return ipaddress.ip_address(address.removeprefix("::ffff:")).is_loopback
