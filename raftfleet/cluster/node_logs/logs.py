"""Collects the lines that were added to the nodes' logs since the last collection.

A file is identified by its inode, so a rotated log is read to its end under its new name. If a file
cannot be read, or exceeds the limits on size and time, the journal records that lines are missing.
Users' data is masked as soon as it is downloaded, so log rules and stored copies see the same lines.
"""

import re
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import cache, cached_property
from itertools import islice
from pathlib import PurePosixPath

from msgspec.structs import replace

from raftfleet.cluster.concurrently import on_each
from raftfleet.cluster.process.node_process import CONSOLE
from raftfleet.domain.log_rules import LogVerdict
from raftfleet.errors import RaftfleetError, TaskError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.systems.log_tally import Line
from raftfleet.systems.log_values import mask_values
from raftfleet.systems.protocol import OUTPUT, System
from raftfleet.util.addresses import controller_addresses, is_ip_address, is_loopback
from raftfleet.util.clock import Deadline, SystemClock
from raftfleet.util.sizes import format_size
from raftfleet.util.threads import alongside
lazy from raftfleet.cluster.hosts.host_clocks import HostClocks
lazy from raftfleet.cluster.hosts.host_shell import HostShell
lazy from raftfleet.cluster.supervisors.external import ExternalSupervisor, OutputLine
lazy from raftfleet.domain.values import Interval, NodeIdentity
lazy from raftfleet.transport.protocol import Stream

from .log_copies import LogCopies, relative_path
from .log_download import (
    Excerpt,
    download_file,
    download_output,
    parse_within,
    shares,
    time_limit,
)
from .log_listing import Listing, LogFile
from .log_parser import LogParser
from .log_settings import max_log_size
from .output_file import OutputFile

__all__ = ["NodeLogs", "earlier_errors_of"]

_TIMEOUT = 10.0
_ADDRESS = re.compile(r"\d+(?:\.\d+){3}|[0-9a-f]+(?::[0-9a-f]*){2,7}")
_LARGE = 1_000_000
"""The bytes of new log lines above which the terminal shows that they are being collected."""
_LATEST = 65536
_LATEST_OUTPUT = 1_000_000  # a supervisor adds metadata to each line
_LATEST_SECONDS = 86400
_RECENT, _RECENT_SECONDS = 262_144, 60
"""The bytes at the end of each log, and the seconds of a supervisor's output, that `recent` reads."""
_EARLIER = 2_000_000
"""The bytes of a log before the drill that are searched for an error."""


class NodeLogs:
    """Collects the lines that one node has added to its logs since the last collection."""

    def __init__(
        self,
        shell: HostShell,
        system: System,
        recorder: Recorder,
        clocks: HostClocks,
        nodes: Sequence[NodeIdentity] = (),
    ) -> None:
        self._shell = shell
        self.node = shell.node
        self._system = system
        self._recorder = recorder
        self._clocks = clocks
        self._nodes = nodes
        self._parser = LogParser(shell, system, recorder, clocks, nodes)
        # `recent` runs in another thread, and a parser has the time zone of its current file.
        self._recent_parser = LogParser(shell, system, recorder, clocks, nodes)
        self._copies = LogCopies(self.node.name, system, recorder)
        self._output = OutputFile(shell, system, recorder, self._parser)
        self._lines: list[Line] = []
        self._before: dict[int, LogFile] = {}
        self._read: dict[int, LogFile] = {}
        self._matched: set[str] = set()
        self._scanned: dict[int, int] | None = None
        self._since = self._remembered = ""
        self._remembered_at = 0.0
        self._logs = system.logs
        self._max_size = max_log_size(shell.node)

    @property
    def _node(self) -> str:
        return self._shell.node.name

    @property
    def _patterns(self) -> tuple[str, ...]:
        files = (self._output.path if path == OUTPUT else path for path in self._configured_files)
        return tuple(filter(None, files))

    @property
    def _output_supervisor(self) -> ExternalSupervisor | None:
        """The unit, container or pod whose captured stdout is the node's log, if there is one."""
        external = self._output.supervisor
        return (
            external
            if external and OUTPUT in self._configured_files and not external.output_file
            else None
        )

    @property
    def _configured_files(self) -> Sequence[str]:
        return self._logs.files(self.node) if self._logs else ()

    def remember(self) -> bool:
        """Save the current size of each log file, so that only later lines are collected.

        Returns False if the node's disk is full, as a warning that its log will be incomplete.
        """
        self._scanned, self._lines = None, []
        try:
            self._parser.collected = self._remembered_at = self._recorder.cluster_state.t
            with alongside(self._list) as listed:
                if self._output_supervisor:
                    self._remembered = str(int(time.time()))  # in case the host is not up yet
                    reply = self._shell.ask("output.sh", timeout=_TIMEOUT, since="")
                    self._remembered = reply.last("now")
                    self._since = self._remembered if "readable" in reply else ""
            listing = listed.result()
            self._before = {file.inode: file for file in listing.files}
            self._read, self._output.read = dict(self._before), listing.output
            self._scanned = {file.inode: file.size for file in listing.files}
            self._matched = {*self._patterns} - {*listing.unmatched}
        except RaftfleetError as error:
            for pattern in self._patterns:
                self._missing(pattern, f"its size before the drill is unknown: {error.message}")
            return True
        return not listing.disk_full

    def follow(self) -> Stream:
        """Start streaming the node's new log lines from its host, like `tail -f`.

        The stream begins with the line ``following``, which signals that tailing has started.
        Raises `TaskError` if the output of an externally managed node cannot be read.
        """
        if self._output_supervisor and not self._since:
            raise _unreadable(self._output_supervisor)
        patterns = () if self._output_supervisor else self._patterns
        home = str(self._shell.node.home)
        return self._shell.follow("follow_log.sh", *patterns, timeout=_TIMEOUT, home=home)

    def latest(self) -> bytes:
        """Return the end of the node's log, which can be empty. Raises `RaftfleetError` on failure."""
        deadline = self._deadline()
        if self._output_supervisor:
            if not self._output_supervisor.keeps_output:
                raise _unreadable(self._output_supervisor)
            now = self._shell.ask("output.sh", timeout=_TIMEOUT, since="").last("now", "0")
            since = str(max(0, int(now) - _LATEST_SECONDS))
            printed = download_output(self._shell, since, _LATEST_OUTPUT, deadline)
            lines = [line.text for line in self._masked_output(printed.text)]
            return "\n".join(lines).encode()[-_LATEST:]
        files = self._list().files
        home = self._shell.node.home
        parts = []
        for file in files:
            path, start = home / file.path, max(0, file.size - _LATEST)
            parts.append(self._download(path, start, file.size, _LATEST, deadline).text)
        return self._system.redact(b"\n".join(parts))

    def uncollected(self) -> bytes:
        """Return the readable part of the lines that `collect` would fetch now.

        The lines are not masked, so a caller stores only the names that its patterns select.
        """
        if self._scanned is None:  # older lines cannot be told apart
            return b""
        shell, limit, deadline, parts = self._shell, self._max_size, self._deadline(), []
        with suppress(RaftfleetError):
            if self._output_supervisor and self._since:
                printed = download_output(shell, self._since, limit, deadline)
                parts.append(_text_of(_output_lines(self._output_supervisor, printed.text)))
            listing = self._list()
            rotated = (file for file in listing.beside.values() if file.inode in self._read)
            for file in dict.fromkeys((*listing.files, *rotated)):
                old, path = self._read.get(file.inode), self.node.home / file.path
                start = old.size if old and file.continues(old) else 0
                parts.append(download_file(shell, path, start, file.size, limit, deadline).text)
        return b"\n".join(parts)

    def new_problems(self) -> list[ev.LogTally]:
        """Return the new lines of the log files that indicate a defect, without recording them.

        A read can fail or skip lines, because `collect` reads everything again.
        """
        problems = {rule.name for rule in self._parser.rules if rule.judge is LogVerdict.PROBLEM}
        scanned, lines = self._scanned, list[Line]()
        if not problems or scanned is None or self._output_supervisor:
            return []
        with suppress(RaftfleetError):
            for file in self._list().files:
                start = min(scanned.get(file.inode, 0), file.size)
                path, deadline = self.node.home / file.path, Deadline.after(_TIMEOUT, SystemClock())
                text = download_file(self._shell, path, start, file.size, _LARGE, deadline).text
                complete, newline, partial = text.rpartition(b"\n")
                scanned[file.inode] = file.size - len(partial)
                lines += self._parser.parse_file_lines([self._copies.masked(complete), newline])
        counts = self._parser.tally(lines)
        return [counted for counted in counts if counted.rule in problems]

    def recent(self, since: float) -> list[ev.LogTally]:
        """Return the lines at the end of the log that are newer than ``since``, without recording them.

        The result is incomplete if the log cannot be read.
        """
        shell, parser, lines = self._shell, self._recent_parser, list[Line]()
        deadline = Deadline.after(_TIMEOUT, SystemClock())
        with suppress(RaftfleetError):
            if self._output_supervisor and self._since:
                elapsed = int(self._recorder.cluster_state.t - self._remembered_at)
                start = int(self._since) + max(0, elapsed - _RECENT_SECONDS)
                printed = download_output(shell, str(start), _LATEST_OUTPUT, deadline)
                output = self._masked_output(printed.head) + self._masked_output(printed.tail)
                lines += (line for _, line in parser.parse_output(output))
            listing = self._list()
            parser.set_host_zone(listing.zone)
            for file in listing.files:
                old, path = self._before.get(file.inode), self.node.home / file.path
                start = max(old.size if old and old.size <= file.size else 0, file.size - _RECENT)
                if start < file.size:
                    text = self._download(path, start, file.size, _RECENT, deadline).text
                    with parser.in_zone_of(file.modified, text):
                        lines += parser.parse_file_lines(text.splitlines(keepends=True))
        # Some products log their timestamps in whole seconds.
        return [*parser.tally(line for line in lines if line.t and line.t > since - 0.5)]

    def messages_in(self, line: bytes) -> Iterator[tuple[float, Interval | None, str]]:
        """Parse a log line, and yield a tuple of three values for each message in it.

        The values are the logged Unix timestamp, the corresponding interval on the controller's
        clock (None if unknown), and the message text.
        """
        if self._output_supervisor:
            printed = _output_lines(self._output_supervisor, line)
            records = [self._parser.record_of(entry) for entry in printed]
        else:
            records = [*self._parser.parse(line)]
        for stamp, _, _, message in records:
            yield stamp, self._parser.written(stamp), message

    def _download(
        self, path: PurePosixPath, start: int, end: int, limit: int, deadline: Deadline
    ) -> Excerpt:
        excerpt = download_file(self._shell, path, start, end, limit, deadline)
        return excerpt._replace(
            head=self._copies.masked(excerpt.head), tail=self._copies.masked(excerpt.tail)
        )

    def _masked_output(self, printed: bytes) -> list[OutputLine]:
        """Parse a supervisor's output, and mask it as a whole, because a statement can span lines."""
        lines = _output_lines(self._output_supervisor, printed) if self._output_supervisor else []
        text = mask_values(self._system.name, "\n".join(line.text for line in lines))
        masked = iter(text.split("\n"))
        return [
            replace(line, text="\n".join(islice(masked, line.text.count("\n") + 1)))
            for line in lines
        ]

    def _list(self) -> Listing:
        home = str(self._shell.node.home)
        reply = self._shell.ask(
            "logs.sh", *self._patterns, timeout=_TIMEOUT, home=home, output=self._output.path
        )
        listing = Listing.of(reply)
        self._parser.set_host_zone(listing.zone)
        return listing

    def earlier_errors(self) -> set[str]:
        """Return the templates of the warnings and errors at the end of the log as it was at `remember`.

        A log that cannot be read has none.
        """
        shell, deadline, lines = self._shell, Deadline.after(_TIMEOUT, SystemClock()), list[Line]()
        with suppress(RaftfleetError):
            if self._output_supervisor and self._since:
                since = int(self._since)
                printed = download_output(shell, str(since - _LATEST_SECONDS), _EARLIER, deadline)
                output = self._masked_output(printed.head) + self._masked_output(printed.tail)
                earlier = [line for line in output if line.time < since]
                lines += (line for _, line in self._parser.parse_output(earlier))
            listing = self._list()
            for file in dict.fromkeys((*listing.files, *listing.beside.values())):
                old = self._before.get(file.inode)
                if old and file.continues(old):
                    path, start = self.node.home / file.path, max(0, old.size - _EARLIER)
                    text = self._download(path, start, old.size, _EARLIER, deadline).text
                    lines += self._parser.parse_file_lines(text.splitlines(keepends=True))
        return {counted.template for counted in self._parser.tally(lines) if counted.examples}

    def collect(self, earlier_errors: Callable[[], Collection[str]] | None = None) -> None:
        """Fetch the node's new log lines and store them in the run directory.

        The journal records the lines that report events such as a snapshot, and how often each of
        the product's known error messages occurred. A log that cannot be fetched is recorded as
        missing and raises no error.

        ``earlier_errors`` replaces this node's own `earlier_errors`. It is called only if the node
        has logged a warning or an error that matches no rule.
        """
        if self._logs is None:
            reason = f"the adapter of {self._system.name} does not implement `logs`"
            self._recorder.record(ev.LogMissing(node=self._node, path="(unknown)", reason=reason))
        try:
            with alongside(self._list) as listed:
                self._clocks.read(self._shell, precise=False)
            listing = listed.result()
        except RaftfleetError as error:
            for pattern in self._patterns:
                self._missing(pattern, error.message)
            return
        if listing.disk_full:
            reason = f"the disk of {self._node} is full, so no more lines are logged"
            self._missing(str(self._shell.node.home), reason)
        for path, reason in listing.not_read():
            # Some products create the next file only when they log their next line.
            self._missing(path, reason, rotated=path in self._matched and path in listing.unmatched)
        due = list(self._due(listing))
        size, deadline = sum(file.size - start for file, start in due), self._deadline()
        what = f"the logs of {self._node} ({format_size(size)}) to be collected"
        with self._recorder.waiting(what, deadline.seconds) if size > _LARGE else nullcontext():
            self._fetch_all(due, deadline)
            if self._output_supervisor:
                self._fetch_output(self._output_supervisor, deadline)
            elif OUTPUT not in self._configured_files:
                self._lines += self._output.new_errors(listing, deadline)
            counts = list(self._parser.tally(self._lines))
            has_errors = any(counted.examples and not counted.rule for counted in counts)
            earlier = (earlier_errors or self.earlier_errors)() if has_errors else ()
            for counted in counts:
                is_old, is_own = counted.template in earlier, self._names_controller(counted)
                self._recorder.record(
                    replace(counted, logged_before=is_old, names_controller=is_own)
                )
        self._lines = []
        self._parser.collected = self._recorder.cluster_state.t

    def _names_controller(self, counted: ev.LogTally) -> bool:
        named = ({*_ADDRESS.findall(example)} & self._controller for example in counted.examples)
        return bool(counted.examples) and all(named)

    @cached_property
    def _controller(self) -> set[str]:
        """The addresses from which the controller reaches the nodes, unless they share a machine."""
        addresses = {node.address for node in self._nodes if is_ip_address(node.address)}
        return {own for own in controller_addresses(addresses) - addresses if not is_loopback(own)}

    @contextmanager
    def starting(self) -> Iterator[None]:
        """Save the lines that a start of the stopped node in the `with` block would overwrite.

        Start scripts often redirect the output with `>`. The next `collect` analyses the saved
        lines, and reports any failure to read the log.
        """
        if self._scanned is None or not (self._output.supervisor and self._output.path):
            yield
            return
        saved: set[int] = set()
        with suppress(RaftfleetError):
            self._clocks.fresh(self._shell)
            listing = self._list()
            if listing.output_is_log:
                self._fetch_all(list(self._due(listing)), self._deadline())
                saved = {file.inode for file in listing.files if self._read.get(file.inode) == file}
            elif listing.output:
                self._lines += self._output.new_errors(listing, self._deadline())
        yield
        with suppress(RaftfleetError):
            listing = self._list()
            for file in listing.files:
                if file.inode in saved and not file.continues(self._read[file.inode]):
                    self._read[file.inode] = replace(file, size=0)
            if listing.output and not listing.output.continues(self._output.read):
                self._output.read = None

    def _fetch_all(self, due: Sequence[tuple[LogFile, int]], deadline: Deadline) -> None:
        sizes = {file.inode: file.size - start for file, start in due}
        limits = shares(sizes, self._max_size)
        for file, start in due:
            self._fetch(file, start, limits[file.inode], deadline)

    def _deadline(self) -> Deadline:
        return Deadline.after(time_limit(self._max_size), SystemClock())

    def _due(self, listing: Listing) -> Iterator[tuple[LogFile, int]]:
        """Yield each log file with the offset at which its new lines begin.

        If a file was deleted or truncated, the journal records that lines were lost.
        """
        here = {file.inode: file for file in listing.files}
        for inode, before in [*self._read.items()]:
            now = here.get(inode) or listing.beside.get(inode)
            if now is None:
                self._missing(
                    before.path,
                    f"it was removed: its first {before.size} bytes were read, later lines are lost",
                    rotated=True,
                )
                del self._read[inode]
            elif not now.continues(before):
                self._missing(
                    now.path,
                    f"it was {before.size} bytes long and was emptied, it is {now.size} bytes long "
                    "now: the lines in between are lost",
                    rotated=True,
                )
                yield now, 0
            else:
                yield now, before.size
        for inode, now in here.items():
            if inode not in self._read:
                yield now, 0

    def _missing(
        self, path: str, reason: str, *, is_file: bool = True, rotated: bool = False
    ) -> None:
        full = str(self._shell.node.home / path) if is_file else path
        self._recorder.record(
            ev.LogMissing(node=self._node, path=full, reason=reason, rotated=rotated)
        )

    def _record_truncation(self, path: str, excerpt: Excerpt, unparsed: int) -> None:
        reasons = []
        if excerpt.skipped:
            size, skipped = format_size(excerpt.size), format_size(excerpt.skipped)
            reasons.append(f"it grew by {size}, and the {skipped} in the middle were not copied")
        if unparsed:
            seconds = time_limit(self._max_size)
            reasons.append(f"{unparsed} lines could not be analysed within {seconds:g} s")
        if reason := "; ".join(reasons):
            event = ev.LogMissing(node=self._node, path=path, reason=reason, truncated=True)
            self._recorder.record(event)

    def _fetch(self, file: LogFile, start: int, limit: int, deadline: Deadline) -> None:
        source = self._shell.node.home / file.path
        kept = relative_path(file.path)
        if kept is None:
            self._missing(
                file.path,
                "it was not copied, because its path would lead outside the run directory",
            )
            return
        try:
            excerpt = self._download(source, start, file.size, limit, deadline)
            copy = self._copies.append(kept, excerpt.text)
        except RaftfleetError as error:
            self._missing(file.path, error.message)
            return
        except OSError as error:
            self._missing(file.path, f"the controller could not store it: {error.strerror}")
            return
        with self._parser.in_zone_of(file.modified, excerpt.head + excerpt.tail):
            self._record_file(file, start, excerpt, copy, deadline)

    def _record_file(
        self, file: LogFile, start: int, excerpt: Excerpt, copy: str, deadline: Deadline
    ) -> None:
        source, content = self._shell.node.home / file.path, excerpt.head + excerpt.tail
        raw_lines = content.splitlines(keepends=True)
        lines, unparsed = parse_within(raw_lines, self._parser.parse_file_lines, deadline)
        # A product can write each line to both its output and a file.
        has_copies = OUTPUT in self._configured_files and len(self._patterns) > 1
        known = {*self._lines} if has_copies else ()
        self._lines += [line for line in lines if line not in known]
        newest = next((line.t for line in reversed(lines) if line.t is not None), None)
        self._recorder.record(
            ev.LogCollected(
                node=self._node,
                path=str(source),
                start=start,
                end=file.size,
                lines=content.count(b"\n"),
                kept=copy,
                inode=file.inode,
                # A log that ends early is a gap, unless the system is silent when idle.
                newest=newest if self._system.logs_when_idle and file.path != CONSOLE else None,
            )
        )
        self._read[file.inode] = file
        self._record_truncation(str(source), excerpt, unparsed)
        self._parser.record_markers(excerpt.head, start)
        self._parser.record_markers(excerpt.tail, file.size - len(excerpt.tail))

    def _has_first_output(self) -> bool:
        """Return whether a node that had never run before the drill has readable output now."""
        if self._remembered and "readable" in self._shell.ask(
            "output.sh", timeout=_TIMEOUT, since=""
        ):
            self._since = self._remembered
        return bool(self._since)

    def _fetch_output(self, supervisor: ExternalSupervisor, deadline: Deadline) -> None:
        """Collect the node's stdout and stderr from journald, its container engine or the kubelet."""
        path = f"output of {supervisor}"
        try:
            if not (self._since or self._has_first_output()):
                self._missing(path, f"it cannot be read: {supervisor.no_output}", is_file=False)
                return
            printed = download_output(self._shell, self._since, self._max_size, deadline)
            head, tail = map(self._masked_output, (printed.head, printed.tail))
            excerpt = Excerpt(_text_of(head), printed.skipped, _text_of(tail))
            copy = self._copies.append(PurePosixPath("output.log"), excerpt.text)
        except RaftfleetError as error:
            self._missing(path, error.message, is_file=False)
            return
        except OSError as error:
            self._missing(
                path, f"the controller could not store it: {error.strerror}", is_file=False
            )
            return
        lines = head + tail
        parsed, unparsed = parse_within(lines, self._parser.parse_output, deadline)
        self._record_truncation(path, printed, unparsed)
        for record, line in parsed:
            self._lines.append(line)
            self._parser.record_markers_in(record, 0)
        size = len(excerpt.text)
        collected = ev.LogCollected(
            node=self._node, path=path, start=0, end=size, lines=len(lines), kept=copy
        )
        self._recorder.record(collected)


def earlier_errors_of(logs: Mapping[str, NodeLogs]) -> Callable[[], set[str]]:
    """Return a thread-safe function that reads the `earlier_errors` of these nodes on its first call."""
    lock = threading.Lock()

    @cache
    def read() -> set[str]:
        errors: set[str] = set()
        on_each(logs, lambda name: errors.update(logs[name].earlier_errors()))
        return errors

    def earlier_errors() -> set[str]:
        with lock:
            return read()

    return earlier_errors


def _output_lines(supervisor: ExternalSupervisor, printed: bytes) -> list[OutputLine]:
    return list(supervisor.output_lines(printed.decode("utf-8", "replace")))


def _text_of(lines: Sequence[OutputLine]) -> bytes:
    return "".join(f"{line.text}\n" for line in lines).encode()


def _unreadable(supervisor: ExternalSupervisor) -> TaskError:
    return TaskError(
        f"the output of {supervisor} cannot be read, so the node's log is not available",
        hint=supervisor.no_output,
    )
