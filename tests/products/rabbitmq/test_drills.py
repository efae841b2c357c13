"""RabbitMQ from conda-forge, deployed by its role and drilled with AMQP producers and consumers."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Any

import pytest

from raftfleet.features.messaging.events import RetentionLimited
from raftfleet.journal import read_journal
from tests.audit.helpers import stored_audits
from tests.e2e.clean_drills import check_clean_drills
from tests.e2e.conftest import REPOSITORY, only_in_soak
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_idempotence import changed
from tests.products.rabbitmq.cluster import command_line, rabbitmq_fleet

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.conftest import Fleet

pytestmark = pytest.mark.hosts

SLOW_CLIENT = """
import pathlib, time
from raftfleet.systems.drivers.amqp import AmqpClient

BUSY, QUEUE = (pathlib.Path(__file__).with_name(name) for name in ("busy", "queue"))

class SlowClient(AmqpClient):
    def receive(self, timeout):
        if BUSY.exists():
            time.sleep(0.05)
            return []
        return super().receive(timeout)

    def set_up(self):
        super().set_up()
        QUEUE.write_text(self.partitions()[0])
"""
"""A client whose consumers take no messages while a file exists, so that the queues fill up."""
PURGE = """
import pathlib, sys, pika
url = f"amqp://drills:sandbox-password@{sys.argv[1]}"
with pika.BlockingConnection(pika.URLParameters(url)) as connection:
    purged = connection.channel().queue_purge(pathlib.Path("queue").read_text())
pathlib.Path("count").write_text(str(purged.method.message_count))
"""
PURGE_DRILL = """
- hosts: n1
  gather_facts: false
  drill:
    id: purge
    expects: [converges, one-leader-per-term, writes-survive]
    evidence: {acknowledged_writes: 10, failovers: 1}
    watch: 0
  tasks:
    - file: {path: "{{ playbook_dir }}/busy", state: touch}
      delegate_to: localhost
    - raft_write: {count: 90}
    - shell: cd {{ playbook_dir }} && {{ python }} purge.py {{ hostvars.n1.ansible_host }} && rm busy
      delegate_to: localhost
    - raft_partition: {node: leader}
      register: isolated
    - raft_wait: {for: failover, node: "{{ isolated.node }}"}
"""
REQUEUING_CLIENT = """
from raftfleet.systems.drivers.amqp import AmqpClient

class RequeuingClient(AmqpClient):
    def receive(self, timeout):
        messages = super().receive(timeout)
        if any(message.payload.endswith(b" p1 3") for message in messages):
            raise ConnectionError("the consumer crashed")
        return messages
"""
"""A client that disconnects whenever it gets one particular message, so that it is requeued."""
WRITE_DRILL = """
- hosts: n1
  gather_facts: false
  drill: {id: write, expects: [writes-survive], evidence: {acknowledged_writes: 10}, watch: 0}
  tasks:
    - raft_write: {count: 90}
"""


@pytest.fixture(scope="module")
def rabbitmq(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with rabbitmq_fleet(tmp_path_factory.mktemp("rabbitmq")) as fleet:
        yield fleet


def messaging(fleet: Fleet) -> dict[str, Any]:
    result: dict[str, Any]
    (result,) = fleet.summary()["drills"][0]["messaging"]
    return result


def test_the_role_passes_the_audit(rabbitmq: Fleet) -> None:
    path = rabbitmq.folder / "audit.json"
    output = rabbitmq.run("audit", "-i", rabbitmq.inventory, "--json", path)
    audit = stored_audits(path)["rabbitmq"]
    assert (output.code, audit.unchecked) == (0, ()), output.text
    assert len(audit.findings) <= 3, output.text


def test_a_purge_loses_messages_and_a_failover_does_not(rabbitmq: Fleet) -> None:
    rabbitmq.write("purge.py", PURGE)
    slow = rabbitmq.write("slow.py", SLOW_CLIENT)
    # A send that timed out would be purged without counting as lost.
    client = {"client": f"{slow}:SlowClient", "prefetch": 1, "timeout": 30}
    variables = json.dumps({"raft_messaging": {"amqp": client}, "python": sys.executable})
    playbook = rabbitmq.write("purge.yml", PURGE_DRILL)
    output = rabbitmq.run("drill", playbook, "-i", rabbitmq.inventory, "-e", variables)
    assert "verdict: FAIL" in output.text, output.text
    assert messaging(rabbitmq)["lost"] == int((rabbitmq.folder / "count").read_text()) > 0
    assert "metadata" in {failover["group"] for failover in rabbitmq.summary()["failovers"]}


@only_in_soak
def test_messages_that_a_policy_drops_do_not_fail_the_drill(rabbitmq: Fleet) -> None:
    policy = json.dumps({"delivery-limit": 1, "message-ttl": 3_600_000})
    operator_policy = json.dumps({"max-length": 100_000})
    on(rabbitmq, "n1", command_line(f"rabbitmqctl set_policy all . '{policy}'"))
    on(rabbitmq, "n1", command_line(f"rabbitmqctl set_operator_policy all . '{operator_policy}'"))
    client = {"client": f"{rabbitmq.write('requeue.py', REQUEUING_CLIENT)}:RequeuingClient"}
    variables = json.dumps({"raft_messaging": {"amqp": client}})
    playbook = rabbitmq.write("write.yml", WRITE_DRILL)
    try:
        output = rabbitmq.run("drill", playbook, "-i", rabbitmq.inventory, "-e", variables)
    finally:
        on(rabbitmq, "n1", command_line("rabbitmqctl clear_policy all"))
        on(rabbitmq, "n1", command_line("rabbitmqctl clear_operator_policy all"))
    assert "verdict: INCONCLUSIVE" in output.text, output.text
    (lost,) = (f for f in rabbitmq.summary()["findings"] if f["check"] == "messages-delivered")
    assert lost["message"].endswith("because a RabbitMQ policy sets delivery-limit to 1")
    (limited,) = read_journal(rabbitmq.runs / "latest").of(RetentionLimited)
    bounds = {(limit.messages, limit.seconds) for limit in limited.limits}
    assert bounds == {(0, 0), (0, 3600), (100_000, 0)}


@only_in_soak
def test_redeliveries_after_a_partition_are_reported_and_allowed(rabbitmq: Fleet) -> None:
    """The partition outlasts `net_ticktime`, so the queues take back the node's deliveries."""
    output = rabbitmq.run("drill", "isolate-follower", "-e", "seconds=15", "-i", rabbitmq.inventory)
    assert output.code == 0, output.text
    result = messaging(rabbitmq)
    assert result["redelivered"] > 0
    assert (result["lost"], result["undelivered"]) == (0, 0)
    assert "redeliver" in output.text
    assert "queue" not in rabbitmq.run("status", "-i", rabbitmq.inventory).text


@only_in_soak
def test_clean_drills_raise_no_alarm(rabbitmq: Fleet) -> None:
    drills = ("isolate-leader", "freeze-leader", "one-way-partition", "crash")
    check_clean_drills(rabbitmq, drills=drills)


@only_in_soak
def test_the_role_is_idempotent_and_leaves_no_process_after_a_stop(rabbitmq: Fleet) -> None:
    role = REPOSITORY / "roles/rabbitmq"
    book = rabbitmq.write("role.yml", f"- hosts: raft\n  gather_facts: false\n  roles: [{role}]\n")
    output = rabbitmq.run("play", book, "-i", rabbitmq.inventory, "-v", "--diff")
    assert output.code == 0, output.text
    assert changed(output.text) == {"n1": 0, "n2": 0, "n3": 0}
    assert "sandbox-cookie" not in output.text
    assert "epmd" in on(rabbitmq, "n1", "ps -eo comm")
    processes = on(rabbitmq, "n1", "systemctl stop rabbitmq-server; ps -eo comm").split()
    assert not {"epmd", "beam.smp"} & {*processes}
    rabbitmq.up()
