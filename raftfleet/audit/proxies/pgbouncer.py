"""Reads the listeners and the logins of PgBouncer from its configuration files."""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from raftfleet.util.addresses import host_port, is_ip_address, is_loopback

from .listeners import Backend, ConfigError, Files, HealthCheck, Listener, Server, normalized

__all__ = ["Logins", "listeners", "login_differences"]

_PARAMETER: Final = re.compile(r"(\w+)\s*=\s*(?:'((?:[^']|'')*)'|(\S*))")
_DEEPEST_INCLUDE: Final = 10
_GENERIC: Final = ("postgres", "*")
"""Databases that are proposed only if no other database has the same servers."""
_USER: Final = re.compile(r'^\s*"((?:[^"\n]|"")*)"[ \t]+"((?:[^"\n]|"")*)"', re.MULTILINE)
_HASH: Final = re.compile(r"md5(?=[0-9a-f]{32}$)|SCRAM-SHA-256\$|")


class Logins:
    """The users and the databases of one PgBouncer. Its passwords are only compared, in memory."""

    def __init__(self, arguments: Sequence[str], read: Files) -> None:
        settings, databases = _configuration(arguments, read)
        files = read(settings["auth_file"]) if settings.get("auth_file") else []
        self.users = dict(pair for _, text in files for pair in _USER.findall(text))
        self.databases = {name: _parameters(text) for name, text in databases.items()}
        entries = [settings, *self.databases.values()]
        self.query_users = {entry["auth_user"] for entry in entries if entry.get("auth_user")}
        console = f"{settings.get('admin_users', '')},{settings.get('stats_users', '')}"
        self.console_users = {*console.replace(",", " ").split()} - self.query_users


def login_differences(current: Logins, other: Logins) -> Iterator[tuple[str, bool]]:
    """Describe each difference without its secret, and yield whether it locks out a client of ``current``."""
    # With a forced user, a SCRAM secret does not have to be the server's, so its salt can differ.
    has_own_salts = any("password" in database for database in other.databases.values())
    for name in sorted(current.users.keys() | other.users.keys()):
        is_client = name not in current.console_users
        if name not in current.users:
            yield from [] if current.query_users else [(f"only it has the user {name}", False)]
        elif name not in other.users:
            if not other.query_users or name in other.query_users:
                yield f"its auth_file is missing the user {name}", is_client
        elif current.users[name] != other.users[name]:
            forms = {_HASH.findall(logins.users[name])[0] for logins in (current, other)}
            if len(forms) > 1 or (has_own_salts and forms == {"SCRAM-SHA-256$"}):
                yield f"its auth_file has another password or another hash for {name}", False
            else:
                yield f"its auth_file has another password for {name}", is_client
    for name, database in current.databases.items():
        theirs = other.databases.get(name, other.databases.get("*"))
        if theirs is None:
            yield f"it has no database {name}", True
        elif keys := [k for k in ("user", "password") if database.get(k) != theirs.get(k)]:
            yield f"its database {name} has another `{keys[0]}`", keys == ["password"]


def _configuration(arguments: Sequence[str], read: Files) -> tuple[dict[str, str], dict[str, str]]:
    """Return the sections `pgbouncer` and `databases`."""
    options = ("-u", "--user")
    paths = [
        word
        for before, word in pairwise(arguments)
        if not word.startswith("-") and before not in options
    ]
    sections: dict[str, dict[str, str]] = {"pgbouncer": {}, "databases": {}}
    section: dict[str, str] = {}
    for line in _lines(paths[-1] if paths else "/etc/pgbouncer/pgbouncer.ini", read):
        if header := re.match(r"\[(.*)\]", line):
            section = sections.setdefault(header[1].lower(), {})
        elif "=" in line and not line.startswith((";", "#")):
            key, _, value = line.partition("=")
            section[key.strip().strip('"')] = value.strip()
    return sections["pgbouncer"], sections["databases"]


def listeners(arguments: Sequence[str], read: Files) -> Iterator[Listener]:
    """Yield a listener for each bound address and set of servers, given PgBouncer's command line."""
    settings, databases = _configuration(arguments, read)
    by_servers: dict[tuple[Server, ...], str] = {}
    for name in sorted(databases, key=lambda name: (name in _GENERIC, name == "*")):
        by_servers.setdefault(_servers(databases[name]), name.replace("*", ""))
    for address in settings.get("listen_addr", "").replace(",", " ").split():
        for servers, database in by_servers.items():
            yield Listener(
                database if database and len(by_servers) > 1 else "pgbouncer",
                normalized(address),
                _port(settings.get("listen_port", ""), 6432),
                servers,
                database=database,
                backend=_backend(database or "*", servers),
                log=settings.get("logfile", ""),
            )


def _backend(database: str, servers: Sequence[Server]) -> Backend:
    """Describe a database's servers. PgBouncer uses them in turn, and never tests their role."""
    names = [host for host, _ in servers if not (is_ip_address(host) or is_loopback(host))]
    return Backend(
        database,
        tuple((host_port(*server), HealthCheck()) for server in servers),
        dynamic=f"PgBouncer follows changes of the DNS name {names[0]}" if names else "",
    )


def _lines(path: str, read: Files, depth: int = 0) -> Iterator[str]:
    files = read(path)
    if not files or depth > _DEEPEST_INCLUDE:
        raise ConfigError(
            f"its configuration file {path} {'includes itself' if files else 'was not found'}"
        )
    for line in map(str.strip, files[0][1].splitlines()):
        if line.startswith("%include"):
            yield from _lines(line.removeprefix("%include").strip(), read, depth + 1)
        else:
            yield line


def _parameters(connection: str) -> dict[str, str]:
    return {key: quoted or bare for key, quoted, bare in _PARAMETER.findall(connection)}


def _servers(connection: str) -> tuple[Server, ...]:
    """Return the servers of a connection string. A Unix socket stands for the local host."""
    parameters = _parameters(connection)
    hosts = [host.strip() for host in parameters.get("host", "").split(",")]
    port = _port(parameters.get("port", ""), 5432)
    return tuple(("localhost" if h[:1] in "/@" else normalized(h), port) for h in hosts)


def _port(text: str, default: int) -> int:
    return int(text) if text.isdecimal() else default
