"""Cut the links between this machine and sandbox hosts, inside the hosts' own network only.

The hosts still reach each other: only packets between them and the controller are dropped,
silently, as if a cable were unplugged.
"""

from __future__ import annotations

import os
import subprocess
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from raftfleet.sandbox import Sandbox, SandboxHost

TABLE = "raftfleet_test"
RULES = """
table inet {table} {{
  chain from_controller {{ type filter hook input priority -300; ip saddr {controller} drop; }}
  chain to_controller {{ type filter hook output priority -300; ip daddr {controller} drop; }}
}}
"""


def in_network(host: SandboxHost, *command: str, given: str = "") -> str:
    """Run a command in a sandbox host's network namespace and return its output."""
    theirs = Path(f"/proc/{host.init_pid}/ns/net").stat()
    assert not os.path.samestat(theirs, Path("/proc/self/ns/net").stat()), (
        "the machine's own network"
    )
    enter = ["nsenter", "--target", str(host.init_pid), "--net"]
    return subprocess.run(
        [*enter, *command], input=given, text=True, check=True, stdout=subprocess.PIPE
    ).stdout


def nft(host: SandboxHost, *words: str, rules: str = "") -> str:
    """Run nft in a sandbox host's network namespace."""
    return in_network(host, "nft", *(words or ("-f", "-")), given=rules)


@contextmanager
def cut_links(made: Sandbox, names: Iterable[str] | None = None) -> Iterator[None]:
    """Drop all packets between the controller and the named hosts (default: all) in the block."""
    chosen = [host for host in made.hosts if names is None or host.name in names]
    try:
        for host in chosen:
            nft(host, rules=RULES.format(table=TABLE, controller=made.gateway))
        yield
    finally:
        for host in chosen:
            nft(host, rules=f"add table inet {TABLE}\ndelete table inet {TABLE}")
