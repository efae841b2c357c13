"""Classifies log messages by their wording, in the same way for every product.

The result only selects and ranks the lines that a drill quotes. It never affects a verdict.
"""

import re
from typing import Final

__all__ = [
    "SYSLOG",
    "concerns_failover",
    "concerns_own_request",
    "describes_error",
    "is_exit_notice",
    "is_notable_error",
    "names_root_cause",
    "reports_delay",
    "reports_discarded_data",
    "reports_failure",
    "reports_lost_connection",
    "unreachable_address",
]

SYSLOG: Final = "syslog"
"""The target of a line that is not in the product's format, and to which journald gives the level ERROR."""

# The patterns match text in lower case, because `re.IGNORECASE` is several times slower.
_ROOT_CAUSE: Final = re.compile(
    r"noauth|wrongpass|noperm|unauthori[sz]ed|auth\w* (?:failed|failure|required|violation|error)"
    r"|(?:access|permission) denied|not permitted|x509|(?:bad|expired|unknown) certificate"
    r"|no space|read-only file system|input/output error|no such file|too many open files"
    r"|out ?of ?memory|address already in use|(?<!might be )corrupt|mismatch|\bpanic|(?<!\.)assertion"
    r"|pg_hba\.conf(?: entry| rejects|-)|too many (?:clients|connections)|connection slots are reserved"
    r"|leaving (?:the )?listener thread|error writing next dynamic config"
    r"|resolve hostname|\+tilt|failover-abort|space exceeded|nospace"
)
# The names of all test data contain "raftfleet". A directory of that name is not test data.
_OWN_REQUEST: Final = re.compile(r"raftfleet(?![\w.-]*/)|due to user request|by subject mismatch")
_NO_FAILURE: Final = re.compile(r"\b(?:0|no) (?:\w+ )?(?:failed|failures?|errors?)\b")
_FAILURE: Final = re.compile(
    r"\b(?:error|fail(?:ed|ure|s)?|fatal|cannot|can't|could not|unable to|abort(?:ed|ing)"
    r"|unexpected|invalid|refused|denied)\b"
)
_LOST_CONNECTION: Final = re.compile(
    r"connection (?:\w+ )?(?:refused|reset|lost|closed)|broken pipe|no route to host|unreachable"
    r"|timed? ?out|deadline exceeded|\beof\b|send to peer failed|closed the socket"
    r"|unable to connect|connection to .* failed|error sending"
)
_EXIT_NOTICE: Final = re.compile(
    r"(?:unexpected exception, )?(?:exiting|aborting|terminating|shutting down)"
    r"(?: \w+)?(?: with (?:exit )?(?:code|status) \d+)?\W*"
)
_DELAY: Final = re.compile(r"too long|\bslow|overload|buffer is full")
_DISCARDED_DATA: Final = re.compile(
    r"truncat|discard|rewind|rewound|diverg|\btorn\b|rebuil[dt]|lost data"
)
_NEGATION: Final = re.compile(
    r"\bnot\b|n't\b|exception|missing|violat|exceed|illegal|unknown|unsupported|insufficient"
    r"|rejected|expired|crash|has already been removed"
)
_NOTABLE_AT_ANY_LEVEL: Final = re.compile(
    r"\b(?:noauth|wrongpass|noperm)\b|(?:access|permission) denied|authentication failed|x509:"
    r"|no space left|read-only file system|input/output error|too many open files|out of memory"
    r"|archive command failed|collation version mismatch|error recreating stream"
)
_SENTENCE: Final = re.compile(r"[a-z]\W+[a-z]")
_FAILOVER: Final = re.compile(
    r"leader|follower|primary|standby|replica|\bpeer|quorum|election|\bterm\b|epoch|\braft|\bra\b"
    r"|learner|voter|\bdelet|coordinator|controller|heartbeat|\bwal.?stream|with recovery|node ?down|noproc|noconnection"
    r"|shut(?:ting|s)? ?down|\bstopp(?:ed|ing)|cancel|interrupted|terminating connection|\bclosed\b"
    r"|\btimeline \d"  # a PostgreSQL node that has diverged, before it is rewound
    r"|administrator command|recovery (?:mode|is (?:not )?in progress)|not accepting connections"
    r"|archive '[\w.]+' does not exist"  # recovery reads a WAL archive until a file is missing
    r"|old incarnation|minority|entire\W+cluster recovers|last transaction was partial"
    r"|partial partition|saw down from|can still see|intentionally disconnect"
)
_BROKEN_CONNECTION: Final = re.compile(
    r"connection ?(?:problem|fail|error)|deadline|connection_forced"
    r"|(?<!caused a )connection ?exception"  # in AMQP, that is the server's refusal of an operation
)
_UNREACHABLE: Final = re.compile(r"connection refused|no route to host|unreachable|dial .*timeout")
_ADDRESS: Final = re.compile(r"(?<![\d.])(?!127\.)\d{1,3}(?:\.\d{1,3}){3}\b")


def names_root_cause(message: str) -> bool:
    """Return whether a message names a problem that a failover cannot fix, such as a denied login."""
    return _ROOT_CAUSE.search(message.lower()) is not None


def is_exit_notice(message: str) -> bool:
    """Return whether a message only announces the exit of the process, without a reason."""
    return _EXIT_NOTICE.fullmatch(message.lower()) is not None


def reports_delay(message: str) -> bool:
    """Return whether a message reports a slow operation or an overload."""
    return _DELAY.search(message.lower()) is not None


def reports_discarded_data(message: str) -> bool:
    """Return whether a message states that a node dropped or rebuilt some of its data."""
    return _DISCARDED_DATA.search(message.lower()) is not None


def reports_failure(message: str) -> bool:
    """Return whether a message states that an operation failed."""
    return _FAILURE.search(_NO_FAILURE.sub("", message.lower())) is not None


def describes_error(message: str) -> bool:
    """Return whether a message is worded like an error. Some products log errors at any level."""
    return reports_failure(message) or names_root_cause(message)


def reports_lost_connection(message: str) -> bool:
    """Return whether a message reports an unreachable peer, which is the effect of most faults."""
    return _LOST_CONNECTION.search(message.lower()) is not None


def is_notable_error(level: str, message: str, *, trusts_level: bool = True) -> bool:
    """Return whether a line reports an error. The level ERROR, which includes FATAL, is enough.

    At other levels, only denied access, an exhausted resource or known damage counts. Without
    ``trusts_level``, the line also has to be worded like an error. So does a single word. The heading
    and the data dump of a message that spans several lines do not count.
    """
    text = message.lower()
    if text.endswith(":") or text.startswith(("{", "[{", "#{", "<<", "** ")):
        return False
    if level != "ERROR":
        return _NOTABLE_AT_ANY_LEVEL.search(text) is not None
    if trusts_level and _SENTENCE.search(text) and not is_exit_notice(text):
        return True
    return describes_error(text) or _NEGATION.search(text) is not None


def concerns_failover(message: str, *, connections: bool = True) -> bool:
    """Return whether a message is about leadership, replication, a shutdown or a lost connection.

    Without ``connections``, a lost connection alone does not count.
    """
    if "inequivalent arg" in message:  # RabbitMQ quotes the declaration, such as the type 'quorum'
        return False
    patterns = (_FAILOVER, _LOST_CONNECTION, _BROKEN_CONNECTION) if connections else (_FAILOVER,)
    return any(pattern.search(message.lower()) for pattern in patterns)


def concerns_own_request(message: str) -> bool:
    """Return whether a message is about test data, or about a request that a timeout has cancelled."""
    return _OWN_REQUEST.search(message.lower()) is not None


def unreachable_address(message: str) -> str:
    """Return the IPv4 address to which a message reports a failed attempt to connect, or ""."""
    addresses = _ADDRESS.findall(message) if _UNREACHABLE.search(message.lower()) else []
    return addresses[-1] if addresses else ""
