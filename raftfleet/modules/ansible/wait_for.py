"""The `wait_for` module: waits for a port, a path, or text in a file."""

from __future__ import annotations

import contextlib
import ipaddress
import re
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from raftfleet.clock import Deadline
from raftfleet.errors import InterruptedRun, TaskError
from raftfleet.modules.base import TaskModule, arguments
from raftfleet.modules.on_host import OnHost, failure_reason, word
from raftfleet.playbook.module import Argument, Result, Status
from raftfleet.record import Record

from .pause import pause_for

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from raftfleet.playbook.module import ModuleContext
    from raftfleet.transport.protocol import Outcome

__all__ = [
    "Reader",
    "WaitFor",
    "Watch",
    "watch_content",
    "watch_path",
]


_STATES: Final = {
    "ESTABLISHED": "01",
    "SYN_SENT": "02",
    "SYN_RECV": "03",
    "FIN_WAIT1": "04",
    "FIN_WAIT2": "05",
    "TIME_WAIT": "06",
}
_ACTIVE: Final = tuple(_STATES)
_GONE: Final = ("absent", "stopped")
_THERE: Final = ("started", "present")
_SLICE: Final = 2.0


class WaitFor(TaskModule):
    """Wait for a port or a path to reach a state. The host polls the condition itself.

    Ports are probed with bash. A host without bash can only check its own listening ports.

    Arguments:
        ``port`` (int): the TCP port to wait for.
        ``host``: the address of the port, as seen from the host (default 127.0.0.1).
        ``path``: the path to wait for. Without a port or a path, the task sleeps for `timeout`.
        ``search_regex``: a Python regular expression to find in the file, or in the data that the
            port sends.
        ``state``: started (default) or present, stopped or absent, or drained (no connections to
            the port remain).
        ``exclude_hosts`` (list): addresses whose connections `drained` ignores.
        ``active_connection_states`` (list): the TCP states that `drained` counts as connections.
        ``timeout``: the maximum wait in seconds (default 300).
        ``delay``: seconds to wait before the first check (default 0).
        ``sleep``: the maximum interval between checks in seconds (default 1).
        ``connect_timeout``: the timeout of each connection attempt in seconds (default 5).
        ``msg``: a custom failure message.

    Returns: elapsed (seconds), state, host, port, path, search_regex, match_groups and
    match_groupdict. After a timeout, last_seen describes the last observation.

    Check mode: skipped.
    Diff: not supported.
    Idempotence: full.
    """

    name = "wait_for"
    arguments = arguments(
        host=Argument(default="127.0.0.1"),
        port=Argument("int"),
        path=Argument("path"),
        search_regex=Argument(),
        state=Argument(
            choices=("started", "present", "stopped", "absent", "drained"), default="started"
        ),
        exclude_hosts=Argument("list", default=()),
        active_connection_states=Argument("list", default=_ACTIVE),
        timeout=Argument("float", default=300),
        delay=Argument("float", default=0),
        sleep=Argument("float", default=1),
        connect_timeout=Argument("float", default=5),
        msg=Argument(),
    )
    exclusive = (("port", "path"),)

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Wait for the condition, and fail if it is not met before the timeout."""
        _check(arguments)
        if context.check_mode:
            return Result(Status.SKIPPED, "check mode does not wait")
        began = context.clock.monotonic()
        host = OnHost(context)
        if arguments["delay"] > 0:
            pause_for(context, arguments["delay"])
        if arguments["port"] is None and arguments["path"] is None:
            pause_for(context, arguments["timeout"])
            seen = _Observation(holds=True, words="the time has passed")
        else:
            seen = _wait(host, _looking(host, arguments), arguments["timeout"])
        values = {
            "elapsed": round(context.clock.monotonic() - began),
            "state": arguments["state"],
            "host": arguments["host"],
            "port": arguments["port"],
            "path": arguments["path"],
            "search_regex": arguments["search_regex"],
            "match_groups": list(seen.found.groups()) if seen.found else [],
            "match_groupdict": seen.found.groupdict() if seen.found else {},
        }
        if seen.holds:
            return Result(values=values)
        late = arguments["msg"] or f"Timeout when waiting for {_expected(arguments, seen)}"
        return Result(Status.FAILED, late, values | {"last_seen": seen.words})


def _expected(arguments: Mapping[str, Any], seen: _Observation) -> str:
    """Describe the unmet condition in Ansible's wording, which users search for."""
    port, path, state = arguments["port"], arguments["path"], arguments["state"]
    where = path if port is None else f"{arguments['host']}:{port}"
    if state == "drained":
        return f"{where} to drain"
    if state in _GONE:
        return f"{where} to be absent." if port is None else f"{where} to stop."
    if arguments["search_regex"] is not None:
        return f"search string {arguments['search_regex']} in {where}; last seen: {seen.words}"
    return f"file {where}" if port is None else where


def _check(arguments: Mapping[str, Any]) -> None:
    port, path, state = arguments["port"], arguments["path"], arguments["state"]
    if port is not None and path is not None:
        raise TaskError("port and path cannot be used together")
    if path is not None and state == "stopped":
        raise TaskError("state: stopped needs port", hint="of a path: state: absent")
    if state == "drained" and port is None:
        raise TaskError("state: drained needs port")
    if port is not None and arguments["search_regex"] is not None and state not in _THERE:
        raise TaskError("search_regex of a port needs state: started")
    if port is not None and not 0 < port < 65536:
        raise TaskError(f"{port} is not a port")


def _wait(host: OnHost, look: Callable[[float], _Observation], timeout: float) -> _Observation:
    """Poll on the host in slices of a few seconds, checking for an interruption in between."""
    context = host.context
    end = Deadline.after(min(timeout, host.left), context.clock)
    while True:
        seen = look(min(_SLICE, end.left))
        if seen.holds or end.passed:
            return seen
        if context.stopping():
            raise InterruptedRun(f"interrupted while waiting; last seen: {seen.words}")
        context.progress(f"waiting, {end.left:.0f} s left: {seen.words}")


def _looking(host: OnHost, arguments: Mapping[str, Any]) -> Callable[[float], _Observation]:
    """Return a function that polls for a number of seconds and returns its last observation."""
    gone = arguments["state"] in _GONE
    longest = arguments["sleep"]
    if arguments["port"] is not None:
        where = f"{arguments['host']}:{arguments['port']}"
        if arguments["state"] == "drained":
            watch = _watch_connections(arguments, longest=longest)
            words = f"{where} has connections"
            return lambda seconds: _Observation(watch.run(host, seconds).ok, words)
        if arguments["search_regex"] is not None:
            wanted = _wanted_text(arguments["search_regex"])
            return lambda seconds: _read_from_port(host, arguments, wanted, seconds)
        watch = _watch_port(
            arguments["host"],
            arguments["port"],
            closed=gone,
            longest=longest,
            connect=arguments["connect_timeout"],
        )
        words = f"{where} accepts connections" if gone else f"{where} accepts no connection"
        return lambda seconds: _Observation(watch.run(host, seconds).ok, words)
    path = host.path(arguments["path"])
    if arguments["search_regex"] is not None and not gone:
        return Reader(host, path, _wanted_text(arguments["search_regex"]), longest)
    watch = watch_path(path, absent=gone, longest=longest)
    words = f"{path} exists" if gone else f"{path} does not exist"
    return lambda seconds: _Observation(watch.run(host, seconds).ok, words)


_PAUSES: Final = (0.05, 0.1, 0.2, 0.5)
_LONGEST: Final = 1.0
_NOT_YET: Final = 3
_MOST: Final = 3 * 1024 * 1024
# /proc/uptime has hundredths of a second. Leading zeros are removed, or the shell would read the
# number as octal.
_LOOP: Final = """
export LC_ALL=C
tick() { read -r up idle </proc/uptime; up=${up%.*}${up#*.}; up=${up#0}; up=${up#0}; }
tick; end=$((up + @HUNDREDTHS@)); seen=$1
set -- @PAUSES@
while ! check; do
  tick; [ "$up" -lt "$end" ] || exit 3
  sleep "$1"; [ $# -eq 1 ] || shift
done
"""


class Watch(Record, frozen=True):
    """A condition that a shell loop on the host polls.

    ``check`` is the shell condition, and ``then`` runs once it is true. The host checks immediately
    and then after 0.05, 0.1, 0.2 ... seconds, up to ``max_interval``. The wait therefore ends soon
    after the event, without load on the connection or the controller.
    """

    check: str
    longest: float
    then: str = ""

    def run(self, host: OnHost, seconds: float, seen: str = "") -> Outcome:
        """Poll for up to ``seconds``. Exit status 0 means that the condition is true.

        ``seen`` is passed to the condition as `$seen`. Raise `TaskError` if the check cannot run.
        """
        pauses = [pause for pause in _PAUSES if pause < self.longest]
        pauses.append(max(0.01, min(self.longest, _LONGEST)))
        loop = _LOOP.replace("@HUNDREDTHS@", str(round(seconds * 100)))
        loop = loop.replace("@PAUSES@", " ".join(f"{pause:g}" for pause in pauses))
        line = f"set -- {quote(seen)}\ncheck() {{ {self.check}; }}\n{loop}{self.then}"
        outcome = host.run(line, repeatable=False)
        if not outcome.ok and getattr(outcome, "status", None) != _NOT_YET:
            raise TaskError(f"cannot look: {failure_reason(outcome)}")
        return outcome


def watch_path(path: str, *, absent: bool, longest: float) -> Watch:
    """Return a watch that waits for a path to exist, or to be absent."""
    return Watch(f"{'! ' if absent else ''}[ -e {word(path)} ]", longest)


def watch_content(path: str, *, longest: float) -> Watch:
    """Return a watch that waits for a file to change, then prints its signature and content.

    The signature consists of the device, inode, size and mtime, or is ``none`` for a missing file.
    Only the end of a large file is printed.
    """
    stat = f"stat -L -c '%d %i %s %.9Y' -- {word(path)} 2>/dev/null"
    check = f'now=$({stat}) || now=none; [ "$now" != "$seen" ]'
    then = f'echo "$now"; [ "$now" = none ] || tail -c {_MOST} -- {word(path)}\n'
    return Watch(check, longest, then)


def _watch_port(host: str, port: int, *, closed: bool, longest: float, connect: float) -> Watch:
    """Return a watch that waits for a TCP port to accept connections, or to stop doing so."""
    tried = f"timeout {connect:g} bash -c ': <\"/dev/tcp/$0/$1\"' {quote(host)} {port} 2>/dev/null"
    without = _listening(port) if _is_loopback(host) else _give_up(host)
    probe = f"if command -v bash >/dev/null; then {tried}; else {without}; fi"
    return Watch(
        f"if {probe}; then {'! :' if closed else ':'}; else {':' if closed else '! :'}; fi", longest
    )


def _is_loopback(host: str) -> bool:
    """Return whether a name or address refers to the loopback interface."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _listening(port: int) -> str:
    """Return a shell test that finds a listening socket (state 0A) in /proc/net/tcp."""
    return (
        "grep -qsE "
        f"'^ *[0-9]+: [0-9A-F]+:{port:04X} [0-9A-F]+:[0-9A-F]+ 0A ' /proc/net/tcp /proc/net/tcp6"
    )


def _give_up(host: str) -> str:
    received = quote(f"only bash can try a port of {host}, and the host has none")
    return f"{{ echo {received} >&2; exit 4; }}"


_PIECE: Final = 4096


class _Observation(Record, frozen=True):
    """The result of a check: whether the condition holds, and a description for messages."""

    holds: bool
    words: str
    found: re.Match[str] | None = None


def _wanted_text(expression: str) -> re.Pattern[str]:
    """Compile `search_regex`. Raise `TaskError` if it is invalid."""
    try:
        return re.compile(expression, re.MULTILINE)
    except re.error as error:
        raise TaskError(f"search_regex {expression!r} is not valid: {error}") from error


def _read_from_port(
    host: OnHost, arguments: Mapping[str, Any], wanted: re.Pattern[str], seconds: float
) -> _Observation:
    """Connect from the host and search the received data for up to ``seconds``."""
    where, end = (arguments["host"], arguments["port"]), Deadline.after(seconds, host.context.clock)
    received, words = b"", f"{where[0]}:{where[1]} accepts no connection"
    with contextlib.suppress(OSError):  # refused or timed out: the description says which
        tunnel = host.transport.tunnel(*where, timeout=arguments["connect_timeout"])
        words = f"{where[0]}:{where[1]} sends nothing that matches {wanted.pattern!r}"
        with contextlib.closing(tunnel):
            while not end.passed and (piece := tunnel.recv(_PIECE, timeout=max(end.left, 0.01))):
                received += piece
                if found := wanted.search(received.decode("utf-8", "replace")):
                    return _Observation(holds=True, words="", found=found)
    pause_for(host.context, min(arguments["sleep"], end.left))
    return _Observation(holds=False, words=words)


class Reader:
    """Searches a file on the host for a pattern each time the file changes."""

    def __init__(
        self,
        host: OnHost,
        path: str,
        wanted: re.Pattern[str],
        longest: float,
    ) -> None:
        self._host = host
        self._path = path
        self._wanted = wanted
        self._watch: Watch = watch_content(path, longest=longest)
        self._signature = ""
        self._seen = _Observation(holds=False, words=f"{path} was not checked")

    def __call__(self, seconds: float) -> _Observation:
        """Wait up to ``seconds`` for the file to change, and return the latest observation."""
        outcome = self._watch.run(self._host, seconds, self._signature)
        if outcome.ok:
            signature, _, text = outcome.stdout.partition(b"\n")
            self._signature = signature.decode()
            self._seen = self._observe(text.decode("utf-8", "replace"))
        return self._seen

    def _observe(self, text: str) -> _Observation:
        if self._signature == "none":
            return _Observation(holds=False, words=f"{self._path} does not exist")
        found = self._wanted.search(text)
        has = "matches" if found else "has nothing that matches"
        words = f"{self._path} {has} {self._wanted.pattern!r}"
        return _Observation(found is not None, words, found)


_ANYWHERE: Final = "[0-9A-F]+"
_MAPPED: Final = "0000000000000000FFFF0000"


def _watch_connections(arguments: Mapping[str, Any], *, longest: float) -> Watch:
    """Return a watch that waits for all connections to a local port to close.

    /proc/net/tcp and tcp6 show addresses in hexadecimal, with each group of four bytes reversed
    (see proc(5)). Raise `TaskError` for invalid arguments.
    """
    states = "|".join(_state(str(name)) for name in arguments["active_connection_states"])
    here = _addresses([arguments["host"]])
    line = f"^ *[0-9]+: ({here}):{arguments['port']:04X} [0-9A-F]+:[0-9A-F]+ ({states}) "
    listed = f"grep -hsE '{line}' /proc/net/tcp /proc/net/tcp6"
    if arguments["exclude_hosts"]:
        others = _addresses(map(str, arguments["exclude_hosts"]))
        listed += f" | grep -vE '^ *[0-9]+: [0-9A-F]+:[0-9A-F]+ ({others}):'"
    return Watch(f'[ -z "$({listed})" ]', longest)


def _state(name: str) -> str:
    if name not in _STATES:
        known = ", ".join(_STATES)
        raise TaskError(f"{name!r} is not a state of a connection", hint=f"known: {known}")
    return _STATES[name]


def _addresses(names: Iterable[str]) -> str:
    """Return a regular expression that matches the addresses in the format of /proc/net/tcp."""
    found = []
    for name in names:
        try:
            address = ipaddress.ip_address("127.0.0.1" if name == "localhost" else name)
        except ValueError:
            raise TaskError(f"state: drained needs addresses, not {name!r}") from None
        if address.is_unspecified:
            return _ANYWHERE
        packed = address.packed
        groups = [packed[at : at + 4][::-1].hex().upper() for at in range(0, len(packed), 4)]
        shown = "".join(groups)
        found += [shown, _MAPPED + shown] if address.version == 4 else [shown]
    return "|".join(found)
