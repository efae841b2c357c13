"""Reads the health checks of an HAProxy backend, and how it treats open sessions."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from msgspec.structs import replace

from raftfleet.util.addresses import is_ip_address
from raftfleet.util.record import Record

from .haproxy_syntax import Section, parse_address
from .listeners import Backend, HealthCheck, Server, normalized

__all__ = ["Statistics", "read_backend"]

type Statistics = Mapping[str, Mapping[str, str]]
"""The rows of `show stat` for one backend, by the server's name."""

_WITH_VALUE: Final = frozenset(
    {"addr", "healthcheck", "on-marked-down", "port", "resolvers", "track", "weight"}
)
_SWITCHES: Final = {
    "check": ("check", "on"),
    "no-check": ("check", ""),
    "agent-check": ("agent", "on"),
    "no-agent-check": ("agent", ""),
    "disabled": ("disabled", "on"),
    "enabled": ("disabled", ""),
}
_CHECK_OPTION: Final = re.compile(r"httpchk|ssl-hello-chk|smtpchk|\w+-check")
_MATCH: Final = re.compile(r"r?(?:status|string|binary)(?:-lf)?")
_GREETING: Final = re.compile(r"\s*(?:ping|auth|hello|quit|$)", re.IGNORECASE)
"""The commands of `tcp-check send` to which a node responds in the same way in every role."""
_SECONDS: Final = {"us": 1e-6, "ms": 1e-3, "": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}


class _ServerLine(Record, frozen=True):
    """A `server` or `server-template`, with the options that it has or inherits."""

    name: str
    address: Server | None
    options: Mapping[str, str]
    is_template: bool = False
    unused: str = ""
    result: str = ""


def read_backend(
    front: Section, back: Section, port: int, backends: Mapping[str, Section], rows: Statistics
) -> tuple[tuple[Server, ...], Backend]:
    """Return the servers and the settings of ``back``, for connections that ``front`` accepts on ``port``."""
    configured = [*_server_lines(back, port)]
    servers = [*_as_running(configured, rows, back)] if rows else configured
    enabled = [server for server in servers if server.unused in {"", "unsaved"}]
    checks = [(server, _check(back, server, port, backends)) for server in enabled]
    keeping = tuple(
        server.name
        for server, check in checks
        if check.kind != "none" and server.options.get("on-marked-down") != "shutdown-sessions"
    )
    # In HTTP mode, HAProxy chooses a server again for each request.
    is_http = ["http"] in (*front.all("mode")[-1:], *back.all("mode")[-1:])
    return tuple(server.address for server in servers if server.address), Backend(
        back.name,
        tuple((server.name, check) for server, check in checks),
        tuple((s.address, s.unused) for s in servers if s.address and s.unused),
        None if is_http else keeping,
        _idle_timeout(front, back),
        _dynamic(front, back, servers),
        tuple((s.address, s.result) for s in enabled if s.address and s.result) if rows else None,
    )


def _as_running(
    configured: Sequence[_ServerLine], rows: Statistics, back: Section
) -> Iterator[_ServerLine]:
    """Yield the servers with the addresses and the states that the running HAProxy reports."""
    by_name = {server.name: server for server in configured}
    for server in configured:
        if server.is_template:
            yield server
        elif server.name not in rows and not back.is_conditional:
            yield replace(server, unused="unloaded")
    is_static = bool(configured) and not any(server.is_template for server in configured)
    for name, row in rows.items():
        options = configured[0].options if configured else {"agent": "on"}
        server = by_name.get(name) or _ServerLine(name, None, options)
        address, status = parse_address(row.get("addr") or "/"), row["status"]
        # A name identifies a container better than its address does. The reported port can be an offset.
        if address and (listed := server.address):
            address = address[0] if is_ip_address(listed[0]) else listed[0], listed[1]
        is_disabled = status.startswith(("MAINT", "DRAIN")) or row["weight"] == "0"
        unsaved = "unsaved" if is_static and name not in by_name else ""
        yield replace(
            server,
            address=address or server.address,
            unused="disabled" if is_disabled else unsaved,
            result=_result(status, row.get("check_status", "")),
        )


def _result(status: str, check: str) -> str:
    """Return the result of a server's check. A status such as `UP 1/3` is about to change."""
    if "/" in status or "INI" in check:
        return ""
    if status.startswith("DOWN"):
        return "unreachable" if check.endswith(("L4CON", "L4TOUT")) else "fails"
    return "passes" if status == "UP" else ""


def _server_lines(back: Section, port: int) -> Iterator[_ServerLine]:
    """Yield a backend's servers. `default-server` applies only to the lines after it."""
    defaults: dict[str, str] = {}
    for keyword, *words in back.inherited_lines:
        position = {"server": 1, "server-template": 2}.get(keyword)
        if keyword == "default-server":
            defaults |= _options(words)
        elif position and len(words) > position:
            address = parse_address(words[position], port)
            options = defaults | _options(words[position + 1 :])
            unused = "disabled" if options.get("disabled") or options.get("weight") == "0" else ""
            yield _ServerLine(words[0], address, options, keyword == "server-template", unused)


def _options(words: Sequence[str]) -> dict[str, str]:
    options, remaining = {}, iter(words)
    for word in remaining:
        if word in _WITH_VALUE:
            options[word] = next(remaining, "")
        elif word in _SWITCHES:
            name, value = _SWITCHES[word]
            options[name] = value
    return options


def _check(
    back: Section, server: _ServerLine, port: int, backends: Mapping[str, Section]
) -> HealthCheck:
    """Return the check that decides a server's state. With `track`, another server has it."""
    host, server_port = server.address or ("", 0)
    if tracked := server.options.get("track"):
        name, _, tracked = tracked.rpartition("/")
        back = backends.get(name, back)
        for other in _server_lines(back, port):
            is_same_host = other.address is not None and other.address[0] == host
            if other.name == tracked and is_same_host and "track" not in other.options:
                return _check(back, other, port, backends)
        return HealthCheck("external")
    check = HealthCheck()
    if server.options.get("check"):
        if "healthcheck" in server.options or normalized(server.options.get("addr", host)) != host:
            return HealthCheck("external")
        check_port = server.options.get("port", "")
        check = _protocol_check(back, int(check_port) if check_port.isdecimal() else server_port)
    has_agent = server.options.get("agent") and check.kind in {"none", "connect"}
    return HealthCheck("external") if has_agent else check


def _protocol_check(back: Section, port: int) -> HealthCheck:
    """Return the check that a backend's last `option` for health checks selects."""
    options = (line[1:] for line in back.inherited_lines if line[0] == "option" and line[1:])
    kind, *arguments = [[""], *(words for words in options if _CHECK_OPTION.fullmatch(words[0]))][
        -1
    ]
    if kind == "external-check":
        return HealthCheck("external")
    if kind not in {"httpchk", "tcp-check"}:
        return HealthCheck("connect")
    rules = back.all("http-check" if kind == "httpchk" else "tcp-check")
    ports = [_after("port", rule) for rule in rules if rule[0] == "connect"]
    port = next((int(text) for text in reversed(ports) if text.isdecimal()), port)
    statuses, patterns = {200, 503}, {False: "", True: ""}
    expectations = [rule for rule in rules if rule[0] == "expect"]
    for rule in expectations:
        words = [word.removeprefix("!") for word in rule]
        match = next((word for word in words if _MATCH.fullmatch(word)), "")
        is_negated, pattern = any(word.startswith("!") for word in rule), _after(match, words)
        if match.endswith("status"):
            statuses = {s for s in statuses if _has_status(match, pattern, s) != is_negated}
        else:
            patterns[is_negated] += f"{pattern}\0"
    if kind == "httpchk":
        paths = [arguments[:2][-1] if arguments else "/"]
        paths += filter(None, (_after("uri", rule) for rule in rules if rule[0] == "send"))
        accepted = (*sorted(statuses),) if expectations else (200,)
        path = re.split(r"[?\s\0]", paths[-1])[0]
        return HealthCheck("http", port, path, patterns[False], patterns[True], accepted)
    sends = [rule for rule in rules if rule[0].startswith("send") and rule[1:]]
    if all(rule[0] == "send" and all(map(_GREETING.match, rule[1].split("\0"))) for rule in sends):
        return HealthCheck("connect", port)
    return HealthCheck("tcp", port, "", patterns[False], patterns[True])


def _has_status(match: str, pattern: str, status: int) -> bool:
    """Return whether an HTTP status matches the pattern of `expect status` or `expect rstatus`."""
    if match == "status":
        ranges = re.findall(r"(\d+)(?:-(\d+))?", pattern)
        return any(int(first) <= status <= int(last or first) for first, last in ranges)
    try:
        return bool(re.search(pattern, str(status)))
    except re.error:
        return False


def _after(keyword: str, words: Sequence[str]) -> str:
    return words[words.index(keyword) + 1] if keyword in words[:-1] else ""


def _idle_timeout(front: Section, back: Section) -> float | None:
    """Return the seconds after which HAProxy closes a silent TCP session, or None if it never does."""

    def seconds(section: Section, name: str) -> float | None:
        values = [words[0] for words in section.all("timeout", name)]
        match = re.fullmatch(r"(\d+)(us|ms|s|m|h|d|)", values[-1]) if values else None
        return int(match[1]) * _SECONDS[match[2]] if match else None

    sides = (seconds(front, "client"), seconds(back, "server"))
    return seconds(back, "tunnel") or min(filter(None, sides), default=None)


def _dynamic(front: Section, back: Section, servers: Sequence[_ServerLine]) -> str:
    """Return why the configuration does not show which servers get the connections, or ""."""
    reasons = {
        "it has `.if` blocks": front.is_conditional or back.is_conditional,
        "`use_backend` chooses its backend by a condition": any(
            len(words) > 1 for words in front.all("use_backend")
        ),
        "`use-server` chooses its server by a condition": back.all("use-server"),
        "it has a `server-template`": any(server.is_template for server in servers),
        "the address of a server is a variable or a socket": not all(s.address for s in servers),
        "it follows changes of DNS names": any(
            "resolvers" in server.options
            and server.address
            and not is_ip_address(server.address[0])
            for server in servers
        ),
    }
    return next((reason for reason, applies in reasons.items() if applies), "")
