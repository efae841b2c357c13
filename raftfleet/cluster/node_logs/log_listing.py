"""Parses a host's listing of a node's log files."""

import re
from collections.abc import Iterator
from datetime import UTC, timedelta, timezone

from raftfleet.util.record import Record
lazy from raftfleet.cluster.hosts.host_shell import Reply

__all__ = ["Listing", "LogFile", "parse_unreadable_log"]

_HEAD = 256


class LogFile(Record, frozen=True):
    """A log file on the host. ``path`` is absolute or relative to the node's home directory.

    ``head`` is a checksum of its first 256 bytes, or "-" if unknown.
    """

    inode: int
    size: int
    modified: int
    head: str
    path: str

    def continues(self, before: LogFile | None) -> bool:
        """Return whether this file has only grown since it was listed as ``before``."""
        if before is None or before.inode != self.inode or before.size > self.size:
            return False
        return "-" in {self.head, before.head} or before.size < _HEAD or self.head == before.head


class Listing(Record, frozen=True):
    """A node's log files as its host lists them, and the paths that cannot be read.

    ``output`` is the file with the node's stderr, if that is a readable regular file.
    """

    files: tuple[LogFile, ...]
    beside: dict[int, LogFile]
    unreadable: tuple[str, ...]
    closed: tuple[str, ...]
    unmatched: tuple[str, ...]
    disk_full: bool
    zone: timezone
    output: LogFile | None

    @classmethod
    def of(cls, reply: Reply) -> Listing:
        """Parse the output of `logs.sh`."""
        files = {file.inode: file for file in map(_file, reply.all("file"))}
        beside = {file.inode: file for file in map(_file, reply.all("beside"))}
        unmatched = tuple(reply.all("no")) + tuple(reply.all("no_home"))
        return cls(
            tuple(files.values()),
            beside,
            tuple(reply.all("unreadable")),
            tuple(dict.fromkeys(reply.all("closed"))),
            unmatched,
            "full" in reply,
            _zone(reply.last("zone", "")),
            next(map(_file, reply.all("output")), None),
        )

    @property
    def output_is_log(self) -> bool:
        """Whether the node's stderr goes to one of its log files."""
        return any(self.output and file.inode == self.output.inode for file in self.files)

    def not_read(self) -> Iterator[tuple[str, str]]:
        """Yield each log path that cannot be read on the host, with the reason."""
        yield from ((pattern, "no such file on the host") for pattern in self.unmatched)
        yield from ((path, "not a readable file") for path in self.unreadable)
        for line in self.closed:
            path, why, hint = parse_unreadable_log(line)
            yield path, f"{why}: {hint}"


def _file(line: str) -> LogFile:
    inode, size, modified, head, path = line.split(" ", 4)
    return LogFile(int(inode), int(size), int(modified), head, path)


def _zone(offset: str) -> timezone:
    """Parse a UTC offset from `date +%z`, such as +0530. Return UTC if it is invalid."""
    match = re.fullmatch(r"([+-])(\d\d)(\d\d)", offset)
    if not match:
        return UTC
    ahead = timedelta(hours=int(match[2]), minutes=int(match[3]))
    return timezone(-ahead if match[1] == "-" else ahead)


def parse_unreadable_log(line: str) -> tuple[str, str, str]:
    """Parse a host's report of an unreadable log into its path, the reason and a hint."""
    group, _, path = line.partition(" ")
    if group == "root":
        return (
            path,
            "only root may read it",
            "log in as root, or make it readable for a group of the login user",
        )
    return path, f"only its group {group} may read it", f"usermod -aG {group} LOGIN, on each host"
