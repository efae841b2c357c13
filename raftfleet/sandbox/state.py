"""Store each sandbox's state in a directory of its own, and lock it against concurrent changes.

These rules let ``down`` find every resource after a SIGKILL at any point:

* A sandbox's directory is renamed into place with its state file already inside.
* Every resource is recorded before it is created.
* A process that creates or removes a sandbox locks its directory until it and its children exit.
* The directory is renamed away atomically after everything else has been removed.

Names and subnets are allocated and freed under one lock for all sandboxes, the registry lock. To
avoid deadlocks, a directory is locked before the registry. A new directory is exempt, because no
other process can see it yet.
"""

from __future__ import annotations

import fcntl
import os
import shutil
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

import msgspec

from raftfleet.errors import SandboxError
from raftfleet.sandbox.model import HOME, Sandbox
from raftfleet.sandbox.wait import until

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

__all__ = [
    "directories",
    "erase",
    "locked",
    "publish",
    "read",
    "registered",
    "registry_lock",
    "subnets",
    "sweep",
    "write",
]

_STATE_FILE = "state.json"
_NEW, _GONE = ".new-", ".gone-"


def registered() -> list[str]:
    """Return the sorted names of all sandboxes, including incomplete ones."""
    try:
        return sorted(entry.name for entry in HOME.iterdir() if not entry.name.startswith("."))
    except FileNotFoundError:
        return []
    except PermissionError:
        raise SandboxError(
            f"the sandboxes in {HOME} belong to another user",
            hint="set XDG_RUNTIME_DIR to a directory that you own",
        ) from None


def read(name: str) -> Sandbox | None:
    """Return a sandbox's stored state, or None if the state file is missing or corrupt."""
    with suppress(FileNotFoundError, NotADirectoryError, msgspec.DecodeError):
        return msgspec.json.decode((HOME / name / _STATE_FILE).read_bytes(), type=Sandbox)
    return None


def write(sandbox: Sandbox, directory: Path | None = None) -> Sandbox:
    """Replace a sandbox's state file atomically, and return the sandbox."""
    directory = directory or sandbox.directory
    draft = directory / f"{_STATE_FILE}.new"
    draft.write_bytes(msgspec.json.format(msgspec.json.encode(sandbox), indent=1) + b"\n")
    draft.replace(directory / _STATE_FILE)
    return sandbox


@contextmanager
def locked(name: str, *, seconds: float = 30.0) -> Iterator[int | None]:
    """Lock a sandbox's directory and yield the descriptor, which child processes can inherit.

    Yields None if the directory does not exist. Raises SandboxError if the lock is not acquired
    within ``seconds``.
    """
    descriptor: int | None = None

    def try_lock() -> str | None:
        nonlocal descriptor
        with suppress(FileNotFoundError):
            descriptor = os.open(HOME / name, os.O_RDONLY | os.O_DIRECTORY)
            if not _take(descriptor) or not _is_at(descriptor, HOME / name):
                os.close(descriptor)
                descriptor = None
                return "another process is creating or removing it"
        return None

    until(
        try_lock,
        seconds=seconds,
        what=f"the lock of sandbox {name}",
        hint="try again when the other process has finished",
    )
    try:
        yield descriptor
    finally:
        if descriptor is not None:
            os.close(descriptor)


@contextmanager
def registry_lock(*, seconds: float = 20.0) -> Iterator[int]:
    """Hold the registry lock, which protects the allocation of sandbox names and subnets."""
    HOME.mkdir(mode=0o700, parents=True, exist_ok=True)
    descriptor = os.open(HOME, os.O_RDONLY | os.O_DIRECTORY)
    try:
        until(
            lambda: None if _take(descriptor) else "held by another process",
            seconds=seconds,
            what=f"the lock of {HOME}",
        )
        yield descriptor
    finally:
        os.close(descriptor)


def subnets() -> set[str]:
    """Return the subnets of all sandboxes. The caller must hold `registry_lock`."""
    records = (read(name) for name in registered())
    return {record.subnet for record in records if record}


def publish(sandbox: Sandbox) -> int:
    """Create a sandbox's directory and state file. Return a descriptor that locks the directory.

    The caller must hold `registry_lock`.
    """
    draft = HOME / f"{_NEW}{sandbox.name}"
    draft.mkdir(mode=0o700)
    descriptor = os.open(draft, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)  # never blocks, because the directory is new
        write(sandbox, draft)
        draft.rename(sandbox.directory)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def directories(name: str) -> list[Path]:
    """Return the permanent path and the temporary paths of a sandbox's state directory."""
    return [HOME / f"{stage}{name}" for stage in ("", _NEW, _GONE)]


def erase(name: str) -> bool:
    """Remove a sandbox's directory and return whether it existed.

    The caller must hold `registry_lock`.
    """
    gone = HOME / f"{_GONE}{name}"
    try:
        (HOME / name).rename(gone)
        shutil.rmtree(gone)
    except FileNotFoundError:
        return False
    except OSError as problem:
        raise SandboxError(f"cannot remove the directory of sandbox {name}: {problem}") from None
    return True


def sweep() -> list[str]:
    """Delete the temporary directories of interrupted ``up`` or ``down`` calls. Return their names.

    The caller must hold `registry_lock`. A directory that still contains a mount is skipped, and is
    removed later by ``raftfleet sandbox down`` for that sandbox.
    """
    swept = []
    for entry in HOME.iterdir():
        if entry.name.startswith((_NEW, _GONE)):
            with suppress(OSError):
                shutil.rmtree(entry)
                swept.append(entry.name)
    return swept


def _take(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _is_at(descriptor: int, path: Path) -> bool:
    """Return whether an open directory is still at this path. It may have been removed."""
    try:
        return os.path.samestat(os.fstat(descriptor), path.stat())
    except FileNotFoundError:
        return False
