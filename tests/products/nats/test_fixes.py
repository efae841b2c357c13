"""Audits leave no mark on NATS, and following their fixes keeps its messages and its service."""

from __future__ import annotations

import asyncio
import json
import os
import shlex
import shutil
import ssl
import subprocess
from typing import TYPE_CHECKING, Any

import pytest
import yaml
from nats import connect
from nats.errors import Error

from tests.audit.helpers import findings_of
from tests.e2e.conftest import only_in_soak, sandbox_hosts
from tests.products.brokers import eventually, hosts_in, quoted
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.sql import audit_of
from tests.published.releases import go_installed
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import AuditFinding
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

FILE = "/etc/nats-server.conf"
CONFIG = """\
server_name: {name}
server_tags: ["az:{zone}"]
https_port: 8222
tls {{cert_file: /etc/tls/server.crt, key_file: /etc/tls/server.key, ca_file: /etc/tls/ca.crt}}
jetstream {{store_dir: /var/lib/nats, max_file_store: 50MB, max_memory_store: 50MB}}
cluster {{name: shop, port: 6222, routes: {routes}}}
"""
ZONES = {"n1": "a", "n2": "a", "n3": "b", "n4": "c"}
MONITOR = "curl -fsk --noproxy '*' https://127.0.0.1:8222"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """Four servers with TLS. The stream `orders` was created before n4 joined."""
    need("nats-server")
    folder, name = tmp_path_factory.mktemp("nats"), f"nats-fix-{os.getpid()}"
    with sandbox_hosts(folder, name, "--hosts", "4", systemd=True) as (fleet, text):
        inventory = yaml.safe_load(text)
        inventory["all"]["vars"] |= {"raft_system": "nats", "raft_service": "nats-server"}
        fleet.inventory.write_text(yaml.safe_dump(inventory))
        cluster = hosts_in(fleet)
        cluster.give_certificates("/etc/tls", "nats", days=90)
        routes = json.dumps([f"nats://{address}:6222" for address in cluster.addresses.values()])
        for host, zone in ZONES.items():
            if host == "n4":
                create(cluster, "orders", num_replicas=3)
            cluster.put(host, FILE, CONFIG.format(name=host, zone=zone, routes=routes))
            cluster.on(host, "install -d -o nats /var/lib/nats; systemctl enable --now nats-server")
        cluster.until("n4", f"{MONITOR}/healthz")
        yield cluster


def request(hosts: Hosts, subject: str, body: object = None) -> Any:
    """Return the response of JetStream, or None if there is none or it is an error."""

    async def send() -> Any:
        tls = ssl.create_default_context(cafile=hosts.fleet.folder / "tls/ca.crt")
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        async with await connect(hosts.addresses["n3"], tls=tls) as client:
            payload = json.dumps(body).encode() if body else b""
            return json.loads((await client.request(subject, payload, 5)).data)

    try:
        response = asyncio.run(send())
    except Error:
        return None
    return None if "error" in response else response


def create(hosts: Hosts, name: str, **config: object) -> None:
    """Create a stream with one message."""
    eventually(lambda: request(hosts, f"$JS.API.STREAM.CREATE.{name}", {"name": name, **config}))
    eventually(lambda: request(hosts, name, "x"))


def await_stream(hosts: Hosts, name: str, *, peers: int = 3, messages: int = 1) -> None:
    def is_current() -> bool:
        if not (info := request(hosts, f"$JS.API.STREAM.INFO.{name}")):
            return False
        followers = [peer["current"] for peer in info["cluster"].get("replicas", ())]
        return (followers, info["state"]["messages"]) == ([True] * (peers - 1), messages)

    eventually(is_current)


def audit(hosts: Hosts) -> dict[str, AuditFinding]:
    return findings_of(audit_of(hosts.fleet, "nats"))


def follow(hosts: Hosts, finding: AuditFinding, part: str, **placeholders: object) -> None:
    """Run a command of a fix with the NATS CLI, and confirm its prompt."""
    binary = go_installed("github.com/nats-io/natscli/nats", "v0.2.4")
    _, *arguments = shlex.split(quoted(finding, part, **placeholders))
    arguments += ["--server", hosts.addresses["n3"], "--tlsca", "tls/ca.crt", "--timeout", "30s"]
    arguments += ["--force"] if arguments[1] != "add" else []
    folder = hosts.fleet.folder
    subprocess.run([binary, *arguments], check=True, cwd=folder, env={"HOME": str(folder)})


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    """The check `nats-server -t` would run n1's start script, and create a directory on n2."""
    drop_in = "/etc/systemd/system/nats-server.service.d/wrapper.conf"
    hosts.put("n1", "/opt/start.sh", "#!/bin/sh\ntouch /var/lib/nats/started\n")
    hosts.put("n1", drop_in, "[Service]\nExecStart=\nExecStart=/bin/bash -c /opt/start.sh\n")
    hosts.on("n1", "chmod +x /opt/start.sh; systemctl daemon-reload")
    hosts.put("n2", FILE, "resolver {type: full, dir: /var/lib/nats/jwt}\n", append=True)

    def snapshot() -> object:
        state = request(hosts, "$JS.API.STREAM.INFO.orders")["state"]
        line = f"ls /var/lib/nats; {MONITOR}/varz | grep -E 'total_connections|config_load_time'"
        return (
            state,
            request(hosts, "$JS.API.STREAM.NAMES"),
            [hosts.on(n, line) for n in ("n1", "n2")],
        )

    assert_audits_leave_no_mark(hosts.fleet, snapshot)
    unchecked = audit_of(hosts.fleet, "nats").unchecked
    hosts.on("n1", f"rm {drop_in}; systemctl daemon-reload")
    hosts.on("n2", f"sed -i '$d' {FILE}; systemctl reload nats-server")
    assert {(entry.rule, *entry.nodes) for entry in unchecked} == {
        ("invalid-configuration", node) for node in ("n1", "n2")
    }


@only_in_soak
@pytest.mark.skipif(not shutil.which("go"), reason="install go, which builds the NATS CLI")
@pytest.mark.proves("nats", "stream-lost-at-restart", "stream-missing-peers")
def test_messages_survive_the_fixes(hosts: Hosts) -> None:
    create(hosts, "sessions", num_replicas=1, storage="memory")
    findings = audit(hosts)
    assert "do not stop any node yet" in findings["stream-in-one-zone"].fix
    follow(hosts, findings["stream-lost-at-restart"], "edit", NAME="sessions")
    await_stream(hosts, "sessions")

    findings = audit(hosts)
    names = {"NAME": "sessions", "NEW": "durable", "SUBJECTS": "sessions"}
    for step in ("stream add", "stream rm", "stream edit"):
        follow(hosts, findings["stream-in-memory"], step, **names)
        await_stream(hosts, "durable")
    assert request(hosts, "sessions", "x")["stream"] == "durable"

    create(hosts, "unfixed", num_replicas=1, storage="memory")
    for host in hosts:
        edit = """s/max_file_store: 50MB/max_file_store: 90MB, unique_tag: "az:"/"""
        hosts.on(host, f"sed -i '{edit}' {FILE}; systemctl restart nats-server")
        hosts.until(host, f"{MONITOR}/healthz")
        await_stream(hosts, "orders")
        await_stream(hosts, "durable", messages=2)
    await_stream(hosts, "unfixed", peers=1, messages=0)
    follow(hosts, findings["stream-in-one-zone"], "peer-remove", NAME="orders", SERVER="n2")
    eventually(lambda: "'n4'" in str(request(hosts, "$JS.API.STREAM.INFO.orders")))
    await_stream(hosts, "orders")

    # Zone c has no spare server, so the replica on n4 is not replaced.
    request(hosts, "$JS.API.STREAM.PEER.REMOVE.orders", {"peer": "n4"})
    await_stream(hosts, "orders", peers=2)
    finding = audit(hosts)["stream-missing-peers"]
    assert (finding.items, finding.critical) == (("orders",), True)
    follow(hosts, finding, "PEERS", NAME="orders", PEERS=2)
    follow(hosts, finding, "REPLICAS", NAME="orders", REPLICAS=3)
    await_stream(hosts, "orders")
    hosts.on("n1", "systemctl stop nats-server")
    eventually(lambda: request(hosts, "orders", "x"))

    # Without the fix, the same failure stops the stream.
    eventually(lambda: request(hosts, "$JS.API.INFO"))
    hosts.on("n1", "systemctl start nats-server")
    await_stream(hosts, "orders", messages=2)
    request(hosts, "$JS.API.STREAM.PEER.REMOVE.orders", {"peer": "n4"})
    await_stream(hosts, "orders", peers=2, messages=2)
    hosts.on("n1", "systemctl stop nats-server")
    assert not any(request(hosts, "orders", "x") for _ in range(3))
