"""Searches directories on a host and filters the results, for the `find` module.

The host lists files with find(1) and prints their metadata with stat(1). A random marker precedes
each record, so that a file name cannot be mistaken for the start of a record.
"""

from __future__ import annotations

import fnmatch
import posixpath
import re
import secrets
import stat
import tempfile
from pathlib import Path, PurePosixPath
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from msgspec import field

from raftfleet.errors import TaskError
from raftfleet.modules.on_host import failure_reason, word
from raftfleet.record import Record

from . import attributes
from .edit_text import compiled
from .remote_file import FORMAT, Remote, described_by

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from raftfleet.modules.on_host import OnHost

__all__ = ["EVERYTHING", "Contents", "Filter", "FoundFiles", "checksums", "find_files"]


_ERROR_LINE: Final = re.compile(r"find: ['`\"]?(?P<path>.+?)['\"]?: (?P<why>[^:]+)")
_SUMS_AT_ONCE: Final = 500


class FoundFiles(Record, frozen=True):
    """The result of a directory search.

    ``now`` is the time on the host. ``skipped`` maps each unreadable path to the reason.
    """

    found: Sequence[Remote] = ()
    examined: int = 0
    now: float = 0.0
    skipped: Mapping[str, str] = field(default_factory=dict)


def find_files(host: OnHost, path: str, wanted: Filter) -> FoundFiles:
    """Return the metadata of the files below a directory that pass the find(1) tests."""
    mark = secrets.token_hex(8)
    levels = "" if wanted.levels is None else f" -maxdepth {wanted.levels}"
    option = "-L " if wanted.follow else ""
    count = f"-exec sh -c 'echo \"{mark}=$#\"' sh {{}} +"
    describe = f"-exec stat -c '{mark}:{FORMAT}/%n' -- {{}} +"
    # A trailing slash makes find follow a symlink to a directory.
    top = f"{word(path).removesuffix('/')}/"
    line = (
        f"export LC_ALL=C; [ -d {word(path)} ] || {{ echo 'is not a directory' >&2; exit 9; }}; "
        f'echo "{mark}@$(date +%s)"; '
        f"find {option}{top} -mindepth 1{levels} {count} {wanted.tests()} {describe}"
    )
    outcome = host.run(line)
    if getattr(outcome, "status", None) == 9:
        return FoundFiles(skipped={path: f"'{path}' is not a directory"})
    if outcome.truncated:
        raise TaskError(
            f"there are too many files below {path} to list",
            hint="limit the search with patterns, depth or hidden",
        )
    if mark.encode() not in outcome.stdout:
        raise TaskError(f"cannot look through {path}: {failure_reason(outcome)}")
    return _read(outcome.stdout.decode("utf-8", "surrogateescape"), mark, outcome.err, path)


def _read(output: str, mark: str, complaints: str, path: str) -> FoundFiles:
    found: list[Remote] = []
    examined, now = 0, 0.0
    for record in output.split(mark)[1:]:
        kind, text = record[0], record[1:].removesuffix("\n")
        if kind == "=":
            examined += int(text)
        elif kind == "@":
            now = float(text)
        else:
            described, name = text.split("/", 12)[:12], text.split("/", 12)[12]
            name = posixpath.normpath(name if path.startswith("/") else name.removeprefix("./"))
            found.append(described_by(name, "/".join(described)))
    skipped = {}
    for line in complaints.splitlines():
        if problem := _ERROR_LINE.fullmatch(line):
            skipped[posixpath.normpath(problem["path"])] = problem["why"]
    return FoundFiles(found, examined, now, skipped)


def checksums(host: OnHost, files: Sequence[Remote], algorithm: str) -> dict[str, dict[str, str]]:
    """Return the checksums of the given files by path, skipping all but regular files."""
    regular = [one.path for one in files if one.is_file]
    sums: dict[str, dict[str, str]] = {}
    for start in range(0, len(regular), _SUMS_AT_ONCE):
        some = regular[start : start + _SUMS_AT_ONCE]
        script = "".join(f"{algorithm}sum <{word(one)} || echo -\n" for one in some)
        outcome = host.run(
            "exec sh -s 2>/dev/null", stdin=script.encode("utf-8", "surrogateescape")
        )
        for one, line in zip(some, outcome.out.splitlines(), strict=False):
            if line != "-":
                sums[one] = {"checksum": line.split(" ", 1)[0]}
    return sums


_SECONDS: Final = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
_BYTES: Final = {"": 1, "b": 1, "k": 2**10, "m": 2**20, "g": 2**30, "t": 2**40}
_TYPES: Final = {"file": "f", "directory": "d", "link": "l"}
_IS: Final[Mapping[str, Callable[[int], bool]]] = {
    "file": stat.S_ISREG,
    "directory": stat.S_ISDIR,
    "link": stat.S_ISLNK,
    "any": lambda _: True,
}


class Filter(Record, frozen=True, kw_only=True):
    """The `find` criteria on a file's name and metadata. A negative size or age means "at most"."""

    patterns: tuple[re.Pattern[str], ...]
    excludes: tuple[re.Pattern[str], ...]
    globs: tuple[str, ...]
    file_type: str
    levels: int | None
    hidden: bool
    follow: bool
    size: int | None
    age: int | None
    age_stamp: str
    mode: str | None
    exact_mode: bool

    @classmethod
    def of(cls, arguments: Mapping[str, Any]) -> Filter:
        """Build the filter from a task's arguments. Raise `TaskError` if one is invalid."""
        regex = arguments["use_regex"]
        globs = [] if regex else [str(one) for one in arguments["patterns"]]
        limit, depth = arguments["limit"], arguments["depth"]
        if limit is not None and limit <= 0:
            raise TaskError("limit must be a number above 0")
        return cls(
            patterns=_patterns(arguments["patterns"], "patterns", regex=regex),
            excludes=_patterns(arguments["excludes"], "excludes", regex=regex),
            globs=tuple(globs),
            file_type=arguments["file_type"],
            levels=(depth or None) if arguments["recurse"] else 1,
            hidden=arguments["hidden"],
            follow=arguments["follow"],
            size=_amount("size", arguments["size"], _BYTES),
            age=_amount("age", arguments["age"], _SECONDS),
            age_stamp=arguments["age_stamp"],
            mode=arguments["mode"],
            exact_mode=arguments["exact_mode"],
        )

    def tests(self) -> str:
        """Return find(1) tests that narrow the search without dropping a file that `accepts` keeps."""
        tests = [] if self.hidden else ["! -name '.*'"]
        if self.file_type in _TYPES and not self.follow:
            tests.append(f"-type {_TYPES[self.file_type]}")
        # In BusyBox a wildcard does not match a leading dot.
        if self.globs and not self.hidden and not any("\\" in one for one in self.globs):
            names = " -o ".join(f"-name {quote(one)}" for one in self.globs)
            tests.append(f"\\( {names} \\)")
        return " ".join(tests)

    def accepts(self, one: Remote, now: float) -> bool:
        """Return whether a file meets the criteria."""
        name = posixpath.basename(one.path)
        if self.patterns and not any(wanted.match(name) for wanted in self.patterns):
            return False
        if any(unwanted.match(name) for unwanted in self.excludes):
            return False
        if not self.hidden and name.startswith("."):
            return False
        if not _IS[self.file_type](one.mode) or not self._has_mode(one):
            return False
        times = {"mtime": one.modified, "atime": one.accessed, "ctime": one.changed}
        if not _reaches(now - times[self.age_stamp], self.age):
            return False
        return not one.is_file or _reaches(one.size, self.size)

    def _has_mode(self, one: Remote) -> bool:
        if self.mode is None:
            return True
        wanted = attributes.resolve_mode(self.mode, 0)
        has = one.mode & 0o7777
        return has == wanted if self.exact_mode else bool(has & wanted)


EVERYTHING: Final = Filter(
    patterns=(),
    excludes=(),
    globs=(),
    file_type="any",
    levels=None,
    hidden=True,
    follow=False,
    size=None,
    age=None,
    age_stamp="mtime",
    mode=None,
    exact_mode=True,
)


def _patterns(given: Iterable[Any], name: str, *, regex: bool) -> tuple[re.Pattern[str], ...]:
    words = map(str, given)
    return tuple(compiled(one if regex else fnmatch.translate(one), name) for one in words)


def _amount(name: str, text: str | None, units: Mapping[str, int]) -> int | None:
    if text is None:
        return None
    found = re.fullmatch(r"(-?\d+)([a-z]?)", text.lower())
    if found is None or found[2] not in units:
        known = ", ".join(filter(None, units))
        raise TaskError(f"{name} {text!r} is not a number followed by one of {known}")
    return int(found[1]) * units[found[2]]


def _reaches(value: float, wanted: int | None) -> bool:
    """Return whether a value is at least the threshold. A negative threshold means "at most"."""
    if wanted is None:
        return True
    return value >= wanted if wanted >= 0 else value <= -wanted


class Contents(Record, frozen=True):
    """The `contains` criterion of `find`. Without a pattern, every file matches."""

    wanted: re.Pattern[str] | None
    whole: bool
    encoding: str

    @classmethod
    def of(cls, arguments: Mapping[str, Any]) -> Contents:
        """Build the criterion from a task's arguments."""
        expression = arguments["contains"]
        applies = expression is not None and arguments["file_type"] == "file"
        wanted = compiled(expression, "contains") if applies else None
        return cls(wanted, arguments["read_whole_file"], arguments["encoding"])

    def match(self, host: OnHost, one: Remote) -> bool:
        """Fetch a file and return whether its content matches. An unreadable file never does."""
        if self.wanted is None:
            return True
        with tempfile.TemporaryDirectory(prefix="raftfleet-") as folder:
            here = Path(folder, "content")
            become, where = host.context.become, PurePosixPath(one.path)
            try:
                host.transport.get(where, here, timeout=host.left, become=become)
            except TaskError:
                return False
            try:
                return self._in(here)
            except LookupError as error:
                raise TaskError(f"encoding: {error}") from error

    def _in(self, here: Path) -> bool:
        assert self.wanted is not None  # noqa: S101 - checked above
        with here.open(encoding=self.encoding, errors="surrogateescape") as file:
            if self.whole:
                return self.wanted.search(file.read()) is not None
            return any(self.wanted.match(line) for line in file)
