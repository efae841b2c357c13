"""The critical audit rules of NATS predict which streams and consumers fail with one server."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest
import yaml
from nats import connect
from nats.errors import Error

from raftfleet.inventory import load_inventory
from tests.audit.helpers import findings_of, stored_audits
from tests.e2e.conftest import only_in_soak, shipped_fleet
from tests.e2e.test_existing_cluster import on
from tests.products.nats.test_drills import asked
from tests.requirements import need

if TYPE_CHECKING:
    from pathlib import Path

    from raftfleet.journal.audit import Audit

pytestmark = [pytest.mark.hosts, only_in_soak]


async def responds(address: str, subject: str, seconds: float) -> bool:
    """Return whether JetStream accepts a request within ``seconds``."""
    client = await connect(address)
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while True:
                    with suppress(Error):
                        if b'"error"' not in (await client.request(subject, b"", 1)).data:
                            return True
                    await asyncio.sleep(0.2)
        return False
    finally:
        await client.close()


@pytest.mark.proves(
    "nats",
    "stream-not-replicated",
    "consumer-not-replicated",
    "stream-replica-offline",
    "stream-in-one-zone",
)
def test_fragile_streams_and_consumers_fail(tmp_path: Path) -> None:
    need("nats-server")
    with shipped_fleet(tmp_path, "nats") as nats:
        hosts = load_inventory([nats.inventory]).select("raft")
        addresses = {host.name: str(host.variables["ansible_host"]) for host in hosts}

        def audit(name: str) -> Audit:
            nats.run("audit", "-i", nats.inventory, "--json", tmp_path / f"{name}.json")
            return stored_audits(tmp_path / f"{name}.json")["nats"]

        def reports_offline_replica() -> bool:
            finding = findings_of(audit("offline")).get("stream-replica-offline")
            return bool(finding and finding.critical and "orders" in finding.items)

        def survives(node: str, subject: str, seconds: float) -> bool:
            other = next(address for name, address in addresses.items() if name != node)
            on(nats, node, "systemctl kill -s STOP nats-server")
            try:
                assert asyncio.run(responds(other, "orders", 60))
                return asyncio.run(responds(other, subject, seconds))
            finally:
                on(nats, node, "systemctl kill -s CONT nats-server")
                assert asyncio.run(responds(other, subject, 60))

        def configure(verb: str, replicas: int) -> None:
            stream = f'{{"name": "single", "num_replicas": {replicas}}}'
            consumer = (
                f'"durable_name": "billing", "ack_policy": "explicit", "num_replicas": {replicas}'
            )
            assert asyncio.run(responds(addresses["n1"], "$JS.API.INFO", 60))
            asked(nats, f"STREAM.{verb}.single", stream)
            request = f'{{"stream_name": "orders", "config": {{{consumer}}}}}'
            asked(nats, "CONSUMER.DURABLE.CREATE.orders.billing", request)

        asked(nats, "STREAM.CREATE.orders", '{"name": "orders", "num_replicas": 3}')
        configure("CREATE", 1)
        findings = findings_of(audit("planted"))
        stream, consumer = findings["stream-not-replicated"], findings["consumer-not-replicated"]
        assert (stream.items, consumer.items) == (("single",), ("orders/billing",))
        events = [
            (stream.nodes[0], "single"),
            (consumer.nodes[0], "$JS.API.CONSUMER.INFO.orders.billing"),
        ]
        assert not any(survives(*event, 10) for event in events)

        configure("UPDATE", 3)
        fixed = audit("fixed")
        assert all(survives(*event, 60) for event in events)

        # With the zones a, b and c, the loss of a zone is the loss of one server, as above.
        for zones in ("abb", "abc"):
            inventory = yaml.safe_load(nats.inventory.read_text())
            for name, zone in zip(addresses, zones, strict=True):
                inventory["all"]["children"]["raft"]["hosts"][name]["raft_zone"] = zone
            nats.inventory.write_text(yaml.safe_dump(inventory))
            zonal = findings_of(audit(zones)).get("stream-in-one-zone")
            assert (zonal and zonal.nodes) == (("n2", "n3") if zones == "abb" else None)
        on(nats, "n3", "systemctl stop nats-server")
        assert asyncio.run(responds(addresses["n1"], "orders", 60))
        assert any(reports_offline_replica() for _ in range(10))
        on(nats, "n2", "systemctl stop nats-server")
        assert not asyncio.run(responds(addresses["n1"], "orders", 10))
        for name in ("n2", "n3"):
            on(nats, name, "systemctl start nats-server")
        assert asyncio.run(responds(addresses["n1"], "orders", 60))
        assert any(not reports_offline_replica() for _ in range(10))
        assert survives("n2", "orders", 60)

        on(nats, "n2", "echo 'no_such_key: 1' >> /etc/nats-server.conf")
        edited = findings_of(audit("edited"))
        assert [finding.rule for finding in fixed.findings if finding.critical] == []
        assert fixed.unchecked == ()
        assert edited["invalid-configuration"].nodes == ("n2",)
        assert edited["configuration-not-loaded"].nodes == ("n2",)
