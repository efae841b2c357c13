"""The host's program reports real connections, in a network namespace of its own."""

import json
import subprocess
import sys
from unittest.mock import ANY

import pytest

from raftfleet.cluster.api.helper_session import program_for_hosts
from raftfleet.cluster.related.client_path import Proxy
from raftfleet.features.clients.sockets import SocketWatcher
from raftfleet.util.clock import SystemClock

VIRTUAL = "192.0.2.200"
SCENARIO = """
import contextlib, encodings.idna, json, os, pathlib, struct, socket, subprocess, sys
subprocess.run(["ip", "address", "add", "192.0.2.1", "dev", "lo"], check=True)
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
subprocess.run(["ip", "route", "add", "local", "192.0.2.0/24", "dev", "lo"], check=True)
os.setuid(65534)
server = socket.create_server(("::", 7000), family=socket.AF_INET6, dualstack_ipv6=True)
other_port, proxy = socket.create_server(("", 7001)), socket.create_server(("", 5000))

def connect(source, listener=server):
    client = socket.create_connection(("192.0.2.1", listener.getsockname()[1]), 5, (source, 0))
    return client, listener.accept()[0]

def request(client, accepted):
    for _ in range(2):
        client.send(b"ping"), accepted.recv(9), accepted.send(b"pong"), client.recv(9)

program = {"__name__": "program"}
exec(sys.stdin.read(), program)
sampler = program["Sampler"]([6999, 7000, 7002], ["192.0.2.5"], proxies=[5000])
pooled = connect("192.0.2.2")
request(*pooled)
samples = [sampler.sample()]
request(*pooled)
others = [connect("192.0.2.6", other_port), connect("192.0.2.7", proxy)]
for pair in others + [connect(f"192.0.2.{last}") for last in (1, 5, 3)]:
    request(*pair)
    for end in pair:
        end.close()
port_scan = connect("192.0.2.4")
for _ in range(500):
    samples.append(sampler.sample())
    if len({peer for sample in samples for peer in sample["peers"]}) == 3:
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
    report, sockets = json.loads(output.stdout), watcher().nodes["n1"]
    for sample in report["samples"]:
        sockets.receive(b"sample " + json.dumps(sample).encode(), sample["now"])
    assert {"127.0.0.1", "192.0.2.1"} <= {*report["addresses"]}
    assert sockets.listens
    traffic = [(ip, *item) for ip, places in sockets.peers.items() for item in places.items()]
    assert {(ip, place): (a.connections, a.requests, a.opened) for ip, place, a in traffic} == {
        ("192.0.2.2", "n1"): (1, 2, 0),
        ("192.0.2.3", "n1"): (0, 2, 1),
        ("192.0.2.7", "HAProxy on n1"): (0, 2, 1),
    }
    assert all(activity.spans for *_, activity in traffic)


def watcher() -> SocketWatcher:
    proxies = [Proxy("HAProxy", "n1", "192.0.2.1", 5000), Proxy("HAProxy", "n1", VIRTUAL, 7000)]
    suffixes = {node: f"@{node}" for node in ("n1", "n2", "n3")}
    return SocketWatcher(dict.fromkeys(suffixes, (7000,)), suffixes, lambda: proxies, SystemClock())


def test_a_connection_belongs_to_the_proxy_or_node_that_has_its_address_now() -> None:
    observer = watcher()

    def report(node: str, now: float, addresses: list[str], *peers: str) -> None:
        traffic = dict.fromkeys(peers, (1, 1, now, 0))
        values = {"since": 0, "now": now, "listens": True, "peers": traffic, "addresses": addresses}
        observer.nodes[node].receive(b"sample " + json.dumps(values).encode(), now)

    incoming = [
        f"192.0.2.7 {VIRTUAL} 7000",
        "192.0.2.8 192.0.2.1 7000",
        f"192.0.2.9 {VIRTUAL} 5000",
    ]
    report("n1", 1, ["192.0.2.1", VIRTUAL], *incoming)
    report("n3", 1, ["192.0.2.3"], f"local:shop {VIRTUAL} 7000", "local:other 192.0.2.99 7000")
    report("n2", 2, ["192.0.2.2", VIRTUAL])  # the host of n1 has failed
    report("n3", 2, [], f"local:shop {VIRTUAL} 7000")
    assert {client: [*places] for client, places in observer.activities().items()} == {
        "192.0.2.7": ["HAProxy on n1"],
        "192.0.2.8": ["n1"],
        "local:shop@n3": ["HAProxy on n1", "n2"],
    }


def sample(now: float, responded: float | None) -> bytes:
    peers = {"192.0.2.2": [1, 1, responded, 0]}
    return (
        b"sample "
        + json.dumps({"since": now - 1, "now": now, "listens": True, "peers": peers}).encode()
    )


def test_delayed_samples_keep_the_times_of_their_host_across_a_reboot() -> None:
    sockets = watcher().nodes["n1"]
    sockets.receive(sample(10, 10), 110)
    sockets.receive(sample(10.25, 10.25), 115)
    sockets.receive(sample(12, None), 115)
    sockets.receive(sample(13, 12.5), 115)
    sockets.receive(b"host {}", 140)
    sockets.receive(sample(2, 2), 140)
    assert sockets.peers["192.0.2.2"]["n1"].spans == [
        (109, 110, 110.25),
        (112, 112.5, 112.5),
        (139, 140, 140),
    ]


def test_the_first_problem_of_a_host_is_kept() -> None:
    sockets = watcher().nodes["n1"]
    sockets.receive(b"problem its host has no python3", 0)
    sockets.fail("its host did not report its connections")
    assert (sockets.settled, sockets.problem) == (True, "its host has no python3")


@pytest.mark.parametrize(
    ("process", "arguments", "name"),
    [
        ("python3", "-u|/opt/käufer.py", "käufer.py"),
        ("python3", "/opt/daily report.py", "daily_report.py"),
        ("python3", "-m|shop.worker|settings.py", "shop.worker"),
        ("python3", "-c|pass|secret", "python3"),
        ("node-MainThread", "-r|./tracing.js|/srv/shop.js", "shop.js"),
        ("MainThread", "shop.ts", "shop.ts"),
        ("java", "-javaagent:/opt/agent.jar|-jar|/srv/shop.jar", "shop.jar"),
        ("java", "-cp|/srv/a.jar:/srv/b.jar|com.example.Shop", "com.example.Shop"),
        ("shop", "import.py", "shop"),
    ],
)
def test_a_local_client_is_named_after_its_script(process: str, arguments: str, name: str) -> None:
    program = {"__name__": "program"}
    exec(program_for_hosts("client_sockets.py"), program)
    files = {"comm": f"{process}\n", "cmdline": f"{process}|{arguments}|".replace("|", "\0")}
    program["process_file"] = lambda _, file: files[file].encode()
    assert program["program_of"](1) == name


LOCAL_SCENARIO = """
import json, os, pathlib, socket, subprocess, sys
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
program = {"__name__": "program"}
exec(sys.stdin.read(), program)
pathlib.Path("client.py").write_text('''
import os, socket, sys
if len(sys.argv) > 1:
    open("/proc/self/comm", "w").write(sys.argv[1])
connection = socket.create_connection(("127.0.0.1", 7000))
connection.send(b"ping"), connection.recv(9), print(flush=True), sys.stdin.read()
''')
SERVER = '''
import socket, sys
server, accepted = socket.create_server(("", 7000)), []
print(flush=True)
while True:
    accepted.append(server.accept()[0])
    accepted[-1].recv(9), accepted[-1].send(b"pong")
'''
def start(*words, **environment):
    pipe = subprocess.PIPE
    process = subprocess.Popen([sys.executable, *words], stdin=pipe, stdout=pipe, env=environment)
    process.stdout.readline()
    return process

server = start("-c", SERVER)
try:
    running = [start("client.py"), start("client.py", "shop"), start("client.py", "sshd"), start("client.py", "db"),
        start("client.py", "helper", RAFTFLEET_LC_ALL=""), start("client.py", "controller"),
        start("-I", "-S", "-c", "exec(open('client.py').read())", "raftfleet"),
        start("-c", "import socket; other = socket.create_server(('', 7001)); exec(open('client.py').read())", "peer")]
    local = program["LocalClients"]([7000, 7001], [7000], ["db"], running[5].pid)
    sampler = program["Sampler"]([7000], [], local)
    samples = [sampler.sample(), sampler.sample()]
    running.append(start("client.py", "brief"))
    local.next_search = 0
    samples.append(sampler.sample())
    print(json.dumps([sorted(sample["peers"]) for sample in samples]))
finally:
    server.kill()
"""


def in_new_network(scenario, directory):
    output = subprocess.run(
        ["unshare", "--net", sys.executable, "-c", scenario],
        input=program_for_hosts("client_sockets.py"),
        cwd=directory,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert output.returncode == 0, output.stderr
    return json.loads(output.stdout)


@pytest.mark.root
@pytest.mark.needs("ip")
def test_only_the_lasting_connections_of_local_applications_are_named(tmp_path) -> None:
    applications = ["local:client.py", "local:shop"]
    assert in_new_network(LOCAL_SCENARIO, tmp_path) == [[], applications, applications]


CONTAINER_SCENARIO = """
import json, pathlib, subprocess, sys
program = {"__name__": "program"}
exec(sys.stdin.read(), program)
SERVER = '''
import socket, sys
server, accepted = socket.create_server(("", int(sys.argv[1]))), []
print(flush=True)
while True:
    accepted.append(server.accept()[0])
    if len(sys.argv) > 2:
        accepted.append(socket.create_connection(("192.0.2.2", 7000)))
        accepted[-1].send(b"ping"), accepted[-1].recv(9), accepted.reverse()
    accepted[-1].recv(9), accepted[-1].send(b"pong")
'''
CLIENT = '''
import socket, sys
open("/proc/self/comm", "w").write(sys.argv[1])
connection = socket.create_connection((sys.argv[2], int(sys.argv[3])))
connection.send(b"ping"), connection.recv(9), print(flush=True), sys.stdin.read()
'''
def start(*words, before=()):
    pipe = subprocess.PIPE
    process = subprocess.Popen([*before, sys.executable, "-c", *words], stdin=pipe, stdout=pipe, env={"PATH": "/usr/bin:/bin"})
    process.stdout.readline()
    return process

node, proxy = start(SERVER, "7000", before=["unshare", "--net"]), start(SERVER, "17000", "forward")
try:
    subprocess.run(["sh", "-ec", f'''
        ip link set lo up; ip link add out type veth peer name in netns {node.pid}
        ip address add 192.0.2.1/24 dev out; ip link set out up
        nsenter -t {node.pid} -n sh -ec "ip address add 192.0.2.2/24 dev in; ip link set in up"
        nft "add table ip nat; add chain ip nat out {{ type nat hook output priority -100; }}"
        nft "add rule ip nat out ip daddr 192.0.2.1 tcp dport 17000 dnat to 192.0.2.2:7000"'''], check=True)
    clients = [start(CLIENT, "direct", "192.0.2.2", "7000"), start(CLIENT, "proxied", "127.0.0.1", "17000"),
        start(CLIENT, "translated", "192.0.2.1", "17000"), start(CLIENT, "sshd", "192.0.2.2", "7000")]
    local = program["LocalClients"]([7000, 17000], [7000, 17000], [], 0, [[7000, 17000]])
    container = program["Container"](pathlib.Path(f"/proc/{node.pid}"))
    sampler = program["Sampler"]([7000], [], local, container)
    sampler.sample()
    connections = {name: peer[0] for name, peer in sampler.sample()["peers"].items()}
    container.enter(container.outside)  # the node is now on another host
    sampler = program["Sampler"]([7000], [], local)
    print(json.dumps([connections, sampler.sample()["peers"]]))
finally:
    node.kill(), proxy.kill()
"""


@pytest.mark.root
@pytest.mark.needs("ip", "nft")
def test_the_applications_on_a_containers_host_are_named_on_every_path(tmp_path) -> None:
    connections = {"local:direct": 1, "local:proxied": 1, "local:translated": 1}
    as_container, as_other_host = in_new_network(CONTAINER_SCENARIO, tmp_path)
    assert as_container == connections
    assert as_other_host == {"local:direct 192.0.2.2 7000": [1, 0, ANY, 0]}
    assert as_other_host["local:direct 192.0.2.2 7000"][2]
