"""Measure how run time scales with the number of hosts, for commands and for templates.

    python -m tests.bench.bench_scale [--hosts 250] [--names 4] [--inventory 1000]

Each sandbox host has several inventory names, each with its own connection. Run time must grow at
most linearly.

A template with 200 variables is then rendered for every host of a large local inventory, both with
a lookup and into files, and compared with ansible-playbook. ``--inventory 0`` skips this part.
Requires root.

Measured on two cores, for 1,000 hosts: the lookups take 2.85 s against ansible-playbook's 77.4 s,
and the files 6.84 s against 335.4 s. With Python 3.11, the commands took 112 s.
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

from tests.bench.bench_playbook import lay_out, surroundings
from tests.bench.peers import peer
from tests.bench.sandboxes import many_hosts, timed

VARIABLES = 200
MOST_SECONDS = 5.0
OURS = (sys.executable, "-m", "raftfleet", "play")


def play(folder: Path, *more: str, program: tuple[str, ...] = OURS, rounds: int = 3) -> float:
    """Return the median run time of the playbook in seconds. Raise an error if a run fails."""
    command = [*program, "-i", "hosts.yml", "play.yml", *more]

    def run() -> None:
        subprocess.run(
            command, cwd=folder, env=surroundings(folder), check=True, stdout=subprocess.DEVNULL
        )

    return statistics.median(timed(run) for _ in range(rounds))


def growth(count: int, names: int) -> bool:
    """Time ten commands on increasing numbers of hosts. Return True if growth is superlinear."""
    missed = False
    with many_hosts(count) as made, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        lay_out(folder, *made, tasks=10, names=names)
        play(folder, rounds=1)
        least = 0.0
        for times in sorted({1, max(1, names // 2), names}):
            took = play(folder, "--limit", f"all[0:{times * count - 1}]")
            least = least or took
            missed = missed or took > least * times
            print(f"  {times * count} hosts: {took:.2f} s, {took / least:.1f} x, ", end="")
            print(f"target: at most {times} x")
    return missed


def afresh(folder: Path, *program: str) -> float:
    """Return the seconds of one run, after removing the files of earlier runs."""
    for file in folder.glob("h[0-9]*"):
        file.unlink()
    return play(folder, program=program or OURS, rounds=1)


def templates(count: int) -> bool:
    """Time the rendering of a template for every host. Return True if it misses its target."""
    names = [f"variable_{number}" for number in range(VARIABLES)]
    rendered = {"set_fact": {"rendered": "{{ lookup('template', 'all.j2') }}"}}
    written = {"template": {"src": "all.j2", "dest": "{{ playbook_dir }}/{{ inventory_hostname }}"}}
    missed = False
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "ansible.cfg").write_text("")
        variables = {
            variable: f"value of {variable} on {{{{ inventory_hostname }}}}" for variable in names
        }
        hosts = {
            f"h{number}": {
                "ansible_connection": "local",
                "ansible_python_interpreter": "/usr/bin/python3",
            }
            for number in range(count)
        }
        (folder / "hosts.yml").write_text(json.dumps({"all": {"hosts": hosts, "vars": variables}}))
        (folder / "all.j2").write_text(
            "".join(f"{variable} = {{{{ {variable} }}}}\n" for variable in names)
        )
        for what, step in (("a lookup", rendered), ("separate files", written)):
            plays = [{"hosts": "all", "gather_facts": False, "tasks": [step]}]
            (folder / "play.yml").write_text(json.dumps(plays))
            took = statistics.median(afresh(folder) for _ in range(3))
            theirs = afresh(folder, peer("ansible-playbook"))
            print(f"  a template of {VARIABLES} variables for {count} hosts, {what}: ", end="")
            print(
                f"{took:.2f} s (ansible-playbook {theirs:.1f} s, {theirs / took:.1f} x), ", end=""
            )
            print(f"target: under {MOST_SECONDS:g} s for 1000")
            missed = missed or took > MOST_SECONDS * count / 1000
    return missed


def main() -> int:
    """Run the benchmark. Return 1 if any measurement misses its target."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--hosts", type=int, default=250)
    parser.add_argument("--names", type=int, default=4)
    parser.add_argument("--inventory", type=int, default=1000)
    arguments = parser.parse_args()
    print(f"  load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPUs")
    missed = [growth(arguments.hosts, arguments.names)]
    if arguments.inventory:
        missed.append(templates(arguments.inventory))
    print(f"  load average {os.getloadavg()[0]:.1f} afterwards")
    return int(any(missed))


if __name__ == "__main__":
    raise SystemExit(main())
