"""Generate the screenshots of the HTML report and the terminal for the docs.

make screenshots
"""

from __future__ import annotations

import html
import io
import re
import tempfile
from pathlib import Path

from msgspec.structs import replace

from raftfleet.checks import judge
from raftfleet.journal import Journal, read_journal
from raftfleet.journal.events import ClusterDescribed, Event
from raftfleet.report.page import run_page
from raftfleet.report.terminal import Terminal
from raftfleet.report.verdict_screen import show_verdict_screen
from raftfleet.report.verdict_summary import summarize_verdict

from .browser import offline_browser

REPOSITORY = Path(__file__).parents[3]
RUN = REPOSITORY / "tests" / "compatibility" / "run"
IMAGES = REPOSITORY / "docs" / "images"


SCREEN = """<meta charset="utf-8"><pre style="margin: 0; padding: 20px 24px; width: max-content;
font: 15px/1.45 'DejaVu Sans Mono', monospace; background: #16191d; color: #e4e6e8">%s</pre>"""
STYLES = {
    "1": "font-weight: bold",
    "2": "opacity: .6",
    "31": "color: #ff7b72",
    "32": "color: #56d364",
    "33": "color: #e3b341",
}


def screen(text: str) -> str:
    """Return what a terminal shows as a page."""

    def styled(found: re.Match[str]) -> str:
        codes = re.findall(r"\d+", found[1])
        return f'<span style="{"; ".join(STYLES[code] for code in codes)}">{found[2]}</span>'

    shown = html.escape(text.strip("\n"))
    return SCREEN % re.sub(r"((?:\x1b\[[1-9]\d*m)+)(.*?)\x1b\[0m", styled, shown)


def marked_as_simulated(event: Event) -> Event:
    """The run used the simulator, which the release that stored it did not record."""
    if isinstance(event, ClusterDescribed):
        return replace(event, simulated=tuple(node.name for node in event.nodes))
    return event


def main() -> None:
    """Write a picture of the same run: on the terminal, and its page for light and dark screens."""
    IMAGES.mkdir(exist_ok=True)
    journal = Journal(tuple(map(marked_as_simulated, read_journal(RUN).events)))
    glance = summarize_verdict(judge(journal), journal)
    shown = io.StringIO()
    show_verdict_screen(
        Terminal(shown, colour=True), glance, Path("runs", glance.run, "report.html")
    )
    with tempfile.TemporaryDirectory() as folder, offline_browser() as browser:
        page = Path(folder) / "report.html"
        page.write_text(run_page(judge(journal), journal))
        tab = browser.new_page(device_scale_factor=1.5)
        tab.set_content(screen(shown.getvalue()))
        tab.locator("pre").screenshot(path=IMAGES / "terminal.png")
        for scheme in ("light", "dark"):
            tab = browser.new_page(
                viewport={"width": 1200, "height": 1200},
                color_scheme=scheme,
                device_scale_factor=1.5,
            )
            tab.goto(page.as_uri())
            tab.locator(".plot .leaderless").first.hover()
            tab.screenshot(path=IMAGES / f"report-{scheme}.png")


if __name__ == "__main__":
    main()
