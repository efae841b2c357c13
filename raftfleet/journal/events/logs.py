"""Events about the nodes' logs."""

from raftfleet.domain.log_rules import LineBurst
from raftfleet.domain.values import Interval

from .base import Event

__all__ = ["CoordinatorLogRead", "LogCollected", "LogLine", "LogMissing", "LogTally"]


class LogLine(Event, frozen=True, kw_only=True, tag="log.line"):
    """A node logged a known lifecycle line, such as the one that announces its shutdown.

    ``marker`` names the kind of line. ``at`` is its time on the controller's clock.
    """

    node: str
    marker: str
    level: str
    target: str
    message: str
    at: Interval
    offset: int = 0


class LogTally(Event, frozen=True, kw_only=True, tag="log.tally"):
    """A summary of similar lines that a node logged since its log was last collected.

    Lines below the level WARN are only counted, unless they match a log rule or are worded like
    an error. They have no examples, and form a single burst.

    Attributes:
        rule: The first log rule that matches the lines, or "" if none does.
        template: The message with numbers, addresses and IDs masked.
        spells: The bursts of lines. Lines less than two seconds apart belong to the same burst.
        peer: The node that the lines refer to, if the rule extracts one.
        examples: The first few lines, with secrets masked.
        exception: The exception in the stack trace below the first line, if there is one.
        logged_before: Whether a node's log had this line before the drill. It is only determined
            if the node has logged a warning or an error that matches no rule.
        names_controller: Whether all examples contain an address of the controller.
    """

    node: str
    rule: str
    level: str
    target: str
    template: str
    spells: tuple[LineBurst, ...]
    peer: str = ""
    examples: tuple[str, ...] = ()
    exception: str = ""
    logged_before: bool = False
    names_controller: bool = False

    @property
    def quotation(self) -> str:
        """The first line with its exception, or the template if there is no example."""
        message = self.examples[0] if self.examples else self.template
        if self.exception in message:
            return message
        return f"{message.rstrip('.: ')}, caused by {self.exception}"

    @property
    def count(self) -> int:
        """The number of log lines that this event summarises."""
        return sum(spell.count for spell in self.spells)


class CoordinatorLogRead(Event, frozen=True, kw_only=True, tag="log.coordinator"):
    """The log of a Sentinel or a DCS member was read, because the tested cluster had no leader.

    ``lines`` has its warnings and errors of this drill. ``problem`` is set if the log was unreadable.
    """

    member: str
    path: str
    lines: tuple[LogTally, ...] = ()
    problem: str = ""


class LogCollected(Event, frozen=True, kw_only=True, tag="log.collected"):
    """A node's log was copied to the run directory, from byte ``start`` to byte ``end``.

    ``kept`` is the copy's path, relative to the run directory. ``newest`` is the time of the last
    record on the controller's clock, if known. ``inode`` is 0 unless the log is a file.
    """

    node: str
    path: str
    start: int
    end: int
    lines: int
    kept: str = ""
    newest: float | None = None
    inode: int = 0


class LogMissing(Event, frozen=True, kw_only=True, tag="log.missing"):
    """A node's log could not be read, so checks that need it have incomplete evidence.

    If ``truncated`` is set, the log exceeded the size limit, and only its middle is missing. If
    ``rotated`` is set, the file was removed or emptied, and the lines that still exist were read.
    If ``output`` is set, the log is not affected, but the node's separate stderr is.
    """

    node: str
    path: str
    reason: str
    truncated: bool = False
    rotated: bool = False
    output: bool = False
