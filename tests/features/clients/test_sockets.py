"""The host's program reports real connections, in a network namespace of its own."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from raftfleet.cluster.api.helper_session import program_for_hosts
from raftfleet.features.clients.sockets import NodeSockets

SCENARIO = """
import contextlib, encodings.idna, json, os, pathlib, struct, socket, subprocess, sys
for last in range(1, 7):
    subprocess.run(["ip", "address", "add", f"192.0.2.{last}", "dev", "lo"], check=True)
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
os.setuid(65534)
server = socket.create_server(("::", 7000), family=socket.AF_INET6, dualstack_ipv6=True)
other_port = socket.create_server(("", 7001))

def connect(source, listener=server):
    client = socket.create_connection(("192.0.2.1", listener.getsockname()[1]), 5, (source, 0))
    return client, listener.accept()[0]

def request(client, accepted):
    for _ in range(2):
        client.send(b"ping"), accepted.recv(9), accepted.send(b"pong"), client.recv(9)

program = {"__name__": "program"}
exec(sys.stdin.read(), program)
sampler = program["Sampler"]([6999, 7000, 7002], ["192.0.2.5"])
pooled = connect("192.0.2.2")
request(*pooled)
samples = [sampler.sample()]
request(*pooled)
for pair in [connect(f"192.0.2.{last}") for last in (1, 3, 5)] + [connect("192.0.2.6", other_port)]:
    request(*pair)
    for end in pair:
        end.close()
port_scan = connect("192.0.2.4")
for _ in range(500):
    samples.append(sampler.sample())
    if "192.0.2.3" in samples[-1]["peers"]:
        break
    program["time"].sleep(0.01)
print(json.dumps({"addresses": program["own_addresses"](), "samples": samples}))
"""


@pytest.mark.root
@pytest.mark.needs("ip")
def test_open_and_closed_connections_are_seen_without_privileges() -> None:
    output = subprocess.run(
        ["unshare", "--net", sys.executable, "-c", SCENARIO],
        input=program_for_hosts("client_sockets.py"),
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
    )
    assert output.returncode == 0, output.stderr
    report, sockets = json.loads(output.stdout), NodeSockets()
    for sample in report["samples"]:
        sockets.receive(b"sample " + json.dumps(sample).encode(), sample["now"])
    assert {"127.0.0.1", "192.0.2.1"} <= {*report["addresses"]}
    assert sockets.listens
    seen = {ip: (peer.connections, peer.requests) for ip, peer in sockets.peers.items()}
    assert seen == {"192.0.2.2": (1, 2), "192.0.2.3": (0, 2)}
    assert all(peer.spans for peer in sockets.peers.values())


def sample(now: float, responded: float | None) -> bytes:
    peers = {"192.0.2.2": [1, 1, responded]}
    return (
        b"sample "
        + json.dumps({"since": now - 1, "now": now, "listens": True, "peers": peers}).encode()
    )


def test_delayed_samples_keep_the_times_of_their_host_and_a_reboot_leaves_a_gap() -> None:
    sockets = NodeSockets()
    sockets.receive(sample(10, 10), 110)
    sockets.receive(sample(10.25, 10.25), 115)
    sockets.receive(sample(12, None), 115)
    sockets.receive(sample(13, 12.5), 115)
    sockets.receive(b"host {}", 140)
    sockets.receive(sample(2, 2), 140)
    assert sockets.peers["192.0.2.2"].spans == [
        (109, 110, 110.25),
        (112, 112.5, 112.5),
        (139, 140, 140),
    ]
    assert sockets.gaps == [(113, 140)]


def test_the_first_problem_of_a_host_is_kept() -> None:
    sockets = NodeSockets()
    sockets.receive(b"problem its host has no python3", 0)
    sockets.fail("its host did not report its connections")
    assert (sockets.settled, sockets.problem) == (True, "its host has no python3")
