"""Parses and validates the address and the options of a client endpoint for the built-in drivers."""

from __future__ import annotations

import logging
import re
import ssl
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import parse_qsl, unquote

from raftfleet.errors import UsageError
from raftfleet.redaction import conceal
from raftfleet.systems.setting_errors import nearest_hint

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from raftfleet.systems.client import Target

__all__ = ["Server", "Settings", "invalid", "silence"]

Server = tuple[str, int]
"""A server's host name or IP address, and its port."""

_TLS_FILES: Final = ("ca_file", "cert_file", "key_file")
_COMMON: Final = ("user", "password", "tls", "server_name", *_TLS_FILES)
_ADDRESS: Final = re.compile(
    r"(?:(?P<scheme>[a-z+]+)://)?(?:(?P<user>[^:/]*)(?::(?P<password>.*))?@)?"
    r"(?P<servers>[^/?@]+)(?P<path>/[^?]*)?(?:\?(?P<query>.*))?"
)
_SERVER: Final = re.compile(r"(?:\[(?P<ipv6>[\w:.%]+)\]|(?P<host>[\w.-]+))(?::(?P<port>\d{1,5}))?")


def invalid(target: Target, problem: str, hint: str) -> UsageError:
    """Return the error for a mistake in an endpoint's address or options."""
    return UsageError(f"endpoint {target.name}: {problem}", hint=hint)


def silence(logger: str) -> None:
    """Keep a library's log messages off the terminal. Its errors are recorded as outcomes."""
    log = logging.getLogger(logger)
    log.addHandler(logging.NullHandler())
    log.propagate = False


class Settings:
    """The connection settings in an endpoint's address and options.

    An address has the form ``[SCHEME://][USER[:PASSWORD]@]HOST[:PORT][,...][/PATH][?OPTION=VALUE]``.
    The constructor raises `UsageError` for an invalid address or option.

    Args:
        target: The endpoint. Its options take precedence over the values in its address.
        schemes: Maps each accepted URL scheme to whether it implies TLS. The first is the default.
        port: The port of a server whose address has none.
        options: The names of the driver's options, other than those for login and TLS.
    """

    def __init__(
        self, target: Target, schemes: Mapping[str, bool], port: int, options: Collection[str] = ()
    ) -> None:
        self._target = target
        default = next(iter(schemes))
        forms = f"write it as HOST:PORT or {default}://HOST:PORT, with commas between several hosts"
        # A list of URLs repeats the scheme.
        parts = _ADDRESS.fullmatch(re.sub(r",\s*(?:[a-z+]+://)?", ",", target.address.strip()))
        if parts is None:
            raise invalid(target, "`address` is not a valid address", forms)
        self.scheme = parts["scheme"] or default
        if self.scheme not in schemes:
            raise invalid(
                target,
                f"its driver does not support addresses that begin with {self.scheme}://",
                f"use {' or '.join(f'{scheme}://' for scheme in schemes)}, or set `client` to another driver",
            )
        self.servers: list[Server] = []
        for text in parts["servers"].split(","):
            server = _SERVER.fullmatch(text)
            if server is None or not 0 < int(server["port"] or port) < 65536:
                raise invalid(target, "`address` has an invalid host or port", forms)
            self.servers.append((server["ipv6"] or server["host"], int(server["port"] or port)))
        self.path = unquote(parts["path"] or "").strip("/")
        login = {name: unquote(parts[name]) for name in ("user", "password") if parts[name]}
        self._options = {**login, **dict(parse_qsl(parts["query"] or "")), **target.options}
        known = (*options, *_COMMON)
        for name in self._options:
            if name not in known:
                hint = nearest_hint(name, known, f"its driver accepts {', '.join(known)}")
                raise invalid(target, f"there is no option `{name}`", hint)
        self.user, self.password = self.text("user"), self.text("password")
        conceal(self.text(name) for name in known if name.endswith(("password", "token")))
        self.tls = self.flag("tls", default=schemes[self.scheme] or any(map(self.text, _TLS_FILES)))
        for name in _TLS_FILES:
            if self.text(name) and not Path(self.file(name) or "").is_file():
                raise invalid(
                    target,
                    f"the file {self.text(name)} in the option `{name}` does not exist",
                    "give the path of a file on the controller",
                )

    def text(self, name: str, default: str = "") -> str:
        """Return an option's value as text, or ``default`` if the option is not set."""
        value = self._options.get(name)
        return default if value is None else str(value)

    def file(self, name: str) -> str | None:
        """Return the path in an option, with `~` expanded, or None if the option is not set."""
        return str(Path(self.text(name)).expanduser()) if self.text(name) else None

    def flag(self, name: str, *, default: bool = False) -> bool:
        """Return the value of an option that is either true or false."""
        value = self.text(name, str(default)).lower()
        if value not in {"true", "yes", "1", "false", "no", "0"}:
            raise invalid(self._target, f"the option `{name}` is {value!r}", "use true or false")
        return value in {"true", "yes", "1"}

    def server_name(self, host: str) -> str:
        """Return the name that the TLS certificate of the server at ``host`` must contain."""
        return self.text("server_name", host)

    def tls_context(self) -> ssl.SSLContext:
        """Return a TLS context that verifies the server and presents the client certificate."""
        files = self.file("ca_file"), self.file("cert_file"), self.file("key_file")
        try:
            context = ssl.create_default_context(cafile=files[0])
            # Many private CAs omit extensions that Python requires by default since 3.13.
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT
            if files[1]:
                context.load_cert_chain(files[1], files[2], password="")  # never prompt
        except OSError as error:
            raise invalid(
                self._target,
                f"cannot load its TLS files: {error}",
                "`ca_file`, `cert_file` and `key_file` must be PEM files without a passphrase",
            ) from None
        return context
