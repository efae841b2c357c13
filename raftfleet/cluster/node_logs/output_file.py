"""Collects the errors that bypass a node's log and go to its output file, such as a panic."""

from raftfleet.cluster.process.node_process import CONSOLE
from raftfleet.cluster.supervisors.external import ExternalSupervisor
from raftfleet.errors import RaftfleetError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.util.sizes import format_size
lazy from raftfleet.cluster.hosts.host_shell import HostShell
lazy from raftfleet.systems.log_tally import Line
lazy from raftfleet.systems.protocol import System
lazy from raftfleet.util.clock import Deadline

from .log_copies import LogCopies, relative_path
from .log_download import download_printed
from .log_settings import max_log_size
lazy from .log_listing import Listing, LogFile
lazy from .log_parser import LogParser

__all__ = ["OutputFile"]


class OutputFile:
    """The file that receives a node's stderr. ``read`` is that file as it was last read."""

    def __init__(
        self, shell: HostShell, system: System, recorder: Recorder, parser: LogParser
    ) -> None:
        self._shell, self._system, self._recorder, self._parser = shell, system, recorder, parser
        self._copies = LogCopies(shell.node.name, system, recorder)
        self.read: LogFile | None = None

    @property
    def supervisor(self) -> ExternalSupervisor | None:
        """The node's supervisor, unless raftfleet manages the node."""
        supervisor = self._shell.supervisor
        return supervisor if isinstance(supervisor, ExternalSupervisor) else None

    @property
    def path(self) -> str:
        """The path of the file, or "" if there is none."""
        if self.supervisor:
            return self.supervisor.output_file
        return CONSOLE if self._system.deploy else ""

    def new_errors(self, listing: Listing, deadline: Deadline) -> list[Line]:
        """Fetch and store the errors that were added since the last read."""
        file, before, external, node = listing.output, self.read, self.supervisor, self._shell.node
        if listing.output_is_log:
            return []
        if file is None:
            if external and self.path:
                self._unread("it is not a readable file")
            elif external and not external.keeps_output and self._parser.expects_printed_errors:
                self._unread("it goes to a terminal, a pipe or /dev/null")
            return []
        start = before.size if before and file.continues(before) else 0
        if before and before.size and not start:
            self._unread("the file was emptied or replaced during the drill")
        path, limit = node.home / file.path, max_log_size(node)
        try:
            text = download_printed(self._shell, path, start, file.size, limit, deadline)
            if len(text) == limit:
                self._unread(f"the file grew by more than {format_size(limit)}")
            errors = self._parser.console_errors(text := self._copies.masked(text))
            if external:  # without the log records around them, users' data cannot be recognised
                text = "".join(f"{line.message}\n" for line in errors).encode()
            kept = relative_path(file.path)
            copy = self._copies.append(kept, text) if text and kept else ""
        except (RaftfleetError, OSError) as error:
            self._unread(getattr(error, "message", str(error)))
            return []
        self.read = file
        if copy or not external:
            self._recorder.record(
                ev.LogCollected(
                    node=node.name,
                    path=str(path),
                    start=start,
                    end=file.size,
                    lines=len(errors),
                    kept=copy,
                )
            )
        return errors

    def _unread(self, reason: str) -> None:
        node = self._shell.node
        path = str(node.home / self.path) if self.path else "stderr"
        self._recorder.record(ev.LogMissing(node=node.name, path=path, reason=reason, output=True))
