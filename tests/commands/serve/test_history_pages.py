"""Which clients get the history page, reports and logs from `serve`."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

import pytest

from raftfleet.commands.serve.address import Address, listen
from raftfleet.commands.serve.pages import Pages
from raftfleet.commands.serve.web_config import Users
from raftfleet.commands.serve.web_server import Request, WebServer
from raftfleet.util.clock import SystemClock
from tests.commands.serve.conftest import Got, exchange, get, parse_response
from tests.judge.report.page.example_history import example_history

from .test_web_config import HASH

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from raftfleet.commands.serve.history_pages import ReportAccess

NAME = "20261122T020000Z-orders-crash"
RUN = f"/runs/{NAME}"


def pages(access: ReportAccess = "local", **users: bytes) -> Pages:
    return Pages(
        *([], lambda *_: None, Users(users), SystemClock()),
        targets=pytest.fail,
        groups=(),
        healthy=lambda: None,
        ready=lambda: None,
        report_access=access,
    )


@contextmanager
def server() -> Iterator[Callable[..., Got]]:
    with listen(Address("127.0.0.1", 0)) as listener, WebServer(listener, pages()):
        yield partial(get, listener.getsockname())


@pytest.fixture(autouse=True)
def _history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    example_history(tmp_path)
    monkeypatch.setenv("RAFTFLEET_HISTORY", str(tmp_path / "history.sqlite"))
    logs = tmp_path / "runs" / NAME / "logs"
    logs.mkdir()
    (logs / "my log.html").write_text("<b>a log line")
    (logs / "link").symlink_to(tmp_path / "history.sqlite")
    (logs.parent / "journal.jsonl").touch()


@pytest.mark.parametrize(
    ("access", "client", "headers", "allowed"),
    [
        ("local", "127.0.0.1", {}, True),
        ("local", "::1", {"host": "[::1]:17400"}, True),
        ("local", "::ffff:127.0.0.1", {}, True),
        ("local", "192.0.2.1", {}, False),
        ("local", "", {}, False),
        ("local", "127.0.0.1", {"x-forwarded-for": "127.0.0.1"}, False),
        ("local", "127.0.0.1", {"host": "localhost.example.test"}, False),
        ("local", "127.0.0.1", {"host": "["}, False),
        ("all", "192.0.2.1", {"host": "drills.example.test"}, True),
        ("none", "127.0.0.1", {}, False),
    ],
)
def test_only_allowed_clients_get_logs_and_settings(
    access: ReportAccess, client: str, headers: dict[str, str], *, allowed: bool
) -> None:
    front, *files = (
        pages(access)(Request("GET", target, {"host": "localhost:17400", **headers}, client))
        for target in ("/", f"{RUN}/report.html", f"{RUN}/logs/my%20log.html")
    )
    assert {reply.status for reply in files} == {200 if allowed else 403}
    assert b"x slower" in front.body
    for private in (b"writes stalled", b"election-timeout", b"report.html"):
        assert (private in front.body) == allowed


def test_a_request_with_http_1_0_counts_as_proxied(listener: socket.socket) -> None:
    with WebServer(listener, pages()):
        raw = f"GET {RUN} HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n".encode()
        assert parse_response(exchange(listener.getsockname(), raw)).status == 403


@pytest.mark.parametrize("target", ["/", RUN])
def test_authentication_still_applies(target: str) -> None:
    assert pages("all", ops=HASH)(Request("GET", target, {}, "127.0.0.1")).status == 401


def test_only_reports_and_logs_are_served() -> None:
    with server() as fetch:
        assert fetch(RUN).headers["location"] == f"{NAME}/report.html".lower()
        assert NAME in fetch(f"{RUN}/").text
        assert fetch(f"{RUN}/logs/my%20log.html").headers["content-type"].startswith("text/plain")
        for file in (
            "journal.jsonl",
            "logs",
            "logs/link",
            "logs/%00",
            "logs/%2e%2e/journal.jsonl",
            "../../history.sqlite",
        ):
            assert fetch(f"{RUN}/{file}").status == 404, file
        assert "no such run" in fetch("/runs/..").text
        assert "deleted" in fetch("/runs/20261001T020000Z-orders-crash").text


def test_a_bad_period_and_a_damaged_history_are_explained(tmp_path: Path) -> None:
    (tmp_path / "history.sqlite").write_text("not a database" * 99)
    with server() as fetch:
        assert fetch("/?since=soon").status == 400
        assert "is damaged" in fetch("/").text
        assert fetch("/metrics").status == 200
