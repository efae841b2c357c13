"""The daemon's log: one `key=value` line per event on stderr, in Prometheus's logfmt style."""

import logging
import re
from datetime import UTC, datetime
from typing import TextIO

from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.util.debug_log import TRACEBACK_HINT, debug_handler, format_exception
from raftfleet.util.redaction import redact

type Log = logging.LoggerAdapter[logging.Logger]

__all__ = ["ClusterLog", "Log", "cluster_logger", "log_to"]

_log = logging.getLogger(__name__)
_USUAL = vars(logging.makeLogRecord({})).keys() | {"message", "asctime"}
"""The standard attributes of a log record. All others come from ``extra``."""
_FREE_TEXT = frozenset({"error", "why", "traceback"})
"""The fields in which secrets are masked. Other fields have fixed values that programs match on."""
_PLAIN = re.compile(r"[^\s\"=\\]+")
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


class KeyValues(logging.Formatter):
    """Formats a log record and its ``extra`` fields as one logfmt line."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the record as a line of `key=value` pairs."""
        stamp = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        values = {
            "ts": stamp.replace("+00:00", "Z"),
            "level": "warn" if record.levelname == "WARNING" else record.levelname.lower(),
            "msg": record.getMessage(),
            **{name: value for name, value in vars(record).items() if name not in _USUAL},
        }
        if record.exc_info and record.exc_info[1]:
            if debug_handler() is None:
                values["hint"] = TRACEBACK_HINT
            else:
                values["traceback"] = format_exception(record.exc_info[1])
        for name in values.keys() & (_FREE_TEXT | ({"msg"} if record.args else set())):
            values[name] = redact(str(values[name]))
        return " ".join(f"{name}={_quoted(str(value))}" for name, value in values.items())


def log_to(file: TextIO) -> logging.Handler:
    """Send the log of `raftfleet serve` to a stream. Errors in writing to the stream are ignored.

    With `--debug`, logs already go to standard error. In that case ``file`` is not used, and the
    existing handler is switched to the `key=value` format.
    """
    if (handler := debug_handler()) is not None:
        handler.setFormatter(KeyValues())
        return handler
    logging.raiseExceptions = False
    handler = logging.StreamHandler(file)
    handler.setFormatter(KeyValues())
    logger = logging.getLogger(__package__)
    logger.setLevel(logging.INFO)
    logger.propagate = False
    logger.addHandler(handler)
    return handler


def cluster_logger(cluster: str) -> Log:
    """Return a logger whose lines name a cluster, because node names are unique only within one."""
    return logging.LoggerAdapter(_log, {"cluster": cluster}, merge_extra=True)


def _quoted(text: str) -> str:
    """Escape control characters in a log value, and quote it if necessary."""
    if _PLAIN.fullmatch(text):
        return _UNPRINTABLE.sub(_escaped, text)
    text = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{_UNPRINTABLE.sub(_escaped, text)}"'


def _escaped(match: re.Match[str]) -> str:
    return {"\n": "\\n", "\t": "\\t"}.get(match[0], f"\\u{ord(match[0]):04x}")


class ClusterLog:
    """A listener for `Recorder.subscribe` that logs node outages and leader changes."""

    def __init__(self, recorder: Recorder, log: Log) -> None:
        self._recorder, self._log = recorder, log
        self._unresponsive: set[str] = set()
        self._leaders: dict[str, tuple[str, int]] = {}

    def __call__(self, event: ev.Event) -> None:
        """Log a journal event if it shows a node going down or coming back, or a new leader."""
        match event:
            case ev.StatusMissed():
                if event.node not in self._unresponsive:
                    self._unresponsive.add(event.node)
                    self._log.warning(
                        "node is not responding", extra={"node": event.node, "reason": event.reason}
                    )
            case ev.StatusSeen():
                if event.node in self._unresponsive:
                    self._unresponsive.discard(event.node)
                    self._log.info("node is responding again", extra={"node": event.node})
                self._log_leader_changes()
            case ev.NodeFound(incarnation=None):
                self._log.warning("node is not running", extra={"node": event.node})
            case ev.MembershipCompared(unlisted=unlisted) if unlisted:
                fields = {"members": ",".join(unlisted.names), "hint": unlisted.advice}
                self._log.warning("members are not in the inventory", extra=fields)
            case ev.NodeExited():
                self._log.warning("node exited", extra={"node": event.node, "status": event.status})
            case _:
                return

    def _log_leader_changes(self) -> None:
        cluster_state = self._recorder.cluster_state
        for group in () if cluster_state.leaderless else cluster_state.fixed_groups:
            leader = cluster_state.leader(group)
            if leader is not None and self._leaders.get(group) != (leader.node, leader.term):
                self._leaders[group] = (leader.node, leader.term)
                self._log.info(
                    "leader observed",
                    extra={"group": group, "leader": leader.node, "term": leader.term},
                )
