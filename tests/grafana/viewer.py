"""Evaluates dashboards with Grafana's libraries, in a Node.js process."""

from __future__ import annotations

import json
import subprocess
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

import playwright

from tests.grafana.dashboard import DIRECTORY

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

SCRIPTS = Path(__file__).with_name("js")
_NODE = Path(playwright.__file__).parent / "driver/node"
"""Playwright includes a pinned Node.js. That of Debian 12 is too old to load @grafana/data."""


def visit(
    uid: str, at: int, days: float = 0, width: int = 1800, **variables: str
) -> dict[str, Any]:
    """Return the scripts' input for a dashboard at the Unix time ``at``."""
    dashboard = json.loads((DIRECTORY / f"{uid}.json").read_text())
    days = days or int(dashboard["time"]["from"].removeprefix("now-").removesuffix("d"))
    view = {"from": at - round(days * 86400), "to": at, "width": width, "variables": variables}
    return {"dashboard": dashboard, "view": view}


@contextmanager
def viewer(prometheus_url: str) -> Iterator[Callable[..., dict[str, Any]]]:
    """Yield a function that takes the arguments of `visit`, and returns each panel's content."""

    def show(*arguments: Any, **options: Any) -> dict[str, Any]:
        request = {"url": prometheus_url, **visit(*arguments, **options)}
        node.stdin.write(json.dumps(request) + "\n")
        node.stdin.flush()
        panels: dict[str, Any] = json.loads(node.stdout.readline())
        assert "error" not in panels, panels["error"]
        return panels

    command, pipe = [_NODE, SCRIPTS / "describe.js"], subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, encoding="utf-8") as node:
        yield show
