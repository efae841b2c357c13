"""Tests the bundled client against a made-up server."""

from __future__ import annotations

import runpy
import socket
import struct
from types import SimpleNamespace

from tests.products import DIRECTORY


def test_an_idle_session_is_replaced_before_its_negotiated_timeout() -> None:
    client = runpy.run_path(
        str(DIRECTORY.parents[1] / "raftfleet/products/zookeeper/scripts/client.py")
    )
    own, server = socket.socketpair()
    now = 0
    client["main"].__globals__.update(
        socket=SimpleNamespace(create_connection=lambda *_: own),
        time=SimpleNamespace(monotonic=lambda: now),
    )
    with own, server:
        server.sendall(struct.pack(">iii", 8, 0, 6000))
        session = client["Session"]("host:1")
        now = 3
        assert not session.is_stale()
        now = 5
        assert session.is_stale()
