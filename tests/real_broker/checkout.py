"""A maintainer's machine: three brokers that were started by hand from RobustMQ's own `config/cluster`.

The brokers use fixed ports, so they run on a sandbox host, and raftfleet runs there too.
"""

import os
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from raftfleet import sandbox
from tests.e2e.by_hand.hosts import Hosts, empty_hosts
from tests.e2e.conftest import Output

from .cluster import BROKER, ROOT, copy_libraries

__all__ = ["CHECKOUT", "HOME", "Machine", "maintainers_machine"]

CHECKOUT = Path(path) if (path := os.environ.get("RAFTFLEET_TEST_CHECKOUT")) else None
"""The source directory of RobustMQ from which `BROKER` was built, if the environment provides it."""
HOME = "/opt/checkout"
"""The checkout's directory on the sandbox host."""
_BINARY = "target/debug/broker-server"
_SOURCE = ("raftfleet", "playbooks", "roles", "inventory", "config")


@dataclass(frozen=True)
class Machine:
    """The sandbox host with the checkout."""

    hosts: Hosts

    def path(self, on_host: str | Path) -> Path:
        """Return the path at which the test reaches a file of the host."""
        return Path(f"{sandbox.load(self.hosts.fleet.name).host('n1').root}{on_host}")

    def install(self, repository: Path = ROOT, venv: str | Path = sys.prefix) -> None:
        """Copy a work tree of raftfleet and its virtual environment to the same paths on the host."""
        for path in (sys.base_prefix, venv, *(repository / name for name in _SOURCE)):
            if not self.path(path).exists():
                shutil.copytree(path, self.path(path), symlinks=True)

    def run(self, line: str, *, venv: str | Path = sys.prefix, timeout: float = 1800) -> Output:
        """Run a shell command in the checkout, with the `raftfleet` of ``venv`` on the PATH."""
        result = subprocess.run(
            self._ssh(line, venv),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=timeout,
            check=False,
        )
        return Output(result.returncode, result.stdout.decode())

    def type(self, line: str) -> Output:
        """Run a command in the checkout at a terminal, and consent if it asks."""
        ssh, *arguments = self._ssh(line, sys.prefix)
        text = b""
        with subprocess.Popen(
            [ssh, "-tt", *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as process:
            assert process.stdin
            assert process.stdout
            for printed in process.stdout:
                text += printed
                if b"Type yes to continue" in printed:
                    time.sleep(1)  # the prompt discards earlier input
                    process.stdin.write(b"yes\n")
                    process.stdin.flush()
        return Output(process.returncode, text.decode().replace("\r\n", "\n"))

    def _ssh(self, line: str, venv: str | Path) -> list[str]:
        script = f"cd {HOME}; export NO_COLOR=1 TERM=dumb PATH={shlex.quote(str(venv))}/bin:$PATH"
        return sandbox.load(self.hosts.fleet.name).ssh_argv("n1", [f"{script}; {line}"])

    def start_broker(self, broker: int) -> None:
        """Start a broker with its output in /tmp/nN.log, and wait for its last listener."""
        output = f"/tmp/n{broker}.log"
        command = f"./{_BINARY} --conf config/cluster/server-{broker}.toml"
        self.hosts.on("n1", f"cd {HOME}; {command} >{output} 2>&1 </dev/null &")
        self.hosts.until("n1", f"grep -i 'NATS.*started successfully' {output}", seconds=40)


@contextmanager
def maintainers_machine(folder: Path) -> Iterator[Machine]:
    """Start the three brokers. Afterwards, copy the runs and the brokers' output into ``folder``."""
    assert BROKER, "set RAFTFLEET_TEST_BROKER to the path of RobustMQ's broker-server binary"
    assert CHECKOUT, "set RAFTFLEET_TEST_CHECKOUT to RobustMQ's source directory"
    with empty_hosts(folder, "maintainer", "--hosts=1", "--disk-mb=3072") as hosts:
        machine = Machine(hosts)
        machine.install()
        copy_libraries(BROKER, hosts.fleet.name)
        shutil.copytree(CHECKOUT / "config", machine.path(f"{HOME}/config"))
        machine.path(f"{HOME}/{_BINARY}").parent.mkdir(parents=True)
        shutil.copy(BROKER, machine.path(f"{HOME}/{_BINARY}"))
        try:
            for broker in (1, 2, 3):
                machine.start_broker(broker)
            yield machine
        finally:
            for output in machine.path("/tmp").glob("n?.log"):
                shutil.copy(output, folder)
            if (runs := machine.path(f"{HOME}/runs")).exists():
                shutil.copytree(runs, folder / "runs", symlinks=True)
