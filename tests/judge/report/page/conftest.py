"""Fixtures that share a browser per test module and monitor each page that it opens."""

from collections.abc import Callable, Iterator
lazy from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page

from .browser import CHROMIUM, offline_browser

Open = Callable[..., Page]

_UNEVEN_TABLES = """[...document.querySelectorAll("table:not(:has([rowspan], [colspan]))")]
    .filter((table) => new Set([...table.rows].map((row) => row.cells.length)).size > 1)
    .map((table) => table.rows[0].innerText)"""


# Its event loop runs in this thread until it ends: the next file's `asyncio.run` would be refused.
@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    if CHROMIUM is None:
        pytest.skip("chromium is not installed (Debian: apt install chromium)")
    with offline_browser() as browser:
        yield browser


@pytest.fixture
def open_page(browser: Browser, tmp_path: Path) -> Iterator[Open]:
    """Open HTML as a file; in the end it has asked for nothing else and complained of nothing."""
    context = browser.new_context(viewport={"width": 1200, "height": 900}, has_touch=True)
    page = context.new_page()
    page.set_default_timeout(30_000)  # of a busy machine
    file = tmp_path / "report.html"
    asked: list[str] = []
    complaints: list[str] = []
    page.on("request", lambda request: asked.append(request.url.partition("#")[0]))
    page.on("console", lambda message: complaints.append(message.text))
    page.on("pageerror", lambda error: complaints.append(str(error)))

    def open_(html: str, place: str = "") -> Page:
        file.write_text(html)
        page.goto(file.as_uri() + place)
        # Charts are drawn by a ResizeObserver, which first runs in the frame after the load.
        page.evaluate(
            "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
        )
        assert page.evaluate(_UNEVEN_TABLES) == []
        return page

    yield open_
    context.close()
    assert set(asked) == {file.as_uri()}
    assert complaints == []
