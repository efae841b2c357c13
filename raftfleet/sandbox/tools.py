"""Check the binaries and kernel features that sandbox hosts need, and run those binaries."""

from __future__ import annotations

import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from raftfleet.errors import SandboxError
from raftfleet.sandbox import cgroups, owner

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = [
    "APT_LINE",
    "ENVIRONMENT",
    "call",
    "call_all",
    "lacking_programs",
    "refuse",
    "require_machine",
    "require_root",
    "require_systemd",
]

APT_LINE = "apt-get install openssh-server iproute2 util-linux"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
"""The environment of sandbox processes. The caller's is not inherited, as it may hold secrets."""

_PROGRAMS = (
    *(
        "cp",
        "env",
        "hostname",
        "ip",
        "mount",
        "pivot_root",
        "setpriv",
        "setsid",
        "sh",
        "ssh",
        "ssh-keygen",
    ),
    *("sshd", "tail", "umount", "unshare"),
)
_NAMESPACES = ("cgroup", "ipc", "mnt", "net", "pid", "time", "uts")
_CAPABILITIES = {"CAP_NET_ADMIN": 12, "CAP_SYS_ADMIN": 21, "CAP_SYS_TIME": 25, "CAP_MKNOD": 27}
_TIMEOUT = 20.0
_SYSTEMD = "/lib/systemd/systemd"
_SYSTEMD_APT = "apt-get install systemd"


def require_root() -> None:
    """Raise SandboxError unless this process has the capabilities to create and remove hosts."""
    refuse(list(_lacking_rights()))


def require_machine() -> None:
    """Raise a SandboxError that lists every unmet requirement for sandbox hosts, if any."""
    refuse([*_lacking_rights(), *lacking_programs(), *_lacking_kernel()])


def require_systemd() -> None:
    """Raise a SandboxError that lists every unmet requirement for systemd hosts, if any."""
    if owner.ROOTLESS or owner.INSIDE:
        raise SandboxError(
            "hosts with systemd need root: an ordinary user's hosts have no control groups",
            hint="run the same command as root (sudo), or leave out --init systemd",
        )
    lacking = [] if Path(_SYSTEMD).exists() else [(f"{_SYSTEMD} is missing", _SYSTEMD_APT)]
    refuse([*lacking, *cgroups.lacking()])


def refuse(lacking: list[tuple[str, str]]) -> None:
    """Raise a SandboxError for a list of (problem, remedy) pairs, unless it is empty."""
    if lacking:
        raise SandboxError(
            f"no sandbox hosts on this machine: {'; '.join(problem for problem, _ in lacking)}",
            hint="; ".join(remedy for _, remedy in lacking),
        )


def _lacking_rights() -> Iterator[tuple[str, str]]:
    if names := [name for name, bit in _CAPABILITIES.items() if not _effective() >> bit & 1]:
        yield f"this root lacks {', '.join(names)}", "in a container, start it with --privileged"


def lacking_programs() -> Iterator[tuple[str, str]]:
    """Yield (problem, remedy) if binaries that sandbox hosts need are missing."""
    path = ENVIRONMENT["PATH"]
    if missing := [name for name in _PROGRAMS if shutil.which(name, path=path) is None]:
        yield f"programs missing: {', '.join(missing)}", APT_LINE


def _lacking_kernel() -> Iterator[tuple[str, str]]:
    if kinds := [kind for kind in _NAMESPACES if not Path("/proc/self/ns", kind).exists()]:
        yield f"the kernel lacks namespaces: {', '.join(kinds)}", "use Linux 5.6 or newer"
    if owner.INSIDE:
        return
    if not _has_overlay():
        yield "the kernel lacks overlayfs", "use a kernel with CONFIG_OVERLAY_FS"
    if os.path.ismount("/usr"):
        yield (
            "/usr is a file system of its own, and hosts see the root file system alone",
            "use a machine with /usr on the root file system",
        )


def call(argv: Sequence[str], *, keep: int, stdin: str = "") -> str:
    """Run one command and return its stdout. See `call_all` for ``keep`` and errors."""
    return call_all([argv], keep=keep, stdin=stdin)[0]


def call_all(commands: Sequence[Sequence[str]], *, keep: int, stdin: str = "") -> list[str]:
    """Run commands in parallel and return their stdout.

    The commands inherit the lock descriptor ``keep``. If this process is killed, the lock is held
    until they have all exited, so the next holder sees everything they created. Raises SandboxError
    with the stderr of the first command that fails.
    """
    with ExitStack() as ends:
        started = [ends.enter_context(_running(argv, keep)) for argv in commands]
        return [_finish(process, stdin) for process in started]


def _finish(process: subprocess.Popen[str], stdin: str) -> str:
    name = process.args[0] if isinstance(process.args, list) else process.args
    try:
        out, err = process.communicate(stdin, timeout=_TIMEOUT)
    except subprocess.TimeoutExpired:
        raise SandboxError(f"{name!s} did not end within {_TIMEOUT:g} s") from None
    if process.returncode != 0:
        raise SandboxError(f"{name!s}: {err.strip() or f'exit status {process.returncode}'}")
    return out


@contextmanager
def _running(argv: Sequence[str], keep: int) -> Iterator[subprocess.Popen[str]]:
    """Start a command, and kill it when the ``with`` block ends."""
    try:
        process = _start(argv, keep)
    except FileNotFoundError:
        raise SandboxError(f"programs missing: {argv[0]}", hint=APT_LINE) from None
    with process:
        try:
            yield process
        finally:
            process.kill()


def _start(argv: Sequence[str], keep: int) -> subprocess.Popen[str]:
    return subprocess.Popen(
        list(argv),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=ENVIRONMENT,
        pass_fds=(keep,),
        text=True,
    )


def _effective() -> int:
    """Return the effective capabilities of this process as a bit mask."""
    for line in Path("/proc/self/status").read_text(encoding="ascii").splitlines():
        if line.startswith("CapEff:"):
            return int(line.split()[1], 16)
    return 0


def _has_overlay() -> bool:
    """Return whether the kernel supports overlayfs, loading the module if necessary."""
    known = Path("/proc/filesystems")
    if "\toverlay\n" in known.read_text(encoding="ascii"):
        return True
    if modprobe := shutil.which("modprobe", path=ENVIRONMENT["PATH"]):
        subprocess.run([modprobe, "overlay"], check=False, capture_output=True, env=ENVIRONMENT)
    return "\toverlay\n" in known.read_text(encoding="ascii")
