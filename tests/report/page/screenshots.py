"""Generate the pictures in docs/images from drills on real etcd and a generated history. This needs root.

make screenshots
"""

from __future__ import annotations

import html
import re
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from raftfleet.errors import ExitCode
from raftfleet.report.page.history_page import write_history_page
from tests.e2e.conftest import REPOSITORY, Fleet, shipped_fleet

from .browser import offline_browser
from .example_history import example_history

if TYPE_CHECKING:
    from collections.abc import Iterator

    from playwright.sync_api import Browser

IMAGES = REPOSITORY / "docs" / "images"
COLUMNS, CELL, LINE, MARGIN = 80, 8.4, 19, 18
STYLES = {
    "1": 'font-weight="bold"',
    "2": 'fill="#8b949e"',
    "31": 'fill="#ff7b72"',
    "32": 'fill="#56d364"',
    "33": 'fill="#e3b341"',
}
_STYLED = re.compile(r"((?:\x1b\[[1-9]\d*m)+)(.*?)\x1b\[0m")


def terminal_svg(text: str) -> str:
    """Return an SVG picture of a terminal that shows a text with ANSI colours."""

    def styled(found: re.Match[str]) -> str:
        attributes = " ".join(STYLES[code] for code in re.findall(r"\d+", found[1]))
        return f"<tspan {attributes}>{found[2]}</tspan>"

    lines = html.escape(text.strip("\n")).splitlines()
    rows = "".join(
        f'<text x="{MARGIN}" y="{MARGIN + LINE * number - 5}" xml:space="preserve">'
        f"{_STYLED.sub(styled, line)}</text>\n"
        for number, line in enumerate(lines, 1)
    )
    width, height = round(COLUMNS * CELL) + 2 * MARGIN + 8, LINE * len(lines) + 2 * MARGIN
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" font-size="14" fill="#e4e6e8" '
        "font-family=\"Menlo, Consolas, 'DejaVu Sans Mono', monospace\">\n"
        f'<rect width="100%" height="100%" rx="8" fill="#16191d"/>\n{rows}</svg>\n'
    )


def demo_output(folder: Path) -> str:
    output = Fleet("demo-etcd", folder, folder).run("demo", "etcd", "--color", "always")
    assert output.code == ExitCode.PASSED, output.text
    return "\x1b[2m$\x1b[0m \x1b[1mraftfleet demo etcd\x1b[0m\n" + output.text


def reports(folder: Path) -> Iterator[tuple[str, Path]]:
    """Run the tutorial's passing and failing drill. Yield each picture's name and its report."""
    for name, timeout, code in (
        ("report-light", 1000, ExitCode.PASSED),
        ("report-failed", 5000, ExitCode.DRILL_FAILED),
    ):
        with shipped_fleet(folder, "etcd", systemd=False, etcd_election_timeout=timeout) as etcd:
            output = etcd.run("drill", "crash", "-i", "hosts.yml", "--max-failover", "4s")
        assert output.code == code, output.text
        yield name, (etcd.runs / "latest/report.html").resolve()


def history_picture(browser: Browser, folder: Path) -> None:
    page = folder / "history.html"
    write_history_page(page, example_history(folder))
    size = {"width": 1200, "height": 900}
    tab = browser.new_page(viewport=size, color_scheme="light", device_scale_factor=1.5)
    tab.goto(page.as_uri())
    cluster = tab.locator("#cluster-1").bounding_box()
    clip = {"x": 0, "y": 0, **size, "height": cluster["y"] + cluster["height"] + 14}
    tab.screenshot(path=IMAGES / "history.png", clip=clip, full_page=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        (IMAGES / "demo.svg").write_text(terminal_svg(demo_output(Path(folder))))
        pages = dict(reports(Path(folder)))
        with offline_browser() as browser:
            history_picture(browser, Path(folder))
            for name, page in pages.items():
                size = {"width": 1200, "height": 900}
                tab = browser.new_page(viewport=size, color_scheme="light", device_scale_factor=1.5)
                tab.goto(page.as_uri())
                legend = tab.locator("#timeline ~ .legend").last.bounding_box()
                clip = {"x": 0, "y": 0, **size, "height": legend["y"] + legend["height"] + 6}
                tab.screenshot(path=IMAGES / f"{name}.png", clip=clip, full_page=True)


if __name__ == "__main__":
    main()
