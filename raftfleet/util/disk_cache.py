"""Stores the results of parsing and compiling, which every run would otherwise repeat."""

import hashlib
import marshal
import os
import sys
import tempfile
import zlib
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, Final

__all__ = ["DiskCache", "cache_directory"]

_WRITABLE_BY_OTHERS: Final = 0o022


def cache_directory() -> Path:
    """Return the directory for files that can be deleted at any time."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "raftfleet"


class DiskCache:
    """A cache of built-in values. An entry that cannot be read or written is a cache miss.

    Entries are valid for one version of Python, of the source file ``producer`` that computes them,
    and of the libraries in ``versions``.
    """

    def __init__(self, producer: str, *versions: str) -> None:
        self._producer, self._versions = Path(producer), versions

    def get(self, key: str) -> Any:
        """Return the stored value, or None."""
        with suppress(OSError, RuntimeError, zlib.error):
            path = self._path(key)
            with path.open("rb") as file:
                status = os.fstat(file.fileno())
                # Entries contain code, so no other user may have written or renamed them.
                if status.st_uid == os.geteuid() and not status.st_mode & _WRITABLE_BY_OTHERS:
                    name, _, value = zlib.decompress(file.read()).partition(b" ")
                    if name == path.name.encode():
                        return marshal.loads(value)  # noqa: S302 - as above
        return None

    def set(self, key: str, value: Any, timeout: int | None = None) -> None:
        """Store a value. ``timeout`` is part of Jinja's interface for caches, and is ignored."""
        del timeout
        with suppress(OSError, RuntimeError):
            path = self._path(key)
            if next(filter(Path.exists, path.parents)).stat().st_uid != os.geteuid():
                return  # sudo can keep the HOME of another user
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile(dir=path.parent) as file:
                file.write(zlib.compress(f"{path.name} ".encode() + marshal.dumps(value), 1))
                file.flush()
                path.unlink(missing_ok=True)
                path.hardlink_to(file.name)

    @cached_property
    def _version(self) -> bytes:
        versions = ascii((sys.version, self._versions)).encode()
        return hashlib.sha256(self._producer.read_bytes() + versions).digest()

    def _path(self, key: str) -> Path:
        inputs = self._version + ascii(key).encode()
        return cache_directory().absolute() / "compiled" / hashlib.sha256(inputs).hexdigest()
