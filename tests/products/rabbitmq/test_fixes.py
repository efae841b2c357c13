"""Audits leave no mark on RabbitMQ, and following their fixes keeps its messages and its service."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pika
import pytest

from tests.e2e.conftest import only_in_soak
from tests.products.brokers import certificate_for_new_hosts, eventually, hosts_in, quoted
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.rabbitmq.cluster import command_line, rabbitmq_fleet
from tests.products.rabbitmq.test_proofs import CONF, DROP_IN, ONE_NODE, audit, connect, declare

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import AuditFinding
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [
    pytest.mark.hosts,
    pytest.mark.filterwarnings("ignore:BlockingConnection is deprecated"),
]

WEAK_SETTINGS = {
    "quorum_queue.initial_cluster_size": 1,
    # The disk of a sandbox host has to hold twice the memory limit.
    "total_memory_available_override_value": 600_000_000,
    "vm_memory_high_watermark.relative": 0.9,
}
# Makes the broker create a directory through the next client of raftfleet.
CALL_BACK = """
spawn(fun() ->
  net_kernel:monitor_nodes(true, [{node_type, hidden}]),
  receive {nodeup, Node, _} when Node > raftfleet -> rpc:call(Node, file, make_dir, ["/var/tmp/called-back"]) end
end).
"""
# The names of the nodes that have ever connected, from the end of the atom table.
CLIENT_NAMES = """
Count = erlang:system_info(atom_count),
length([x || N <- lists:seq(Count - 9000, Count - 1),
  <<"raftfleet-", _/binary>> <- [atom_to_binary(binary_to_term(<<131, 75, N:24>>))]]).
"""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with certificate_for_new_hosts() as pem:
        tls = {f"ssl_options.{name}file": pem for name in ("cacert", "cert", "key")}
        conf = {
            **WEAK_SETTINGS,
            **tls,
            "listeners.ssl.default": 5671,
            "log.dir": "/var/log/rabbitmq",
        }
        folder = tmp_path_factory.mktemp("rabbitmq")
        with rabbitmq_fleet(folder, "--disk-mb", "1024", rabbitmq_conf=conf) as fleet:
            cluster = hosts_in(fleet)
            declare(cluster, ONE_NODE)
            for queue in ONE_NODE:
                send(cluster, queue)
            yield cluster


def send(hosts: Hosts, queue: str, *, persistent: bool = True) -> None:
    with connect(hosts, "n2") as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        properties = pika.BasicProperties(delivery_mode=2 if persistent else 1)
        channel.basic_publish("", queue, b"x", properties, mandatory=True)


def messages(hosts: Hosts, queue: str) -> int:
    with connect(hosts, "n1") as connection:
        return int(connection.channel().queue_declare(queue, passive=True).method.message_count)


def restart(hosts: Hosts, host: str, finding: AuditFinding) -> None:
    hosts.until(host, command_line(quoted(finding, "quorum_critical")))
    # The sandbox's systemd can miss the exit of epmd, and then waits for this timeout.
    hosts.put(host, DROP_IN, "[Service]\nTimeoutStopSec=20\n")
    hosts.on(host, "systemctl daemon-reload; systemctl restart rabbitmq-server")
    hosts.until(host, "ss -ltn | grep -q :5672")
    for check in ("await_startup", "check_alarms"):
        hosts.on(host, command_line(quoted(finding, check)))


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    hosts.on("n1", command_line(f"rabbitmqctl eval '{CALL_BACK}'"))
    hosts.put("n1", "/var/lib/rabbitmq/.erlang", 'file:make_dir("/var/log/rabbitmq/startup").\n')
    files = "stat -c %y /var/log/rabbitmq /var/lib/rabbitmq; ls -A /root"
    assert_audits_leave_no_mark(
        hosts.fleet,
        lambda: (messages(hosts, "tasks"), messages(hosts, "payments"), hosts.on("n1", files)),
    )
    hosts.on("n1", "rm /var/lib/rabbitmq/.erlang")
    assert hosts.on("n1", "stat -c %U /var/tmp/called-back") == "rabbitmq"
    names = hosts.on("n2", command_line(f"rabbitmqctl eval '{CLIENT_NAMES}'"))
    assert 1 <= int(names) <= 3  # one name for each client that ran at the same time


@only_in_soak
@pytest.mark.proves("rabbitmq", "messages-lost-at-restart")
def test_messages_survive_the_fixes(hosts: Hosts) -> None:
    def run(rule: str, part: str, host: str = "n1", then: str = "", **values: str) -> None:
        hosts.until(host, command_line(quoted(findings[rule], part, VHOST="/", **values)) + then)

    findings = audit(hosts)
    assert "do not stop any node yet" in findings["new-queues-not-replicated"].fix
    for count, host in ((2, "n2"), (3, "n3")):
        rule, node = "too-few-queue-members", f"rabbit@{hosts.addresses[host]}"
        run(rule, "add_member", QUEUE="payments", NODE=node)
        run(rule, "quorum_status", then=f" | grep -cw voter | grep -x {count}", QUEUE="payments")
        run(rule, "add_replica", STREAM="events", NODE=node)

    run("classic-queues", "delete_queue", then="; [ $? != 0 ]", QUEUE="tasks")
    with connect(hosts, "n1") as connection:
        assert connection.channel().basic_get("tasks", auto_ack=True)[2] == b"x"
    run("classic-queues", "delete_queue", QUEUE="tasks")

    for rule, setting in (("memory-watermark", "relative ="), ("disk-free-limit", "absolute =")):
        for host in findings[rule].nodes:
            run(rule, "rabbitmqctl set_", host)
            hosts.put(host, CONF, f"\n{quoted(findings[rule], setting)}\n", append=True)
        send(hosts, "payments")
        findings = audit(hosts)
        assert findings.keys().isdisjoint({rule, "resource-alarm", "pending-changes"})

    declare(hosts, {"cache": ONE_NODE["tasks"]})
    for persistent in (True, False):
        send(hosts, "cache", persistent=persistent)
    assert audit(hosts)["messages-lost-at-restart"].items == ("cache",)

    finding = findings["new-queues-not-replicated"]
    lines = f"{quoted(finding, 'size')}\nraft.adaptive_failure_detector.poll_interval = 1000\n"
    for host in finding.nodes:
        hosts.put(host, CONF, lines, append=True)
        restart(hosts, host, finding)
        send(hosts, "payments")
    eventually(lambda: [messages(hosts, q) for q in ("payments", "events", "cache")] == [6, 1, 1])
    assert audit(hosts).keys() <= {"classic-queues", "known-defects", "open-files-limit"}
