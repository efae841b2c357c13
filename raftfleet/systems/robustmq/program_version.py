"""The version of the program that a node runs.

`/api/info` and the log show `config/version.ini` instead, which nobody keeps up to date: in the sources
of 0.4.4 to 0.4.11 it says 0.4.3. Only the MCP endpoint tells what was compiled in.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import msgspec

if TYPE_CHECKING:
    from raftfleet.systems.protocol import Access

__all__ = ["SIMULATOR_NAME", "program_name", "program_version"]

_INITIALIZE = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "initialize"}).encode()
_OK = 200
SIMULATOR_NAME = "raftfleet-simulator"
"""The program name that a simulated node reports."""


class _Server(msgspec.Struct, frozen=True):
    version: str = ""
    name: str = ""


class _Result(msgspec.Struct, frozen=True, rename="camel"):
    server_info: _Server


class _Answer(msgspec.Struct, frozen=True):
    result: _Result


def program_version(at: Access, *, timeout: float) -> str:
    """Return it; empty when the node does not tell, as before 0.3.9. Raises `AccessError`.

    It takes no token, and changes nothing.
    """
    return _server_info(at, timeout).version


def program_name(at: Access, *, timeout: float) -> str:
    """Return the name that a node's program reports, or "". Raises `AccessError`."""
    return _server_info(at, timeout).name


def _server_info(at: Access, timeout: float) -> _Server:
    headers = {"content-type": "application/json"}
    answer = at.request("http", "POST", "/mcp", timeout=timeout, body=_INITIALIZE, headers=headers)
    if answer.status != _OK:
        return _Server()
    try:
        return msgspec.json.decode(answer.body, type=_Answer).result.server_info
    except (msgspec.MsgspecError, RecursionError):
        return _Server()
