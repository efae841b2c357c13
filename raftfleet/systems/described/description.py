"""What a description says. Texts are templates and expressions that know their places."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from msgspec import field

from raftfleet.journal.values import Chooser
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import tzinfo

    from raftfleet.errors import Mark
    from raftfleet.inventory.marked import MarkedDict

__all__ = [
    "ANSWER",
    "OUTPUT_WORD",
    "Ask",
    "Description",
    "DigestPart",
    "FirstStartPart",
    "LogsPart",
    "MayLosePart",
    "ReadPart",
    "Seconds",
    "SettingsPart",
    "StatusPart",
    "StorePart",
    "TimingPart",
    "VotesPart",
    "Way",
    "WritePart",
    "WritesPart",
    "prefix_of",
]

ANSWER: Final = ("answer", "json", "status", "fields")
"""What expressions see of an answer."""

OUTPUT_WORD: Final = "output"
"""In `logs.files`: what the node's process prints."""


def prefix_of(name: str) -> str:
    """Return what the names of a system's variables begin with."""
    return f"{name.replace('-', '_')}_"


class Way(Record, frozen=True):
    """How a node is spoken to: ``kind`` is program, http or tcp.

    ``port`` is the name of one. ``quotes`` is how values are written into questions. ``login`` is sent
    first on every new connection and to every new program. ``greeting`` ends what the node says before
    TLS. ``denied`` are regular expressions for answers to those who may not ask, each with what helps.
    ``hosts`` names the variable with those that are asked instead of the node.
    """

    name: str
    kind: str
    port: str = ""
    program: tuple[str, ...] = ()
    user: str = ""
    mark: str = ""
    until: str = ""
    quotes: str = ""
    login: str = ""
    greeting: str = ""
    denied: Mapping[str, str] = field(default_factory=dict)
    hosts: str = ""


class Ask(Record, frozen=True):
    """A question: ``text`` is what is sent, or the path of an HTTP request.

    A ``body`` that is a mapping is sent as JSON.
    """

    way: Way
    text: str
    method: str = "GET"
    body: Any = None
    headers: Mapping[str, str] = field(default_factory=dict)


class SettingsPart(Record, frozen=True):
    """How a node tells its settings: ``variables`` are expressions by the variable's name."""

    ask: Ask
    also: Mapping[str, Ask]
    variables: Mapping[str, str]


class StatusPart(Record, frozen=True):
    """How a node tells its role; expressions that are not there are empty."""

    ask: Ask
    also: Mapping[str, Ask]
    leader: str = ""
    takes_writes: str = ""
    """Instead of ``leader``, where there is none."""
    values: Mapping[str, str] = field(default_factory=dict)
    """Expressions for the others to use."""
    called: str = ""
    """What the node calls itself among the others."""
    term: str = ""
    position: str = ""
    """What it has applied."""
    log_end: str = ""
    """The last entry in its log."""
    history: str = ""
    """What positions count in, where they begin afresh with a new one."""
    follows: str = ""
    voters: str = ""
    learner: str = ""
    """Whether this node gets everything and has no vote."""
    sees: str = ""
    """The nodes that could take over, as far as this one knows."""
    no_failover: str = ""
    """Why nobody would take over."""
    cannot_lead: str = ""
    """Why this node would not."""


class WritePart(Record, frozen=True):
    """A question that changes something, and how its answers are told apart."""

    ask: Ask
    acknowledged: str
    refused: str = ""
    leader: str = ""
    revision: str = ""
    """The product's own number for what was written, by which a swap names it."""


class ReadPart(Record, frozen=True):
    """How one value is read from one node's own store."""

    ask: Ask
    value: str
    missing: str = ""


class DigestPart(Record, frozen=True):
    """How far a node's own store has come, and what it holds up to a point.

    ``reached`` and ``digest`` read one value each. ``since`` is an expression over the answer with the
    digest: where the history begins that the node still holds. ``size`` is an expression over the
    response to ``reached``: the number of bytes that a digest has to hash.
    """

    reached: ReadPart
    digest: ReadPart
    since: str
    size: str = ""


class WritesPart(Record, frozen=True):
    """How values are written, read and removed.

    ``prepare`` is asked before the first write, ``clean_up`` takes that back after the last removal.
    ``harmless`` is a write that changes nothing, and is refused to those who may not write. ``create``
    makes a key only if it is not there, ``swap`` replaces a value only if it is as expected.
    """

    write: WritePart
    read: ReadPart
    remove: WritePart
    prepare: Ask | None = None
    clean_up: WritePart | None = None
    may_lose: MayLosePart | None = None
    harmless: Ask | None = None
    may_forget: MayLosePart | None = None
    create: WritePart | None = None
    swap: WritePart | None = None
    read_many: ReadPart | None = None
    """Reads several keys with one query; its value is a mapping of keys to values."""


class MayLosePart(Record, frozen=True):
    """When the settings may lose acknowledged writes, in a failover or a power failure.

    ``why`` is an expression, whose value is empty or none where they may not. ``within``: only those
    that were acknowledged so long before or after the leader, or the power, was lost.
    """

    why: str
    within: Seconds | None = None


class LogsPart(Record, frozen=True):
    """What a description says of logs; ``time`` is a format of strptime, empty for ISO 8601.

    ``zone`` is None where lines have the local time of their host.
    """

    files: tuple[str, ...]
    line: str
    time: str
    zone: tzinfo | None
    levels: Mapping[str, str]
    markers: Mapping[str, str]
    harmless: tuple[str, ...]
    problems: tuple[str, ...]


class Seconds(Record, frozen=True):
    """A template that gives seconds; ``name`` is its key."""

    name: str
    template: str
    mark: Mark | None


class TimingPart(Record, frozen=True):
    """What a description promises.

    ``failover`` is from when to when a leader that is gone has a successor, ``silent`` the same for
    one that only falls silent, and ``again`` how much later for each further attempt. ``store`` is
    the part of both that the store may need for a leader of its own.
    ``hands_over``: a leader that is asked to stop makes another one first. ``shares_terms`` is an
    expression: whether terms count the elections of other clusters too. ``exit_status`` is the one
    that a graceful exit ends with.
    """

    failover: tuple[Seconds, Seconds] | None = None
    silent: tuple[Seconds, Seconds] | None = None
    again: Seconds | None = None
    store: Seconds | None = None
    hands_over: bool = False
    shares_terms: str = ""
    exits_within: Seconds | None = None
    exit_status: int = 0


class StorePart(Record, frozen=True):
    """How a node tells who chooses its leader: expressions for their addresses, by their system."""

    ask: Ask
    systems: Mapping[str, str]


class VotesPart(Record, frozen=True):
    """Who chooses a leader, and expressions for what `Votes` holds; empty ones are not said.

    ``hosts`` is the name of a variable.
    """

    chosen_by: Chooser = Chooser.NODES
    replicas: str = ""
    max_lag: str = ""
    hosts: str = ""
    store: StorePart | None = None
    stopped_leave: bool = False
    failsafe: str = ""


class FirstStartPart(Record, frozen=True):
    """How a cluster is started of which no node runs.

    The node whose answer has the highest ``position`` is started first, by ``command``.
    """

    ask: Ask
    position: str
    command: str


class Description(Record, frozen=True):
    """A description, checked. ``variables`` are those that an inventory may set, with defaults.

    ``beside`` are ports of other processes that belong to the node. ``processes`` are the programs of
    a node that live on without each other. ``stop_signal`` is what makes a node exit gracefully.
    ``data`` is a template for the folder with a node's data, empty where that is not said.
    ``lacks`` says why there are no such parts. ``version`` is how a node tells that of its program.
    """

    name: str
    mark: Mark | None
    about: str
    variables: MarkedDict
    ports: Mapping[str, str]
    beside: Mapping[str, str]
    programs: tuple[str, ...]
    processes: tuple[str, ...]
    status: StatusPart
    votes: VotesPart = VotesPart()
    settings: SettingsPart | None = None
    writes: WritesPart | None = None
    digest: DigestPart | None = None
    logs: LogsPart | None = None
    timing: TimingPart | None = None
    first_start: FirstStartPart | None = None
    stop_signal: str = ""
    lacks: Mapping[str, str] = field(default_factory=dict)
    data: str = ""
    version: ReadPart | None = None
    watchdog: str = ""
    """An expression for the watchdog device that a node opens as leader."""
