"""Replace a string in a stopped ZooKeeper server's transaction logs and fix the checksums."""

from __future__ import annotations

import struct
import sys
import zlib
from pathlib import Path

HEADER = 16
"""Size of the log header. Each record is preceded by checksum and length and followed by a byte."""


def main(folder: str, old: str, new: str) -> None:
    changed = 0
    for path in Path(folder).glob("log.*"):
        log, at = bytearray(path.read_bytes()), HEADER
        while at + 12 <= len(log):
            checksum, length = struct.unpack_from(">qi", log, at)
            if not checksum:
                break
            record = bytes(log[at + 12 : at + 12 + length])
            if old.encode() in record:
                record, changed = record.replace(old.encode(), new.encode()), changed + 1
                log[at + 12 : at + 12 + length] = record
                struct.pack_into(">q", log, at, zlib.adler32(record))
            at += 12 + length + 1
        path.write_bytes(log)
    sys.exit(f"{old!r} is in no log" if not changed else 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
