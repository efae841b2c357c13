"""Draw the dashboards into dist/dashboards/, and the top of the overview into docs/images/.

make screenshots-dashboards
"""

from __future__ import annotations

import json
import subprocess
import tempfile
from itertools import product
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.grafana.dashboard import DIRECTORY
from tests.grafana.fleet import LAST_NIGHT, NO_COMPACTION, scrape_time, write_fleet
from tests.grafana.viewer import SCRIPTS, visit
from tests.metrics.servers import fetch, prometheus
from tests.report.page.browser import offline_browser
from tests.simulator.processes import free_ports

REPOSITORY = Path(__file__).parents[2]


def write_page(directory: Path) -> Path:
    """Bundle draw.jsx, and return a page that loads it."""
    command = [
        *(SCRIPTS / "node_modules/.bin/esbuild", "draw.jsx", "--bundle", f"--outdir={directory}"),
        *(
            '--define:process.env.NODE_ENV="production"',
            "--define:global=window",
            "--log-level=error",
        ),
        *(f"--loader:.{font}=dataurl" for font in ("ttf", "woff", "woff2")),
    ]
    subprocess.run(command, cwd=SCRIPTS, check=True)
    page = directory / "page.html"
    page.write_text(
        '<!doctype html><link rel="stylesheet" href="draw.css"><script src="draw.js"></script>'
    )
    return page


def draw(page: Path, url: str, at: int) -> None:
    """Draw each dashboard at the widths of a laptop and of a monitor."""

    def query(path: str, form: dict[str, Any]) -> Any:
        return json.loads(fetch(f"{url}/api/v1/{path}?{urlencode(form)}"))["data"]

    with offline_browser() as browser:
        for file, width in product(sorted(DIRECTORY.iterdir()), (1400, 1800)):
            request = visit(file.stem, at, width=width, cluster="orders")
            last = request["dashboard"]["panels"][-1]["gridPos"]
            size = {"width": width, "height": 38 * (last["y"] + last["h"]) + 24}
            with browser.new_page(viewport=size, locale="en-US") as tab:
                tab.expose_function("queryPrometheus", query)
                tab.goto(page.as_uri())
                graphs = tab.evaluate("request => draw(request)", request)
                tab.wait_for_function(f"document.querySelectorAll('canvas').length == {graphs}")
                tab.screenshot(path=REPOSITORY / f"dist/dashboards/{file.stem}-{width}.png")
                if (file.stem, width) == ("raftfleet", 1400):
                    end = tab.locator('[id="Overdue drills"]').bounding_box()["y"]
                    clip = {"x": 0, "y": 0, "width": width, "height": end}
                    tab.screenshot(path=REPOSITORY / "docs/images/dashboard.png", clip=clip)


def main() -> None:
    with tempfile.TemporaryDirectory() as temporary:
        write_fleet(directory := Path(temporary))
        with prometheus(directory, free_ports(1), flags=NO_COMPACTION) as server:
            draw(write_page(directory), server.url, scrape_time(LAST_NIGHT) + 7 * 3600)


if __name__ == "__main__":
    main()
