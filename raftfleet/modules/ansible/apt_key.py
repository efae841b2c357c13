"""The `apt_key` module: manages the signing keys that apt trusts for all repositories."""

from __future__ import annotations

import re
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import TaskError
from raftfleet.modules.base import TaskModule, arguments
from raftfleet.modules.on_host import OnHost
from raftfleet.playbook.module import Argument, Result, Status
from raftfleet.record import Record

from .http.client import HttpClient
from .http.request import NoAnswerError, bare_url, content_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.playbook.module import ModuleContext

__all__ = ["AptKey"]

_MOST: Final = 4 * 1024 * 1024
_OK: Final = 200
_EXPIRED: Final = "e"


class _Key(Record, frozen=True):
    """A GPG key ID or fingerprint: 8, 16 or more hexadecimal digits."""

    digits: str

    @classmethod
    def of(cls, given: str) -> _Key:
        """Parse a key ID, with or without a leading 0x."""
        digits = given.strip().upper().removeprefix("0X")
        if not re.fullmatch("[0-9A-F]{8}|[0-9A-F]{16,}", digits):
            raise TaskError(
                f"Invalid key_id: {given!r}", hint="8, 16 or 40 hexadecimal digits, without blanks"
            )
        return cls(digits)

    @property
    def short(self) -> str:
        return self.digits[-8:]

    def is_in(self, keys: list[str]) -> bool:
        """Return whether the key is in a list of 16-digit IDs (8-digit IDs for a short key ID)."""
        return self.digits[-16:] in keys


class AptKey(TaskModule):
    """Add or remove a key that apt trusts.

    Arguments:
        ``id``: the key ID. If it is omitted, it is read from the key data.
        ``state``: present (default) or absent.
        ``url``, ``data``, ``file``, ``keyserver``: the source of a new key. `data` is the key as
            text, and `file` is a path on the host.
        ``keyring``: the path of a keyring to use instead of apt's default.
        ``validate_certs`` (bool, default true): verify the TLS certificate of `url`.

    Returns: id, key_id, fp, short_id, and the lists of all key IDs as before and after.

    Check mode: reports what would change.
    Diff: not supported.
    Idempotence: full.
    """

    name = "apt_key"
    arguments = arguments(
        id=Argument(),
        state=Argument(choices=("present", "absent"), default="present"),
        url=Argument(),
        data=Argument(),
        file=Argument("path"),
        keyserver=Argument(),
        keyring=Argument("path"),
        validate_certs=Argument("bool", default=True),
    )
    exclusive = (("data", "file", "keyserver", "url"),)
    one_of = (("id", "data", "file", "url"),)

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Add or remove the key if the keyring is not in the requested state."""
        host = OnHost(context)
        if not host.run("command -v apt-key && command -v gpg").ok:
            raise TaskError(
                "the host has no apt-key, or no gpg",
                hint="get_url, into /etc/apt/keyrings, and signed-by=FILE in the repository",
            )
        data = None if arguments["id"] else _key_itself(host, arguments)
        given = arguments["id"] or _number_of(host, data or b"")
        key = _Key.of(given)
        ring = (
            f" --keyring {quote(host.path(arguments['keyring']))}" if arguments["keyring"] else ""
        )
        short = len(key.digits) == len(key.short)
        before = _keys(host, ring, short=short)
        values: dict[str, Any] = {"id": given, "key_id": key.digits, "fp": key.digits[-16:]}
        values |= {"short_id": key.short, "before": before}
        present = arguments["state"] == "present"
        if key.is_in(before) == present:
            return Result(values=values)
        if context.check_mode:
            return Result(Status.CHANGED, values=values)
        if not present:
            host.ask(f"apt-key{ring} del {key.short}", f"remove the key {given}")
        elif arguments["keyserver"]:
            where = quote(arguments["keyserver"])
            line = f"apt-key{ring} adv --no-tty --keyserver {where} --recv {key.digits}"
            host.ask(line, f"fetch the key {given} from {arguments['keyserver']}")
        else:
            data = data or _key_itself(host, arguments)
            host.ask(f"apt-key{ring} add -", f"add the key {given}", stdin=data)
        values["after"] = _keys(host, ring, short=short)
        if key.is_in(values["after"]) != present:
            raise TaskError(
                f"apt-key did not fail, but the key {given} is {'not ' if present else 'still '}there",
                hint="is it the number of another key, or of a subkey?",
            )
        return Result(Status.CHANGED, values=values)


def _key_itself(host: OnHost, wanted: Mapping[str, Any]) -> bytes:
    """Return the key data from `data`, `file` or `url`."""
    if wanted["data"]:
        return str(wanted["data"]).encode()
    if wanted["file"]:
        path = host.path(wanted["file"])
        return host.ask(f"cat -- {quote(path)}", f"read {path}")
    if not wanted["url"]:
        raise TaskError("there is no key to add", hint="give url, data, file or keyserver")
    shown = bare_url(wanted["url"])
    web = HttpClient.plain(host, wanted["url"], validate_certs=wanted["validate_certs"])
    try:
        with web.ask("GET", {}) as answer:
            if answer.status != _OK:
                raise TaskError(f"Failed to download key at {shown}: status {answer.status}")
            return content_of(answer, decompress=True, most=_MOST)
    except NoAnswerError as error:
        raise TaskError(f"Failed to download key at {shown}: {error}") from error


def _number_of(host: OnHost, data: bytes) -> str:
    """Return the ID of the first key in the key data."""
    told = host.run("gpg --batch --with-colons", stdin=data).out
    found = _numbers(told)
    if not found:
        raise TaskError(
            "there is no key in what was given", hint="it begins with BEGIN PGP PUBLIC KEY BLOCK"
        )
    return found[0]


def _keys(host: OnHost, ring: str, *, short: bool) -> list[str]:
    """Return the IDs of all keys and subkeys in the keyring that have not expired."""
    told = host.ask(f"apt-key{ring} adv --list-public-keys --with-colons", "list the keys").decode()
    return [number[-8:] if short else number for number in _numbers(told)]


def _numbers(told: str) -> list[str]:
    lines = (line.split(":") for line in told.splitlines())
    return [fields[4] for fields in lines if fields[0] in {"pub", "sub"} and fields[1] != _EXPIRED]
