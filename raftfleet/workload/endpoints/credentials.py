"""Keeps the credentials in a client endpoint's address and options out of all output."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote

from raftfleet.redaction import HIDDEN, conceal, secrets_in

__all__ = ["conceal_passwords", "without_login"]

_LOGIN: Final = re.compile(r"(?P<before>^|://|,)(?P<login>(?:(?!://).)*)@(?=[^@]*(?:://|$))")
"""Matches USER:PASSWORD@ in each URL of an address. The password may contain any character."""
_PARAMETER: Final = re.compile(
    r"(?i)(\b\w*(?:password|passwd|pwd|secret|token)\s*=\s*)('(?:\\.|[^'])*'|[^\s&;]+)"
)


def without_login(address: str) -> str:
    """Return an address or connection string without its user, password and secret parameters."""
    return _LOGIN.sub(r"\g<before>", _PARAMETER.sub(rf"\1{HIDDEN}", address))


def conceal_passwords(endpoints: object) -> None:
    """Mask the passwords in a value of `raft_endpoints` in all later journal events and logs.

    The value does not have to be valid, so that this can run before any error is reported.
    """
    conceal(secrets_in(endpoints, secret=False))
    for text in secrets_in(endpoints, secret=True):
        passwords = [match[2].strip("'") for match in _PARAMETER.finditer(text)]
        passwords += [match["login"].partition(":")[2] for match in _LOGIN.finditer(text)]
        conceal([*passwords, *map(unquote, passwords)])
