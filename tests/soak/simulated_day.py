"""Put `raftfleet serve` through the events of a normal day, and measure its resource usage."""

from __future__ import annotations

import re
import signal
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from tests.e2e.daemon import until
from tests.soak.usage import Usage

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.sandbox import SandboxHost
    from tests.e2e.conftest import Fleet
    from tests.e2e.daemon import Serving

__all__ = ["SimulatedDay", "schedule"]

_DROP_ALL = """\
table inet raftfleet_soak {
  chain input { type filter hook input priority 0; policy drop; }
  chain output { type filter hook output priority 0; policy drop; }
}
"""


def schedule(seconds: float) -> str:
    """Return a daemon configuration that stops the leader every ``seconds``."""
    return f"drills:\n  - {{drill: a-remove, every: {seconds:g}, vars: {{victim: leader}}}}\n"


class SimulatedDay:
    """A daemon and its running cluster. Each public method simulates one event."""

    def __init__(self, fleet: Fleet, host: SandboxHost, daemon: Serving) -> None:
        self._fleet = fleet
        self._host = host
        self._daemon = daemon

    def drill(self) -> None:
        """Wait until the daemon's next drill is over."""
        before = self._drilled()
        until(lambda: self._drilled() > before, "a scheduled drill", self._daemon.log)

    def _drilled(self) -> int:
        return self._daemon.log().count('msg="drill ended"')

    def drill_beside(self) -> None:
        """Run a drill from another process, retrying while the cluster lock is held."""
        words = ("drill", "b-rejoin", "-i", self._fleet.inventory)
        until(lambda: self._fleet.run(*words).code == 0, "a drill by hand", self._daemon.log)

    def lose_host(self, seconds: float) -> None:
        """Disconnect a host until the daemon notices, and then for ``seconds`` more."""
        with self._unplugged():
            until(lambda: self._steady() == 0, "its loss", self._daemon.log)
            self.scrape(seconds)
        until(lambda: self._steady() == 1, "its return", self._daemon.log)

    def _steady(self) -> float | None:
        return self._daemon.value("raftfleet_cluster_steady")

    @contextmanager
    def _unplugged(self) -> Iterator[None]:
        self._filter(_DROP_ALL)
        try:
            yield
        finally:
            self._filter("delete table inet raftfleet_soak\n")

    def _filter(self, rules: str) -> None:
        """Load firewall rules in the sandbox host's network namespace."""
        theirs = Path(f"/proc/{self._host.init_pid}/ns/net")
        assert theirs.readlink() != Path("/proc/self/ns/net").readlink()
        argv = ["nsenter", f"--net={theirs}", "nft", "-f", "-"]
        subprocess.run(argv, input=rules, text=True, check=True)

    def reload(self) -> None:
        """Send SIGHUP and wait until the daemon has reloaded its configuration."""
        before = self._daemon.log().count("msg=reloaded")
        self._daemon.process.send_signal(signal.SIGHUP)
        until(lambda: self._daemon.log().count("msg=reloaded") > before, "a reload")

    def scrape(self, seconds: float, every: float = 5.0) -> list[Usage]:
        """Scrape the daemon for ``seconds``, and return its resource usage after each scrape."""
        seen: list[Usage] = []
        deadline = time.monotonic() + seconds
        while not seen or time.monotonic() < deadline:
            for page in ("/metrics", "/probe?target=raft"):
                assert self._daemon.get(page)[0] == 200, self._daemon.log()
            seen.append(Usage.of(self._daemon.process.pid))
            time.sleep(min(every, max(0.0, deadline - time.monotonic())))
        return seen

    def troubles(self) -> list[str]:
        """Return the log lines that report internal errors."""
        return [line for line in self._daemon.lines if re.search(r"internal error|Traceback", line)]
