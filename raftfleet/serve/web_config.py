"""Parses `--web-config`, which has the format of the Prometheus exporter toolkit.

The supported keys are `tls_server_config` (certificate, key and client CA) and `basic_auth_users`
(bcrypt hashes). Any other key is an error, because ignoring it could leave the server less
protected than the user intended.
"""

from __future__ import annotations

import base64
import binascii
import hashlib
import hmac
import os
import re
import ssl
import threading
from collections import OrderedDict
from typing import TYPE_CHECKING, Any

from msgspec import field

from raftfleet.errors import SourceError, UsageError, nearest
from raftfleet.inventory import load_yaml, mark_of
from raftfleet.inventory.marked import MarkedDict
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from pathlib import Path

    from raftfleet.errors import Mark

__all__ = ["Users", "WebConfig", "read_web_config"]

_UNSUPPORTED = {
    "http_server_config": "this server speaks HTTP/1.1 and sends no other headers: leave it out",
    "rate_limit": "this server has limits of its own: leave it out",
}
_KEYS = ("tls_server_config", "basic_auth_users")
_TLS_KEYS = ("cert_file", "key_file", "client_ca_file", "client_auth_type", "min_version")
_VERSIONS = {"TLS12": ssl.TLSVersion.TLSv1_2, "TLS13": ssl.TLSVersion.TLSv1_3}
_CLIENTS = ("NoClientCert", "RequireAndVerifyClientCert")
_UNKNOWN_USER = b"$2b$10$L4qDhvfctqpBMqeW1.joUO9wRB033.osdErkg5mu9dM9DTyIl.Yl."
"""A dummy hash for unknown users, so that response times do not reveal which users exist."""
_MOST_CACHED = 128
_BCRYPT = re.compile(r"\$2[aby]\$(0[4-9]|1\d|2\d|3[01])\$[./A-Za-z0-9]{53}")


class Users:
    """The users allowed by HTTP Basic authentication, with their bcrypt hashes.

    Results are cached, because verifying a hash takes about 0.1 s.
    """

    def __init__(self, hashes: Mapping[str, bytes]) -> None:
        self._hashes = dict(hashes)
        self._salt = os.urandom(16)
        self._lock = threading.Lock()
        self._checked: OrderedDict[bytes, bool] = OrderedDict()

    def __bool__(self) -> bool:
        return bool(self._hashes)

    def allow(self, header: str) -> bool:
        """Return whether an Authorization header has a valid user name and password."""
        kind, _, word = header.strip().partition(" ")
        if kind.lower() != "basic":
            return False
        try:
            name, colon, password = base64.b64decode(word.strip(), validate=True).partition(b":")
        except (binascii.Error, ValueError):
            return False
        if not colon:
            return False
        return self._right(name, password)

    def _right(self, name: bytes, password: bytes) -> bool:
        key = hmac.digest(self._salt, name + b"\0" + password, hashlib.sha256)
        with self._lock:
            if key in self._checked:
                self._checked.move_to_end(key)
                return self._checked[key]
            # Verify under the lock, so that password guessing cannot use more than one core.
            right = self._compare(name, password)
            self._checked[key] = right
            while len(self._checked) > _MOST_CACHED:
                self._checked.popitem(last=False)
            return right

    def _compare(self, name: bytes, password: bytes) -> bool:
        import bcrypt  # noqa: PLC0415 - needed only if passwords are configured

        known = self._hashes.get(name.decode("utf-8", "replace"))
        same = bcrypt.checkpw(password[:72], known or _UNKNOWN_USER)
        return same and known is not None


class WebConfig(Record, frozen=True):
    """The TLS and authentication settings of the HTTP server.

    ``tls`` is None for plain HTTP. ``certifies`` is true if clients must present a certificate.
    """

    tls: ssl.SSLContext | None = None
    certifies: bool = False
    users: Users = field(default_factory=lambda: Users({}))

    @property
    def is_closed(self) -> bool:
        """Whether clients need both TLS and credentials (a password or a certificate)."""
        return self.tls is not None and (self.certifies or bool(self.users))


def read_web_config(path: Path) -> WebConfig:
    """Parse a web configuration file. Paths in it are relative to its directory.

    Raise `SourceError` with the position of an invalid value.
    """
    loaded = load_yaml(path)
    if loaded is None:
        return WebConfig()
    whole = _checked_mapping(loaded, _KEYS, "the web configuration", mark_of(loaded))
    tls, certifies = None, False
    if whole.get("tls_server_config") is not None:
        tls, certifies = _tls(whole, path.parent)
    return WebConfig(tls, certifies, Users(_users(whole)))


def _checked_mapping(
    given: Any, known: Collection[str], what: str, mark: Mark | None
) -> MarkedDict:
    if not isinstance(given, MarkedDict):
        raise SourceError(f"{what} must be a mapping", mark, hint=f"its keys: {', '.join(known)}")
    for key in given:
        if key not in known:
            close = nearest(str(key), known)
            hint = f"did you mean {close}?" if close else f"known: {', '.join(known)}"
            raise SourceError(
                f"{key!r} is not a key of {what} that raftfleet keeps",
                given.key_mark(key),
                hint=_UNSUPPORTED.get(str(key), hint),
            )
    return given


def _tls(whole: MarkedDict, folder: Path) -> tuple[ssl.SSLContext, bool]:
    mark = whole.key_mark("tls_server_config")
    given = _checked_mapping(whole["tls_server_config"], _TLS_KEYS, "tls_server_config", mark)
    for key in ("cert_file", "key_file"):
        if not isinstance(given.get(key), str):
            raise SourceError(f"tls_server_config needs {key}", mark, hint=f"{key}: server.pem")
    version = _word(given, "min_version", _VERSIONS, "TLS12")
    clients = _word(given, "client_auth_type", _CLIENTS, "")
    certifies = clients == "RequireAndVerifyClientCert"
    if certifies != bool(given.get("client_ca_file")):
        raise SourceError(
            "client_auth_type: RequireAndVerifyClientCert and client_ca_file belong together",
            given.key_mark("client_ca_file" if "client_ca_file" in given else "client_auth_type"),
        )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = _VERSIONS[version]
    _load(given, "cert_file", lambda: _chain(context, given, folder))
    if certifies:
        context.verify_mode = ssl.CERT_REQUIRED
        _load(
            given,
            "client_ca_file",
            lambda: context.load_verify_locations(folder / given["client_ca_file"]),
        )
    return context, certifies


def _chain(context: ssl.SSLContext, given: MarkedDict, folder: Path) -> None:
    certificate, key = folder / given["cert_file"], folder / given["key_file"]
    for name, file in (("cert_file", certificate), ("key_file", key)):
        if not os.access(file, os.R_OK):
            why = "cannot be read" if file.exists() else "does not exist"
            raise SourceError(f"{name}: {file} {why}", given.value_mark(name))

    def no_password() -> str:
        raise UsageError(f"key_file: {key} is encrypted", hint="a daemon has nobody to ask")

    context.load_cert_chain(certificate, key, password=no_password)


def _load(given: MarkedDict, key: str, load: Any) -> None:
    try:
        load()
    except SourceError:
        raise
    except UsageError as error:
        raise SourceError(error.message, given.value_mark("key_file"), hint=error.hint) from None
    except (OSError, ssl.SSLError) as error:
        reason = getattr(error, "reason", None) or error.strerror or str(error)
        raise SourceError(
            f"{key} cannot be used: {reason}",
            given.value_mark(key),
            hint="PEM files: the certificate (with its chain), and the key that belongs to it",
        ) from None


def _word(given: MarkedDict, key: str, known: Collection[str], default: str) -> str:
    word = given.get(key, default)
    if key in given and word not in known:
        close = nearest(str(word), known)
        raise SourceError(
            f"{key}: must be one of {', '.join(known)}, not {word!r}",
            given.value_mark(key),
            hint=f"did you mean {close}?" if close else None,
        )
    return str(word)


def _users(whole: MarkedDict) -> dict[str, bytes]:
    given = whole.get("basic_auth_users")
    if given is None:
        return {}
    if not isinstance(given, MarkedDict):
        raise SourceError(
            "basic_auth_users must map names to bcrypt hashes", whole.value_mark("basic_auth_users")
        )
    hashes = {}
    for name, hashed in given.items():
        # The value could be a plaintext password, so the error must not quote the line.
        mark = given.value_mark(name)
        if not isinstance(hashed, str) or not _BCRYPT.fullmatch(hashed):
            raise SourceError(
                f"the password of {name} is not a bcrypt hash",
                None if mark is None else type(mark)(mark.file, mark.line, mark.column),
                hint="htpasswd -nBC 10 '' makes one (Debian: apache2-utils)",
            )
        hashes[str(name)] = str(hashed).encode()
    return hashes
