"""Reads the virtual addresses and virtual servers of a running keepalived from its configuration."""

import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Final

from raftfleet.util.addresses import host_port, is_ip_address
from raftfleet.util.record import Record

from .listeners import Backend, ConfigError, Files, HealthCheck, Listener, Server, normalized

__all__ = ["listeners"]

_DEFAULT_PATHS: Final = (
    "/etc/keepalived/keepalived.conf",
    "/usr/local/etc/keepalived/keepalived.conf",
)
_FILE_OPTION: Final = re.compile(r"\0(?:--use-file[=\0]|-[DdlnPCRVIS]*f\0?)([^\0]+)")
_WORD: Final = re.compile(r'"[^"]*"|[#!].*|[{}]|[^\s{}#!]+')
_DEEPEST_INCLUDE: Final = 10


class _Statement(Record):
    """A line of keepalived's configuration, with the statements of the block that follows it."""

    words: list[str]
    block: list[_Statement]

    def all(self, *keywords: str) -> list[_Statement]:
        return [inner for inner in self.block if inner.words[0] in keywords]

    @property
    def server(self) -> Server | None:
        """The (IP address, port) of a line such as `real_server 10.0.0.1 5432`, or else None."""
        valid = len(self.words) == 3 and is_ip_address(self.words[1]) and self.words[2].isdecimal()
        return (normalized(self.words[1]), int(self.words[2])) if valid else None


def listeners(arguments: Sequence[str], read: Files) -> Iterator[Listener]:
    """Yield each virtual IP address and each virtual server, given keepalived's command line."""
    paths = _FILE_OPTION.findall("\0".join(arguments)) or _DEFAULT_PATHS
    files = next(filter(None, map(read, paths)), None)
    if not files:
        raise ConfigError(f"its configuration file {paths[0]} was not found")
    config = _parsed(_lines(files, read, {}))
    owners = config.all("vrrp_instance", "vrrp_sync_group")
    runs_scripts = any(owner.all("notify", "notify_master") for owner in owners)
    for instance in config.all("vrrp_instance"):
        for addresses in instance.all("virtual_ipaddress", "virtual_ipaddress_excluded"):
            for line in addresses.block:
                if is_ip_address(address := line.words[0].partition("/")[0]):
                    yield Listener(
                        instance.words[-1], normalized(address), runs_scripts=runs_scripts
                    )
    for virtual in config.all("virtual_server"):
        if virtual.server:
            reals = {real.server: real for real in virtual.all("real_server") if real.server}
            checks = tuple((host_port(*at), _check(real, at[1])) for at, real in reals.items())
            backend = Backend(host_port(*virtual.server), checks)
            # The sorry server gets the connections if no real server passes its check.
            servers = (*reals, *filter(None, (s.server for s in virtual.all("sorry_server"))))
            yield Listener("virtual_server", *virtual.server, servers, backend=backend)


def _check(real_server: _Statement, port: int) -> HealthCheck:
    """Return the most specific health check in a `real_server` block."""
    for check in real_server.all("HTTP_GET", "SSL_GET"):
        ports = [int(s.words[-1]) for s in check.all("connect_port") if s.words[-1].isdecimal()]
        for url in check.all("url"):
            path = "".join(line.words[-1] for line in url.all("path")[:1]).partition("?")[0]
            expects = " ".join(line.words[-1] for line in url.all("regex", "digest"))
            return HealthCheck("http", ports[-1] if ports else port, path or "/", expects)
    kinds = {line.words[0] for line in real_server.block if line.words[0].endswith("_CHECK")}
    if kinds - {"TCP_CHECK", "PING_CHECK"}:
        return HealthCheck("external")
    return HealthCheck("connect" if kinds else "none")


def _lines(
    files: Sequence[tuple[str, str]], read: Files, variables: dict[str, str], depth: int = 0
) -> Iterator[list[str]]:
    """Yield the words of each line, with comments removed, and includes and variables expanded."""
    for path, text in files:
        if depth > _DEEPEST_INCLUDE:
            raise ConfigError(f"its configuration file {path} includes itself")
        for raw in text.splitlines():
            if definition := re.match(r"\s*\$(\w+)\s*=\s*(.*)", raw):
                variables[definition[1]] = definition[2]
                continue
            line = re.sub(r"\$\{?(\w+)\}?", lambda name: variables.get(name[1], name[0]), raw)
            # A line that begins with @NAME applies only to some hosts, which share the addresses.
            words = [word.strip('"') for word in _WORD.findall(line) if word[0] not in "#!@"]
            if len(words) == 2 and re.fullmatch(r"include[rmwba]?", words[0]):
                included = read(posixpath.join(posixpath.dirname(path), words[1]))
                yield from _lines(included, read, variables, depth + 1)
            else:
                yield words


def _parsed(lines: Iterator[list[str]]) -> _Statement:
    stack = [_Statement([], [])]
    for words in lines:
        begins = True
        for word in words:
            block = stack[-1].block
            if word == "{" and block:
                stack.append(block[-1])
            elif word == "}":
                stack = stack[:-1] or stack
            elif begins:
                block.append(_Statement([word], []))
            else:
                block[-1].words.append(word)
            begins = word in {"{", "}"}
    return stack[0]
