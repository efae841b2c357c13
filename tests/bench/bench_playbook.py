"""Compare raftfleet with ansible-playbook and pyinfra on a playbook of no-op commands.

    python -m tests.bench.bench_playbook [--hosts 5] [--tasks 10] [--rounds 3]

Times include process startup. The tools alternate on the same sandbox hosts, after a warm-up round
for Python's bytecode cache and Ansible's persistent connections. pyinfra runs the commands as
operations. `fabric_alone` provides a lower bound. Requires root.

Measured on two cores, as medians: Fabric alone takes 0.52 s, pyinfra 1.49 s, and ansible-playbook
10.2 s, or 9.0 s with pipelining. With Python 3.11, raftfleet took 0.64 s.
"""

# ruff: noqa: T201

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.bench.peers import peer
from tests.bench.sandboxes import some_hosts, timed
lazy from raftfleet.sandbox import Sandbox

OURS = "raftfleet"
_FABRIC_ALONE = Path(__file__).with_name("fabric_alone.py")


class Peer(NamedTuple):
    """A tool to compare, and the minimum ratio of its run time to raftfleet's."""

    name: str
    command: list[str]
    target: float = 0.0
    environment: tuple[tuple[str, str], ...] = ()


def lay_out(folder: Path, *sandboxes: Sandbox, tasks: int, names: int = 1) -> None:
    """Write the inventory and playbook, and their equivalents for pyinfra.

    Each host is listed under ``names`` aliases. All first aliases come before all second ones.
    """
    reached = [(host, made) for made in sandboxes for host in made.hosts]
    hosts = {
        f"{host.address}-{number}": {
            "ansible_host": host.address,
            "ansible_user": "root",
            "ansible_ssh_private_key_file": str(made.key_file),
            "ansible_ssh_common_args": f"-o UserKnownHostsFile={made.known_hosts}",
            "ansible_python_interpreter": "/usr/bin/python3",
        }
        for number in range(names)
        for host, made in reached
    }
    (folder / "hosts.yml").write_text(json.dumps({"all": {"hosts": hosts}}))
    steps = [{"command": "true", "changed_when": False} for _ in range(tasks)]
    play = {"hosts": "all", "gather_facts": False, "tasks": steps}
    (folder / "play.yml").write_text(json.dumps([play]))
    pairs = [
        (
            host.address,
            {
                "ssh_user": "root",
                "ssh_key": str(made.key_file),
                "ssh_known_hosts_file": str(made.known_hosts),
            },
        )
        for host, made in reached
    ]
    (folder / "inventory.py").write_text(f"hosts = {pairs!r}\n")
    step = "server.shell(commands=['true'])\n"
    (folder / "deploy.py").write_text("from pyinfra.operations import server\n" + step * tasks)
    (folder / "ansible.cfg").write_text("")


def peers(tasks: int) -> list[Peer]:
    """Return the compared tools, raftfleet first."""
    ours = [str(Path(sys.executable).with_name(OURS)), "play", "-i", "hosts.yml", "play.yml"]
    ansible = [peer("ansible-playbook"), "-i", "hosts.yml", "play.yml"]
    piped = (("ANSIBLE_PIPELINING", "1"),)
    return [
        Peer(OURS, ours),
        Peer("Fabric alone", [sys.executable, str(_FABRIC_ALONE), "hosts.yml", str(tasks)]),
        Peer("ansible-playbook", ansible, 10),
        Peer("ansible-playbook, pipelining", ansible, 8, piped),
        Peer("pyinfra", [peer("pyinfra"), "-y", "inventory.py", "deploy.py"], 1.5),
    ]


def surroundings(folder: Path) -> dict[str, str]:
    """Return an environment in which all tools cache their bytecode.

    pip compiles the other tools at installation, but a raftfleet checkout is compiled on first run.
    """
    kept = {key: value for key, value in os.environ.items() if key != "PYTHONDONTWRITEBYTECODE"}
    return {**kept, "ANSIBLE_CONFIG": str(folder / "ansible.cfg")}


def run(tool: Peer, folder: Path) -> None:
    """Run a tool, and raise an error with its output if it fails."""
    done = subprocess.run(
        tool.command,
        cwd=folder,
        env=surroundings(folder) | dict(tool.environment),
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise RuntimeError(f"{tool.name}: {done.stdout[-2000:]}{done.stderr[-2000:]}")


def main() -> int:
    """Run the benchmark. Return 1 if a ratio misses its target."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--hosts", type=int, default=5)
    parser.add_argument("--tasks", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    everybody = peers(arguments.tasks)
    times: dict[str, list[float]] = {tool.name: [] for tool in everybody}
    with some_hosts(arguments.hosts) as made, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        lay_out(folder, made, tasks=arguments.tasks)
        for turn in range(arguments.rounds + 1):
            for tool in everybody:
                took = timed(lambda tool=tool: run(tool, folder))  # type: ignore[misc]
                if turn:
                    times[tool.name].append(took)
    print(
        f"{arguments.tasks} commands on each of {arguments.hosts} hosts, {arguments.rounds} alternating rounds"
    )
    baseline = statistics.median(times[OURS])
    missed = False
    for tool in everybody:
        median = statistics.median(times[tool.name])
        ratio = median / baseline
        missed = missed or ratio < tool.target
        compared = "" if tool.name == OURS else f"  {ratio:5.1f} x raftfleet"
        wanted = f", target {tool.target:g}" if tool.target else ""
        print(f"  {tool.name:<29} median {median:6.2f} s{compared}{wanted}")
    print(f"  load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPUs")
    return int(missed)


if __name__ == "__main__":
    raise SystemExit(main())
