"""Reads and validates the inventory variable `raft_probes`."""

from __future__ import annotations

import math
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import unquote, unquote_plus, urlsplit

from msgspec.structs import replace

from raftfleet.clock import seconds_in
from raftfleet.errors import SourceError, UsageError, nearest
from raftfleet.inventory import mark_of
from raftfleet.record import Record
from raftfleet.redaction import HIDDEN, redact, register_secrets
from raftfleet.unavailable import Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

__all__ = ["VARIABLE", "Probe", "Request", "read_probes"]

VARIABLE: Final = "raft_probes"

_TIMES: Final = ("limit", "interval", "timeout")
_CONNECTION: Final = ("headers", "validate_certs", "ca_file", "cert_file", "key_file")
_KEYS: Final = {
    "http": ("status", "body", "method", "data", "follow_redirects", *_CONNECTION),
    "command": ("host", "stdout"),
    "promql": ("prometheus", "min", "max", "allow_empty", *_CONNECTION),
}
_LIMIT, _INTERVAL, _TIMEOUT = 30.0, 0.5, 5.0
_SHORTEST, _LONGEST = 0.05, 86400.0
_NAME: Final = re.compile(r"\w[\w.-]*")
_HEADER_NAME: Final = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")
_HEADER_VALUE: Final = re.compile(r"[\t -~]*")
_PUBLIC_HEADERS: Final = frozenset({"accept", "content-type", "host", "user-agent"})
_QUERY_VALUE: Final = re.compile(r"(?<==)[^&]+")
_SHORTEST_SECRET: Final = 6
"""Shorter header and query values are not masked in error texts, where they would match by chance."""


class Request(Record, frozen=True):
    """The address, headers and TLS settings of an HTTP request that a health probe sends."""

    url: str
    headers: Mapping[str, str] = {}
    verify: bool | str = True
    cert: str | tuple[str, str] | None = None
    method: str = "GET"
    data: str = ""
    follow_redirects: bool = False

    @property
    def public_url(self) -> str:
        """The URL without its login, and with the values of its query parameters masked."""
        url = urlsplit(self.url)
        query = _QUERY_VALUE.sub(HIDDEN, url.query)
        return url._replace(netloc=url.netloc.rpartition("@")[2], query=query).geturl()

    def secrets(self) -> Iterator[str]:
        """Yield the password, query values and header values, any of which can be a credential."""
        url = urlsplit(self.url)
        yield unquote(url.password or url.username or "")
        for value in _QUERY_VALUE.findall(url.query):
            yield from (value, unquote_plus(value))
        for name, value in self.headers.items():
            if name.lower() not in _PUBLIC_HEADERS:
                yield value.rpartition(" ")[2]  # without a scheme such as `Bearer`


class Probe(Record, frozen=True):
    """The settings of one health probe. docs/guides/probes.md explains them.

    Attributes:
        kind: ``http``, ``command`` or ``promql``.
        source: The command line or the PromQL query.
        statuses: The accepted HTTP status codes. If it is empty, any 2xx status is accepted.
        pattern: A regular expression that the response body or the command's output must contain.
        bounds: The lowest and highest healthy value of a PromQL sample. None means no bound.
    """

    name: str
    kind: str
    limit: float = _LIMIT
    interval: float = _INTERVAL
    timeout: float = _TIMEOUT
    source: str = ""
    host: str = ""
    request: Request = Request("")
    statuses: tuple[int, ...] = ()
    pattern: re.Pattern[str] | None = None
    bounds: tuple[float | None, float | None] = (None, None)
    allow_empty: bool = False

    @property
    def text(self) -> str:
        """The URL, command line or query of this probe, with secrets masked."""
        return self.request.public_url if self.kind == "http" else redact(self.source)

    @property
    def secrets(self) -> list[str]:
        """The values in this probe's URL and headers that must not be recorded."""
        return [text for text in self.request.secrets() if len(text) >= _SHORTEST_SECRET]


def read_probes(
    value: object, has_host: Callable[[str], bool], folders: Sequence[Path]
) -> tuple[Probe, ...]:
    """Return the probes that a value of `raft_probes` defines. Raise `UsageError` if it is invalid.

    ``has_host`` returns whether the inventory has a host. Relative paths of certificates are looked
    up in ``folders``.
    """
    if isinstance(value, Unavailable):
        value.fail()
    if value is None or value == "":
        return ()
    if not isinstance(value, dict):
        raise _error(
            value,
            f"`{VARIABLE}` must be a mapping from probe names to their settings",
            "for example: shop: {http: 'https://shop.example/health', limit: 10s}",
        )
    probes = tuple(_Entry(name, entry, folders).probe(has_host) for name, entry in value.items())
    register_secrets({probe.name: probe.secrets for probe in probes}, secret=True)
    return probes


def _error(value: object, message: str, hint: str) -> UsageError:
    """Return an error for an invalid health probe setting, with the file position of ``value``.

    The error does not quote the line from the file, because that line can contain secrets.
    """
    mark = mark_of(value)
    if mark is None or mark.file == "-e":
        return UsageError(message, hint=hint)
    return SourceError(message, replace(mark, source=None), hint=hint)


class _Entry:
    """Validates the settings of one probe under `raft_probes`."""

    def __init__(self, name: object, settings: object, folders: Sequence[Path]) -> None:
        self._name = name
        self._settings: dict[str, Any] = settings if isinstance(settings, dict) else {}
        self._folders = folders

    def probe(self, has_host: Callable[[str], bool]) -> Probe:
        kind = self._kind()
        limit = self._seconds("limit", _LIMIT)
        probe = Probe(
            str(self._name),
            kind,
            limit,
            self._seconds("interval", min(_INTERVAL, limit)),
            self._seconds("timeout", min(_TIMEOUT, limit)),
        )
        for key, seconds in (("interval", probe.interval), ("timeout", probe.timeout)):
            if seconds > limit:
                raise self._invalid(
                    key,
                    f"is longer than `limit` ({limit:g} s), so the drill could not be ended in time",
                    f"lower `{key}`, or raise `limit`",
                )
        if kind == "http":
            request, statuses = self._request("http"), self._statuses()
            return replace(probe, request=request, statuses=statuses, pattern=self._regex("body"))
        probe = replace(probe, source=self._text(kind))
        if kind == "command":
            host = self._text("host", "name the inventory host on which it runs, or localhost")
            if not has_host(host):
                hint = "`raftfleet inventory` lists the hosts"
                raise self._invalid("host", f"names {host}, which is not in the inventory", hint)
            return replace(probe, host=host, pattern=self._regex("stdout"))
        return replace(
            probe,
            request=self._request("prometheus"),
            bounds=self._bounds(),
            allow_empty=self._flag("allow_empty", default=False),
        )

    def _kind(self) -> str:
        place = f"`{VARIABLE}.{self._name}`"
        if not _NAME.fullmatch(str(self._name)):
            hint = "use letters, digits, dots, hyphens and underscores"
            raise _error(self._name, f"{place} is not a valid name for a probe", hint)
        kinds = [kind for kind in _KEYS if kind in self._settings]
        if len(kinds) != 1:
            raise _error(
                self._name,
                f"{place} must be a mapping with exactly one of the keys `http`, `command` and `promql`",
                "for example: {http: 'https://shop.example/health', limit: 10s}",
            )
        known = (kinds[0], *_TIMES, *_KEYS[kinds[0]])
        for key, value in self._settings.items():
            if isinstance(value, Unavailable):
                value.fail()
            if key not in known:
                close = nearest(str(key), known)
                hint = f"did you mean `{close}`?" if close else f"its keys are {', '.join(known)}"
                raise self._invalid(key, f"is not a setting of a probe of kind `{kinds[0]}`", hint)
        return kinds[0]

    def _invalid(self, key: str, problem: str, hint: str) -> UsageError:
        marked = next((name for name in self._settings if name == key), self._name)
        return _error(marked, f"`{VARIABLE}.{self._name}.{key}` {problem}", hint)

    def _text(self, key: str, hint: str = "write it in quotes") -> str:
        value = self._settings.get(key)
        if not isinstance(value, str) or not value.strip():
            raise self._invalid(key, "is missing" if value is None else "must be a text", hint)
        return value.strip()

    def _seconds(self, key: str, default: float) -> float:
        seconds = seconds_in(self._settings.get(key, default))
        if seconds is None or not _SHORTEST <= seconds <= _LONGEST:
            hint = "write it like 500ms, 10s or 2m"
            raise self._invalid(key, "must be a duration between 50ms and 1d", hint)
        return seconds

    def _flag(self, key: str, *, default: bool) -> bool:
        value = self._settings.get(key, default)
        if not isinstance(value, bool):
            raise self._invalid(key, "must be true or false", "write it without quotes")
        return value

    def _regex(self, key: str) -> re.Pattern[str] | None:
        try:
            return re.compile(self._text(key), re.MULTILINE) if key in self._settings else None
        except re.error as error:
            hint = "escape special characters with a backslash"
            raise self._invalid(key, f"is not a valid regular expression: {error}", hint) from None

    def _statuses(self) -> tuple[int, ...]:
        value = self._settings.get("status", [])
        statuses = list(map(str, value if isinstance(value, list) else [value]))
        if not all(re.fullmatch(r"[1-5]\d\d", status) for status in statuses):
            hint = "for example: 200, or [200, 429]"
            raise self._invalid("status", "must be an HTTP status code or a list of them", hint)
        return tuple(map(int, statuses))

    def _bounds(self) -> tuple[float | None, float | None]:
        lowest, highest = self._number("min"), self._number("max")
        if lowest is None and highest is None:
            raise self._invalid(
                "promql",
                "needs `min` or `max`, which define the healthy values of the query",
                "for example, `min: 1` for the query `up`, or `max: 0.01` for an error ratio",
            )
        if lowest is not None and highest is not None and lowest > highest:
            raise self._invalid("min", "is above `max`, so no value is healthy", "swap them")
        return lowest, highest

    def _number(self, key: str) -> float | None:
        if key not in self._settings:
            return None
        with suppress(ValueError):
            if math.isfinite(number := float(str(self._settings[key]))):
                return number
        raise self._invalid(key, "must be a number", "for example: 0.01")

    def _request(self, key: str) -> Request:
        hint = "for example: http://10.0.0.9:9090" + ("/health" if key == "http" else "")
        url = self._text(key, hint)
        if not _is_http_url(url):
            raise self._invalid(key, "is not a valid http:// or https:// URL", hint)
        ca_file, cert_file, key_file = map(self._file, ("ca_file", "cert_file", "key_file"))
        if key_file and not cert_file:
            raise self._invalid("key_file", "needs `cert_file`", "add the client certificate")
        return Request(
            url,
            self._headers(),
            verify=self._flag("validate_certs", default=True) and (ca_file or True),
            cert=(cert_file, key_file) if key_file else cert_file or None,
            method=self._text("method").upper() if "method" in self._settings else "GET",
            data=self._text("data") if "data" in self._settings else "",
            follow_redirects=self._flag("follow_redirects", default=False),
        )

    def _headers(self) -> dict[str, str]:
        headers = self._settings.get("headers", {})
        hint = "for example: {Authorization: 'Bearer {{ token }}'}"
        if not isinstance(headers, dict):
            raise self._invalid("headers", "must be a mapping from names to values", hint)
        texts = {str(name): str(value).strip() for name, value in headers.items()}
        if not all(
            _HEADER_NAME.fullmatch(n) and _HEADER_VALUE.fullmatch(v) for n, v in texts.items()
        ):
            raise self._invalid("headers", "has a character that HTTP does not allow", hint)
        return texts

    def _file(self, key: str) -> str:
        if key not in self._settings:
            return ""
        name = self._text(key)
        for folder in self._folders:
            if (path := folder / Path(name).expanduser()).is_file():
                return str(path)
        hint = "give a path on the controller: absolute, or relative to the inventory"
        raise self._invalid(key, f"names the file {name}, which does not exist", hint)


def _is_http_url(text: str) -> bool:
    try:
        url = urlsplit(text)
        return url.scheme in {"http", "https"} and bool(url.hostname) and url.port != 0
    except ValueError:
        return False
