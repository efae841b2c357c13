"""Tests checking a node's listening ports, and identifying other processes that occupy them."""

import os
import socket
import subprocess
import sys
from collections.abc import Iterator

import pytest

from raftfleet.cluster.process.ports import holders, look, used_by_connections
from raftfleet.domain.values import Port
from raftfleet.testing.running_cluster import free_ports
from tests.cluster.bench import Bench, until

LISTEN = """exec /usr/bin/python3 -S -E -c '
import socket, time
held = [socket.socket(family, kind) for family, kind in {kinds}]
for number, one in zip({ports}, held):
    one.bind(("", number))
    if one.type == socket.SOCK_STREAM: one.listen()
time.sleep(60)'"""


def listener(*wanted: tuple[str, str, int]) -> str:
    """Return the line of a node that holds these ports: (family, kind, number)."""
    kinds = [f"(socket.AF_{family}, socket.SOCK_{kind})" for family, kind, _ in wanted]
    return LISTEN.format(kinds=f"[{', '.join(kinds)}]", ports=[one[2] for one in wanted])


@pytest.fixture
def stranger() -> Iterator[tuple[int, subprocess.Popen[bytes]]]:
    """A process that holds a port, and is no node."""
    code = (
        "import socket; s = socket.create_server(('127.0.0.1', 0)); "
        "print(s.getsockname()[1], flush=True); input()"
    )
    process = subprocess.Popen(
        [sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert process.stdout is not None
    try:
        yield int(process.stdout.readline()), process
    finally:
        process.communicate(b"\n")


def test_ports_of_every_kind_are_seen(bench: Bench) -> None:
    numbers = free_ports(3)
    process = bench.process(
        listener(
            ("INET", "STREAM", numbers[0]),
            ("INET6", "STREAM", numbers[1]),
            ("INET", "DGRAM", numbers[2]),
        )
    )
    wanted = [
        Port("four", numbers[0]),
        Port("six", numbers[1]),
        Port("datagram", numbers[2], "udp"),
    ]
    process.start()
    until(lambda: len(look(process.shell, wanted).held) == 3, "all ports")
    holding = look(process.shell, wanted)
    assert holding.missing == ()
    assert holding.foreign == {}
    assert holding.process is not None
    assert holding.process.alive


def test_a_port_of_another_protocol_is_missing(bench: Bench) -> None:
    (number,) = free_ports(1)
    process = bench.process(listener(("INET", "STREAM", number)))
    process.start()
    until(lambda: look(process.shell, [Port("a", number)]).held, "the port")
    udp = Port("a", number, "udp")
    assert look(process.shell, [udp]).missing == (udp,)


def test_a_connection_is_no_listener(bench: Bench) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = socket.create_connection(server.getsockname())
        port = Port("outgoing", client.getsockname()[1])
        assert look(bench.shell(), [port]).missing == (port,)
        client.close()


def test_a_connection_to_itself_occupies_a_port(bench: Bench) -> None:
    with socket.socket() as client:
        client.bind(("127.0.0.1", 0))
        port = Port("http", client.getsockname()[1])
        assert used_by_connections(bench.shell(), [port]) == []
        client.connect(client.getsockname())
    with pytest.raises(OSError, match="in use"):
        socket.create_server(("127.0.0.1", port.number))
    assert used_by_connections(bench.shell(), [port]) == [port.number]


def test_an_accepted_connection_occupies_no_port(bench: Bench) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = Port("http", server.getsockname()[1])
        with socket.create_connection(server.getsockname()):
            assert used_by_connections(bench.shell(), [port]) == []
            server.accept()[0].close()
    assert used_by_connections(bench.shell(), [port]) == []
    socket.create_server(("127.0.0.1", port.number)).close()


def test_a_port_somebody_else_holds_is_not_the_nodes(
    bench: Bench, stranger: tuple[int, subprocess.Popen[bytes]]
) -> None:
    number, foreign = stranger
    process = bench.process("exec sleep 60")
    process.start()
    port = Port("status", number)
    holding = look(process.shell, [port])
    assert holding.held == ()
    assert list(holding.foreign) == [port]
    (line,) = holders(process.shell, holding.foreign)
    assert line.startswith(f"tcp port {number} (status) is held by pid {foreign.pid} (")
    assert "import socket" in line


def test_while_the_node_is_down_every_holder_is_a_stranger(
    bench: Bench, stranger: tuple[int, subprocess.Popen[bytes]]
) -> None:
    number, process = stranger
    port = Port("status", number)
    holding = look(bench.shell(), [port])
    assert list(holding.foreign) == [port]
    assert f"pid {process.pid} " in holders(bench.shell(), holding.foreign)[0]


def test_our_own_process_is_named_when_it_holds_the_port(bench: Bench) -> None:
    with socket.create_server(("", 0)) as server:
        port = Port("status", server.getsockname()[1])
        (line,) = holders(bench.shell(), look(bench.shell(), [port]).foreign)
        assert f"pid {os.getpid()} " in line


def test_nothing_is_asked_when_nothing_is_foreign(bench: Bench) -> None:
    assert holders(bench.shell(), {}) == []
