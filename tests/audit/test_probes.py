"""The probes of peer ports, against listeners of the test on the loopback interface."""

from __future__ import annotations

import os
import select
import socket
import sys
import threading

import pytest

from raftfleet.cluster.on_host import audit_network

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="hosts run Linux")
OWNER = (os.getuid(), os.getgid())


def results(*targets: tuple[str, int], timeout: float = 30) -> list[str]:
    return [probe["result"] for probe in audit_network.probe_all([*targets], OWNER, timeout)]


def test_a_listener_never_sees_a_probe() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        for _ in range(20):
            assert results(server.getsockname()) == ["open"]
        with socket.create_connection(server.getsockname()) as client, server.accept()[0] as first:
            assert first.getpeername() == client.getsockname()
        assert select.select([server], [], [], 0)[0] == []
        assert server.getsockname() in [entry[:2] for entry in audit_network.listeners()]


def test_a_port_without_a_listener_is_closed() -> None:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        assert results(reserved.getsockname()) == ["closed"]


def test_ports_that_drop_packets_are_awaited_together(monkeypatch) -> None:
    barrier, reach = threading.Barrier(6, timeout=30), audit_network._reach

    def reach_together(*arguments):
        barrier.wait()
        return reach(*arguments)

    monkeypatch.setattr(audit_network, "_reach", reach_together)
    with audit_network._probe_socket("127.0.0.1", OWNER) as server:  # its filter drops every SYN
        server.bind(("127.0.0.1", 0))
        server.listen()
        assert results(*[server.getsockname()] * 6, timeout=1) == ["timeout"] * 6


@pytest.mark.parametrize(
    ("code", "result"), [(socket.EAI_NONAME, "unresolved"), (socket.EAI_AGAIN, "lookup-failed")]
)
def test_an_unknown_name_differs_from_a_failed_lookup(monkeypatch, code: int, result: str) -> None:
    def fail(*_):
        raise socket.gaierror(code, "")

    monkeypatch.setattr(audit_network, "resolve", fail)
    assert results(("peer", 1)) == [result]
