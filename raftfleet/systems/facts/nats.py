"""Computes facts for the audit rules of NATS (`config/audit/nats.yml`)."""

from __future__ import annotations

import re
from typing import Final

from raftfleet.systems.facts.unknown import UnknownFactError

__all__ = ["checkable_file"]

_COMMENT_LINE: Final = re.compile(r"^\s*(#|//).*", re.MULTILINE)
_DIRECTORY_RESOLVER: Final = re.compile(r"""resolver["']?[\s:=]*[{$]""", re.IGNORECASE)


def checkable_file(config_file: str, text: str) -> str:
    """Return the configuration file if `nats-server -t` can parse it without side effects.

    The parser opens the JWT store of a `resolver` block. That creates the store's directory, and
    starts a task that deletes expired JWTs.
    """
    if _DIRECTORY_RESOLVER.search(_COMMENT_LINE.sub("", text)):
        raise UnknownFactError("`nats-server -t` can change the directory of the account resolver")
    return config_file
