"""Create and remove the cgroup of each sandbox host that runs systemd.

A cgroup is named after its host's network interface, so it can be found without the state file. It
is created in the unified hierarchy with cgroup v2, and in systemd's named hierarchy with cgroup v1.
The host sees its own cgroup as the root.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from raftfleet.errors import SandboxError
from raftfleet.sandbox.model import link_prefix
from raftfleet.sandbox.wait import until

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.sandbox.model import Sandbox, SandboxHost

__all__ = ["entering", "lacking", "make", "remove"]

_ROOT = Path("/sys/fs/cgroup")
_TIMEOUT = 10.0
_ENTER = 'echo $$ >"$0/cgroup.procs" && exec "$@"'


def hierarchy() -> Path | None:
    """Return the root of the cgroup hierarchy for systemd hosts, or None if there is none."""
    if (_ROOT / "cgroup.controllers").exists():
        return _ROOT
    named = _ROOT / "systemd"
    return named if (named / "cgroup.procs").exists() else None


def lacking() -> Iterator[tuple[str, str]]:
    """Yield (problem, remedy) if this machine has no writable cgroup hierarchy for systemd."""
    place = hierarchy()
    if place is None:
        yield (
            "no control groups for systemd: /sys/fs/cgroup is not cgroup2 and has no systemd/",
            f"mkdir {_ROOT}/systemd && mount -t cgroup -o none,name=systemd cgroup {_ROOT}/systemd",
        )
    elif not os.access(place, os.W_OK):
        yield f"{place} is read-only", "in a container, start it with --privileged"


def make(sandbox: Sandbox) -> None:
    """Create a cgroup for each host of a sandbox."""
    place = hierarchy()
    if place is None:
        raise SandboxError("; ".join(problem for problem, _ in lacking()))
    for host in sandbox.hosts:
        try:
            (place / host.link).mkdir(exist_ok=True)
        except OSError as problem:
            raise SandboxError(f"no control group for host {host.name}: {problem}") from None


def entering(host: SandboxHost) -> tuple[str, ...]:
    """Return the command prefix that runs a command in a host's cgroup."""
    return ("sh", "-c", _ENTER, str((hierarchy() or _ROOT) / host.link))


def remove(name: str) -> list[str]:
    """Remove the cgroups of a sandbox whose processes have exited, and return their names."""
    place = hierarchy()
    found = sorted(place.glob(f"{link_prefix(name)}-*")) if place else []

    def look() -> str | None:
        left = [group for group in found if not _removed(group)]
        return f"{len(left)} groups in use" if left else None

    until(look, seconds=_TIMEOUT, what=f"end of the control groups of sandbox {name}")
    return [group.name for group in found]


def _removed(group: Path) -> bool:
    """Remove a cgroup and its descendants. Return False if any still contains a process."""
    for folder, _, _ in os.walk(group, topdown=False):
        with suppress(FileNotFoundError):
            try:
                Path(folder).rmdir()
            except OSError:
                return False
    return not group.exists()
