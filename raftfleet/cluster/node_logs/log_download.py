"""Downloads and parses a node's log within a size limit and a deadline.

A log that exceeds a limit loses its middle. Its beginning usually shows the first error, and its
end shows the node's final state.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple
lazy from pathlib import PurePosixPath

from raftfleet.cluster.hosts.host_shell import ConnectionBrokenError, HostShell
from raftfleet.errors import TaskError
lazy from raftfleet.util.clock import Deadline

from .log_settings import DEFAULT_MAX_SIZE

__all__ = [
    "Excerpt",
    "download_file",
    "download_output",
    "download_printed",
    "parse_within",
    "shares",
    "time_limit",
]


_SECONDS: Final = 60.0
_BATCH: Final = 1000
_SKIPPED: Final = re.compile(rb"^skipped (\d+)\n", re.MULTILINE)


class Excerpt(NamedTuple):
    """A log's first lines, the number of bytes that were skipped after them, and its last lines.

    If nothing was skipped, ``head`` is the whole log.
    """

    head: bytes
    skipped: int = 0
    tail: bytes = b""

    @property
    def size(self) -> int:
        """The size of the log on the host, including the skipped bytes."""
        return len(self.head) + self.skipped + len(self.tail)

    @property
    def text(self) -> bytes:
        """The downloaded lines, with a marker line in place of the skipped ones."""
        marker = b"[raftfleet skipped %d bytes here]\n" % self.skipped if self.skipped else b""
        return self.head + marker + self.tail


def time_limit(max_size: int) -> float:
    """Return the seconds allowed for collecting a node's logs. They grow with the size limit."""
    return _SECONDS * max(1.0, max_size / DEFAULT_MAX_SIZE)


def shares(sizes: Mapping[int, int], limit: int) -> dict[int, int]:
    """Divide ``limit`` bytes among files of these sizes, so that only the largest are truncated."""
    allowed: dict[int, int] = {}
    for file in sorted(sizes, key=sizes.__getitem__):
        allowed[file] = min(sizes[file], limit // (len(sizes) - len(allowed)))
        limit -= allowed[file]
    return allowed


def download_file(
    shell: HostShell, path: PurePosixPath, start: int, end: int, limit: int, deadline: Deadline
) -> Excerpt:
    """Download at most ``limit`` bytes of a file, from between the offsets ``start`` and ``end``.

    Raises `RaftfleetError` if the file cannot be read before the deadline.
    """

    def read(offset: int, length: int) -> bytes:
        if not length:
            return b""
        part: dict[str, str | float] = {"file": str(path), "offset": offset, "length": ""}
        content = _read(shell, "read_log.sh", length, deadline, **part)
        if len(content) < length:
            raise TaskError(f"{shell.host}: the log file {path} shrank while it was being copied")
        return content

    if end - start <= limit:
        return Excerpt(read(start, end - start))
    half = limit // 2
    head, tail = read(start, half), read(end - half, half)
    head, tail = head[: head.rfind(b"\n") + 1], tail.partition(b"\n")[2]
    return Excerpt(head, end - start - len(head) - len(tail), tail)


def download_output(shell: HostShell, since: str, limit: int, deadline: Deadline) -> Excerpt:
    """Download at most ``limit`` bytes of a node's output since a Unix time, from its supervisor.

    Raises `RaftfleetError` if the output cannot be read before the deadline.
    """
    printed = _read(shell, "output.sh", limit, deadline, since=since)
    if match := _SKIPPED.search(printed):
        return Excerpt(printed[: match.start()], int(match[1]), printed[match.end() :])
    return Excerpt(printed)


def download_printed(
    shell: HostShell, path: PurePosixPath, start: int, end: int, limit: int, deadline: Deadline
) -> bytes:
    """Download the lines without a timestamp from a part of a node's output file.

    The other lines repeat the log, often at debug level, so they stay on the host.
    """
    part: dict[str, str | float] = {"file": str(path), "offset": start, "length": end - start}
    return _read(shell, "read_log.sh", limit, deadline, **part) if end > start else b""


def parse_within[Raw, Parsed](
    lines: Sequence[Raw], parse: Callable[[Sequence[Raw]], Sequence[Parsed]], deadline: Deadline
) -> tuple[list[Parsed], int]:
    """Parse log lines in batches, from both ends towards the middle, until the deadline.

    Returns the results in the log's order, and the number of lines that were left out. The first
    and the last batch are always parsed.
    """
    head: list[Parsed] = []
    tail: list[Parsed] = []
    start, end = 0, len(lines)
    while start < end and not (start and deadline.passed):
        head += parse(lines[start : min(start + _BATCH, end)])
        start = min(start + _BATCH, end)
        tail[:0] = parse(lines[max(start, end - _BATCH) : end])
        end = max(start, end - _BATCH)
    return head + tail, end - start


def _read(
    shell: HostShell, script: str, limit: int, deadline: Deadline, **variables: str | float
) -> bytes:
    try:
        if not deadline.passed:
            return shell.read(script, timeout=deadline.left, limit=limit, **variables)
    except ConnectionBrokenError:
        if not deadline.passed:
            raise
    raise TaskError(f"copying the node's logs took longer than the limit of {deadline.seconds:g} s")
