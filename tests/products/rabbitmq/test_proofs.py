"""Proofs of RabbitMQ's critical audit rules, and the verdict on queues that a crash takes down."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pika
import pytest
from pika.exceptions import AMQPError, ConnectionBlockedTimeout

from tests.audit.helpers import findings_of, stored_audits
from tests.e2e.by_hand.hosts import Hosts
from tests.e2e.conftest import only_in_soak
from tests.products.rabbitmq.cluster import command_line, rabbitmq_fleet

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import AuditFinding

pytestmark = [
    pytest.mark.hosts,
    only_in_soak,
    pytest.mark.filterwarnings("ignore:BlockingConnection is deprecated"),
]

COOKIE = "/var/lib/rabbitmq/.erlang.cookie"
DROP_IN = "/etc/systemd/system/rabbitmq-server.service.d/stop.conf"
CONF = "/etc/rabbitmq/rabbitmq.conf"
ONE_NODE: dict[str, dict[str, Any]] = {
    "tasks": {"x-queue-type": "classic"},
    "payments": {"x-queue-type": "quorum", "x-quorum-initial-group-size": 1},
    "events": {"x-queue-type": "stream", "x-initial-cluster-size": 1},
}


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    # The defaults of a node differ from those of its Erlang applications, but are no pending change.
    with rabbitmq_fleet(tmp_path_factory.mktemp("rabbitmq"), rabbitmq_conf={}) as fleet:
        unnamed = Hosts(fleet, {})
        names = ("n1", "n2", "n3")
        yield Hosts(fleet, {name: unnamed.on(name, "hostname -I").split()[0] for name in names})


def audit(hosts: Hosts) -> dict[str, AuditFinding]:
    path = hosts.fleet.folder / "audit.json"
    output = hosts.fleet.run("audit", "-v", "-i", hosts.fleet.inventory, "--json", path)
    print(output.text)  # noqa: T201 - shown if the test fails
    return findings_of(stored_audits(path)["rabbitmq"])


def connect(hosts: Hosts, host: str) -> Any:
    url = f"amqp://drills:sandbox-password@{hosts.addresses[host]}?blocked_connection_timeout=2"
    return pika.BlockingConnection(pika.URLParameters(url))


def publish(hosts: Hosts, queue: str) -> None:
    with connect(hosts, "n2") as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_publish("", queue, b"x", mandatory=True)
        channel.basic_publish("", queue, b"x", mandatory=True)


def declare(hosts: Hosts, queues: dict[str, dict[str, Any]]) -> None:
    with connect(hosts, "n1") as connection:
        channel = connection.channel()
        for name, arguments in queues.items():
            channel.queue_delete(name)
            channel.queue_declare(name, durable=True, arguments=arguments)


@pytest.mark.proves("rabbitmq", "resource-alarm")
def test_a_disk_alarm_on_one_node_blocks_the_publishers_of_another(hosts: Hosts) -> None:
    declare(hosts, {"orders": {"x-queue-type": "quorum"}})
    hosts.on("n3", command_line("rabbitmqctl set_disk_free_limit 9000GB"))
    findings = audit(hosts)
    alarm = findings["resource-alarm"]
    assert (alarm.critical, alarm.nodes) == (True, ("n3",))
    assert findings["settings-differ"].items == ("disk_free_limit",)
    with pytest.raises(ConnectionBlockedTimeout):
        publish(hosts, "orders")
    hosts.on("n3", command_line("rabbitmqctl set_disk_free_limit 50000000"))
    assert audit(hosts).keys() <= {"disk-free-limit", "known-defects", "open-files-limit"}
    publish(hosts, "orders")


def test_edits_of_the_configuration_are_found(hosts: Hosts) -> None:
    hosts.put("n1", CONF, "heartbeat = 7\n", append=True)
    hosts.put("n2", CONF, "no_such_setting = 1\n", append=True)
    findings = audit(hosts)
    for host in ("n1", "n2"):
        hosts.on(host, f"sed -i '$d' {CONF}")
    pending, invalid = findings["pending-changes"], findings["invalid-configuration"]
    assert (pending.nodes, pending.items) == (("n1",), ("heartbeat",))
    assert invalid.nodes == ("n2",)
    assert "no_such_setting" in invalid.evidence[0].text


def test_a_drill_names_the_queues_that_were_unavailable(hosts: Hosts) -> None:
    declare(hosts, ONE_NODE)
    options = ("-e", "victim=n1", "--max-outage", "60", "-i", hosts.fleet.inventory)
    output = hosts.fleet.run("drill", "crash", *options)
    print(output.text)  # noqa: T201 - shown if the test fails
    (drill,) = hosts.fleet.summary()["drills"]
    outages = {outage["reason"]: outage["names"] for outage in drill["topics"]["outages"]}
    assert outages["too few replicas"] == ["events", "payments", "tasks"]


@pytest.mark.proves("rabbitmq", "classic-queues", "too-few-queue-members", "erlang-cookie")
def test_queues_on_one_node_stay_down_while_it_cannot_start(hosts: Hosts) -> None:
    declare(hosts, ONE_NODE)
    for host in ("n1", "n3"):
        hosts.on(host, f"chmod 644 {COOKIE}")
    findings = audit(hosts)
    assert findings["classic-queues"].items == ("tasks",)
    assert {*findings["too-few-queue-members"].items} == {"events", "payments"}
    for rule in ("classic-queues", "too-few-queue-members"):
        assert (findings[rule].critical, findings[rule].nodes) == (True, ("n1",))
    assert findings["erlang-cookie"].critical

    # The sandbox's systemd can miss the exit of epmd, and then waits for this timeout.
    hosts.put("n1", DROP_IN, "[Service]\nTimeoutStopSec=10\n")
    hosts.on("n1", "systemctl daemon-reload; systemctl restart rabbitmq-server")
    hosts.until("n1", "journalctl -u rabbitmq-server | grep -q 'accessible by owner only'", 40)
    for queue in ("tasks", "payments"):
        with pytest.raises(AMQPError), connect(hosts, "n2") as connection:
            connection.channel().basic_get(queue)

    for host in ("n1", "n3"):
        hosts.on(host, f"chmod 400 {COOKIE}")
    hosts.until("n1", "ss -ltn | grep -q :5672")  # systemd keeps trying to start it
    declare(hosts, {name: {"x-queue-type": "quorum"} for name in ONE_NODE})
    assert not any(finding.critical for finding in audit(hosts).values())
    hosts.on("n1", "systemctl stop rabbitmq-server")
    for queue in ONE_NODE:
        publish(hosts, queue)
