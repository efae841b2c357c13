"""Pack the simulator into one executable file that is deployed like the real broker binary.

The file is a zip archive with a ``#!`` line, and contains the sources and their bytecode. The
bytecode halves the startup time on a host that has the same Python version as the controller. Other
Python versions ignore the bytecode. One Python version always builds an identical file, so the
copies on different hosts can be compared by checksum.
"""

from __future__ import annotations

import importlib.util
import io
import marshal
import zipfile
from functools import cache
from pathlib import Path

__all__ = ["bundle"]

INTERPRETER = b"#!/usr/bin/env -S python3 -IS\n"
"""Skipping site packages speeds up startup, which shortens the time without signal handlers."""
PACKAGE = "simulator"
START = """\
import signal
import sys

if sys.version_info < (3, 11):
    sys.exit("the simulator needs Python 3.11 or newer, but the host has " + sys.version.split()[0])
if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # an early Ctrl-C kills, as it does a binary

from simulator.main import main

main()
"""
EPOCH = (1980, 1, 1, 0, 0, 0)
MODE = 0o100644 << 16
UNCHECKED = (1).to_bytes(4, "little")
"""The .pyc flags for hash-based bytecode that is not checked against its source (PEP 552)."""


@cache
def bundle() -> bytes:
    """Return the contents of the simulator's executable file."""
    buffer = io.BytesIO()
    buffer.write(INTERPRETER)
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_STORED) as archive:
        for name, content in sorted(_members().items()):
            entry = zipfile.ZipInfo(name, EPOCH)
            entry.create_system = 3
            entry.external_attr = MODE
            archive.writestr(entry, content)
    return buffer.getvalue()


def _members() -> dict[str, bytes]:
    here = Path(__file__)
    members = {"__main__.py": START.encode()}
    for path in here.parent.glob("*.py"):
        if path != here:
            name = f"{PACKAGE}/{path.name}"
            members[name] = path.read_bytes()
            members[f"{name}c"] = _bytecode(name, members[name])
    return members


def _bytecode(name: str, source: bytes) -> bytes:
    """Compile Python source to a .pyc file."""
    code = compile(source, name, "exec", dont_inherit=True)
    checksum = importlib.util.source_hash(source)
    return b"".join([importlib.util.MAGIC_NUMBER, UNCHECKED, checksum, marshal.dumps(code)])
