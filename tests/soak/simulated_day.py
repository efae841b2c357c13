"""Put `raftfleet serve` through the events of a bad day, and watch its alerts and resource usage."""

import re
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from raftfleet import sandbox
from raftfleet.errors import ExitCode
from raftfleet.shipped import shipped
from tests.e2e.daemon import Serving, serving, until
from tests.judge.metrics.servers import prometheus
from tests.simulator.processes import free_ports
from tests.soak.usage import Usage
lazy from tests.e2e.by_hand.hosts import Hosts

__all__ = ["SimulatedDay"]

_DROP_ALL = """\
table inet raftfleet_soak {
  chain input { type filter hook input priority 0; policy drop; }
  chain output { type filter hook output priority 0; policy drop; }
}
"""
_SCHEDULE = "drills: [{drill: crash, every: 1s, vars: {raft_observation_period: 0.5}}]\n"
_PROMETHEUS = """\
global: {{scrape_interval: 2s, evaluation_interval: 2s}}
rule_files: ["{rules}"]
scrape_configs:
  - {{job_name: serve, static_configs: [{{targets: ["{address}"]}}]}}
  - job_name: probe
    scrape_interval: 10s
    metrics_path: /probe
    params: {{target: [raft]}}
    static_configs: [{{targets: ["{address}"]}}]
    metric_relabel_configs: [{{source_labels: [__name__], regex: "probe_.*", action: keep}}]
"""
# Other load on this machine is a real cause of a timing regression.
_ALERTS = 'ALERTS{alertname!="RaftfleetTimingRegressed"} or up{job="serve"} == 0'
_LONGEST_DRILL = 240.0
_RECOVERY_DRILLS = 8


class SimulatedDay:
    """A daemon, its cluster and a Prometheus. ``stack`` ends the processes.

    ``samples`` has the daemon's lowest resource usage for each drill, which is that between drills.
    """

    def __init__(self, hosts: Hosts, stack: ExitStack) -> None:
        self.samples: list[Usage] = []
        self._fleet, self._stack = hosts.fleet, stack
        self._daemons: list[Serving] = []
        port = free_ports(2)
        self._address = f"127.0.0.1:{port + 1}"
        rules = shipped("config", "prometheus", "rules", "alerts.yml")
        config = _PROMETHEUS.format(rules=rules, address=self._address)
        self._prometheus = stack.enter_context(prometheus(self._fleet.folder, port, config))
        stack.callback(lambda: self._fleet.write("serve.log", self._log()))
        self._start()

    def _start(self) -> None:
        words = ("--config", self._fleet.write("soak.yml", _SCHEDULE), "--listen", self._address)
        self._daemon = self._stack.enter_context(serving(self._fleet, *words))
        self._daemons.append(self._daemon)

    def _log(self) -> str:
        return "".join(daemon.log() for daemon in self._daemons)

    def results(self) -> list[str]:
        """Return the verdicts of the drills so far. Refused and interrupted runs have none."""
        return re.findall(r'msg="drill ended" .*? result=(pass|fail|inconclusive)', self._log())

    def drill(self) -> None:
        """Wait until the daemon's next drill has a verdict."""
        before, deadline = len(self.results()), time.monotonic() + _LONGEST_DRILL
        lowest = Usage.of(self._daemon.process.pid)
        while len(self.results()) == before:
            assert time.monotonic() < deadline, f"the drills have stopped\n{self._log()[-2000:]}"
            time.sleep(0.1)
            lowest = lowest.lowest(Usage.of(self._daemon.process.pid))
        self.samples.append(lowest)

    def recover(self) -> None:
        """Wait until a drill has passed, and no alert is pending or firing."""
        for _ in range(_RECOVERY_DRILLS):
            self.drill()
            if self.results()[-1] == "pass" and not self._alerts():
                return
        raise AssertionError(f"no recovery: {self.results()[-3:]}, alerts: {self._alerts()}")

    def _alerts(self) -> list[dict[str, str]]:
        return [dict(labels) for labels in self._prometheus.query(_ALERTS, time.time())]

    def lose_host(self, host: str) -> None:
        """Disconnect a host until an alert is pending."""
        with self._unplugged(host):
            until(self._alerts, "an alert")

    def restart_without_host(self, host: str) -> None:
        """Restart the daemon while a host is disconnected."""
        assert self._daemon.end() in {ExitCode.PASSED, ExitCode.INTERRUPTED}
        with self._unplugged(host):
            self._start()

    def kill_during_fault(self) -> None:
        """Kill the daemon while its drill has a node down, and start it again."""
        until(lambda: self._daemon.value("raftfleet_drill_phase", phase="broken"), "a fault")
        self._daemon.end(signal.SIGKILL)
        self._start()

    @contextmanager
    def _unplugged(self, host: str) -> Iterator[None]:
        self._filter(host, _DROP_ALL)
        try:
            yield
        finally:
            self._filter(host, "delete table inet raftfleet_soak\n")

    def _filter(self, host: str, rules: str) -> None:
        """Load firewall rules in a sandbox host's network namespace."""
        namespace = Path(f"/proc/{sandbox.load(self._fleet.name).host(host).init_pid}/ns/net")
        assert namespace.readlink() != Path("/proc/self/ns/net").readlink()
        argv = ["nsenter", f"--net={namespace}", "nft", "-f", "-"]
        subprocess.run(argv, input=rules, text=True, check=True)

    def reload(self) -> None:
        """Send SIGHUP and wait until the daemon has reloaded its configuration."""
        before = self._log().count("msg=reloaded")
        self._daemon.process.send_signal(signal.SIGHUP)
        until(lambda: self._log().count("msg=reloaded") > before, "a reload")

    def troubles(self) -> list[str]:
        """Return the log lines that report an internal error, a failed drill or a suspension."""
        trouble = re.compile(r"internal error|Traceback|result=fail|drills suspended")
        return [line for line in self._log().splitlines() if trouble.search(line)]
