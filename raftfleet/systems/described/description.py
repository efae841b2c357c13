"""The data model of a system description.

Most strings are templates or expressions, and carry their location in the YAML file.
"""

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
"""The variables through which expressions access a response."""

OUTPUT_WORD: Final = "output"
"""The value in `logs.files` that stands for the process's stdout and stderr."""


def prefix_of(name: str) -> str:
    """Return the prefix of a system's inventory variables, such as ``redis_sentinel_``."""
    return f"{name.replace('-', '_')}_"


class Way(Record, frozen=True):
    """A connection method from a description's `ways`. ``kind`` is program, http or tcp.

    ``port`` is the name of a port. ``quotes`` selects how values are quoted in queries. ``login``
    is sent first to every new connection or client program. ``greeting`` matches the end of the
    banner that precedes the TLS handshake. ``denied`` maps patterns for responses that deny access
    to hints. ``hosts`` names a variable with the addresses to query instead of the node.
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
    """A query template. ``text`` is the text to send, or the path of an HTTP request.

    If ``body`` is a mapping, it is sent as JSON.
    """

    way: Way
    text: str
    method: str = "GET"
    body: Any = None
    headers: Mapping[str, str] = field(default_factory=dict)


class SettingsPart(Record, frozen=True):
    """The `settings` section: queries, and an expression for each variable that they provide."""

    ask: Ask
    also: Mapping[str, Ask]
    variables: Mapping[str, str]


class StatusPart(Record, frozen=True):
    """The `status` section: queries, and expressions for a node's state. Omitted ones are ""."""

    ask: Ask
    also: Mapping[str, Ask]
    leader: str = ""
    takes_writes: str = ""
    """Whether the node accepts writes. It replaces ``leader`` in multi-primary systems."""
    values: Mapping[str, str] = field(default_factory=dict)
    """Named expressions that the other expressions can use."""
    called: str = ""
    """The name that the cluster uses for the node."""
    term: str = ""
    position: str = ""
    """The node's applied log position."""
    log_end: str = ""
    """The index of the node's last log entry."""
    history: str = ""
    """An id that changes whenever positions restart."""
    follows: str = ""
    voters: str = ""
    learner: str = ""
    """Whether the node replicates the data without voting."""
    sees: str = ""
    """The nodes that this node considers failover candidates."""
    no_failover: str = ""
    """The reason why no failover would happen."""
    cannot_lead: str = ""
    """The reason why this node cannot become leader."""


class WritePart(Record, frozen=True):
    """A write query, with the expressions that classify its response."""

    ask: Ask
    acknowledged: str
    refused: str = ""
    leader: str = ""
    revision: str = ""
    """The product's revision number for the written value, which a later swap refers to."""


class ReadPart(Record, frozen=True):
    """A read query, with the expression that extracts a value from its response."""

    ask: Ask
    value: str
    missing: str = ""


class DigestPart(Record, frozen=True):
    """The `digest` section: how to read a node's latest revision and a digest of its data.

    ``reached`` reads the revision and ``digest`` reads the digest. ``since`` is an expression over
    the digest response, for the start of the node's retained history. ``size`` is an expression
    over the response to ``reached``, for the number of bytes that a digest has to hash.
    """

    reached: ReadPart
    digest: ReadPart
    since: str
    size: str = ""


class WritesPart(Record, frozen=True):
    """The `writes` section: how to write, read and remove keys.

    ``prepare`` runs before the first write, and ``clean_up`` undoes it after the last removal.
    ``harmless`` is a write without effect that tests permissions. ``create`` writes a key only if
    it does not exist, and ``swap`` only if it has the expected value.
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
    """The acknowledged writes that the configuration allows a failover or power failure to lose.

    ``why`` is an expression for the reason, and evaluates to empty or none if no loss is allowed.
    ``within`` restricts the loss to writes that were acknowledged within that time of the failure.
    """

    why: str
    within: Seconds | None = None


class LogsPart(Record, frozen=True):
    """The `logs` section: where the logs are, and how to parse and classify their lines.

    ``time`` is a strptime format, or "" for ISO 8601. ``zone`` is None if timestamps are in the
    host's local time.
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
    """A template that evaluates to a duration in seconds. ``name`` is its key in the description."""

    name: str
    template: str
    mark: Mark | None


class TimingPart(Record, frozen=True):
    """The `failover` and `stop` sections: the expected times for failovers and shutdowns.

    ``failover`` is the expected range after the leader exits, and ``silent`` the range after it
    becomes unresponsive. ``again`` is the time that each additional election attempt adds.
    ``store`` is the part of both ranges that allows for an election in the DCS. ``hands_over`` is
    true if a stopping leader transfers leadership first. ``shares_terms`` is an expression for
    whether terms also count other clusters' elections. ``exit_status`` is the status of a graceful
    exit.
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
    """The `votes.store` section: a query, and expressions for coordinator addresses by system name."""

    ask: Ask
    systems: Mapping[str, str]


class VotesPart(Record, frozen=True):
    """The `votes` section: how the leader is elected, with expressions for the fields of `Votes`.

    Omitted expressions are "". ``hosts`` is the name of a variable.
    """

    chosen_by: Chooser = Chooser.NODES
    replicas: str = ""
    max_lag: str = ""
    hosts: str = ""
    store: StorePart | None = None
    stopped_leave: bool = False
    failsafe: str = ""


class FirstStartPart(Record, frozen=True):
    """The `first_start` section: how to bootstrap a fully stopped cluster.

    The node with the highest ``position`` is started first, with ``command``.
    """

    ask: Ask
    position: str
    command: str


class Description(Record, frozen=True):
    """A validated system description. docs/any-system.md documents its keys.

    ``variables`` holds the inventory variables with their defaults. ``beside`` holds the ports of
    companion processes. ``processes`` lists the node's processes that can outlive each other.
    ``stop_signal`` requests a graceful exit. ``data`` is a template for the data directory, or "".
    ``lacks`` gives the reason for each missing part. ``version`` reads the product's version.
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
