"""Kafka clusters for tests, and Kafka clients that share no code with raftfleet's measurements."""

from __future__ import annotations

import json
import os
import subprocess
import threading
import time
from contextlib import contextmanager
from ctypes import c_int32
from functools import reduce
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import pytest
import yaml
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from raftfleet.errors import RaftfleetError
from raftfleet.systems.drivers.kafka import KafkaClient
from raftfleet.systems.messaging import Confirmed
from tests.e2e.conftest import REPOSITORY, sandbox_hosts
from tests.published import releases
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from pathlib import Path

    from raftfleet.systems.protocol import Refused, Unknown
    from tests.e2e.conftest import Fleet

VERSION = os.environ.get("RAFTFLEET_KAFKA_VERSION", "4.1.0")
PARTITIONS = range(3)
_OFFSETS_PARTITIONS = 3
"""The value of `offsets.topic.num.partitions` that the role sets."""
_INVENTORY = yaml.safe_load((REPOSITORY / "inventory/kafka-sandbox.yml").read_text())
SETTINGS = _INVENTORY["all"]["children"]["raft"]["vars"]
TIMEOUTS = SETTINGS["raft_messaging"]["kafka"]


def kafka_jars(version: str = VERSION) -> str:
    """Return the directory with Kafka's jars. Skip the test if they cannot be downloaded."""
    need("mvn")
    try:
        return releases.kafka(version)["kafka_jars"]
    except RaftfleetError as error:
        pytest.skip(str(error))


def install_jars(fleet: Fleet, hosts: Iterable[str], version: str = VERSION) -> None:
    """Put Kafka's jars on sandbox hosts. One stream per host is ten times faster than the role."""
    archive = subprocess.check_output(["tar", "-cC", kafka_jars(version), "."])
    for host in hosts:
        line = "mkdir -p /opt/kafka/libs && tar -xC /opt/kafka/libs && sync"
        argv = fleet.argv("sandbox", "ssh", "--name", fleet.name, host, line)
        subprocess.run(argv, input=archive, env=fleet.environment, check=True)


@contextmanager
def kafka_fleet(
    folder: Path,
    roles: Sequence[str] = ("broker,controller",) * 3,
    version: str = VERSION,
    **variables: object,
) -> Iterator[Fleet]:
    """Run one node for each entry of ``roles``, with the settings of the bundled inventory.

    ``variables`` override these settings. A value of None removes the variable.
    """
    kafka_jars(version)
    settings = SETTINGS | variables
    name, size = f"kafka-{os.getpid()}", str(len(roles))
    with sandbox_hosts(folder, name, "--hosts", size, systemd=True) as (fleet, text):
        inventory = yaml.safe_load(text)
        inventory["all"]["vars"] |= {k: value for k, value in settings.items() if value is not None}
        hosts = inventory["all"]["children"]["raft"]["hosts"]
        for host, role in zip(hosts.values(), roles, strict=True):
            host["kafka_roles"] = role
        fleet.inventory.write_text(yaml.safe_dump(inventory))
        install_jars(fleet, hosts, version)
        fleet.up()
        yield fleet


def client_config(fleet: Fleet) -> dict[str, Any]:
    hosts = yaml.safe_load(fleet.inventory.read_text())["all"]["children"]["raft"]["hosts"]
    servers = ",".join(f"{host['ansible_host']}:9092" for host in hosts.values())
    return {"bootstrap.servers": servers, "log_level": 0, **TIMEOUTS}


def client_options(**options: object) -> str:
    """Return a value for `-e` that adds options to those of the inventory's messaging client."""
    return json.dumps({"raft_messaging": {"kafka": TIMEOUTS | options}})


def topics(config: dict[str, Any]) -> set[str]:
    return set(AdminClient(config).list_topics(timeout=60).topics)


def delete_topic(config: dict[str, Any], topic: str) -> None:
    admin = AdminClient(config)
    admin.delete_topics([topic])[topic].result()


def _reader(config: dict[str, Any], topic: str) -> Consumer:
    unused_group = {"group.id": "reader", "enable.auto.commit": False}
    consumer = Consumer({**config, **unused_group, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in PARTITIONS])
    return consumer


def stored_payloads(config: dict[str, Any], topic: str) -> set[bytes]:
    """Read a topic from its beginning to its end."""
    consumer, payloads, unfinished = _reader(config, topic), set(), set(PARTITIONS)
    while unfinished:
        record = consumer.poll(60)
        assert record is not None, f"the partitions {unfinished} have no end"
        if record.error() is None:
            payloads.add(record.value())
        elif record.error().code() == KafkaError._PARTITION_EOF:
            unfinished.discard(record.partition())
    consumer.close()
    return payloads


class KeepingClient(KafkaClient):
    """Keeps the drill's topic, and lists each acknowledged message in the file `acknowledged`."""

    def send(self, partition: str, payload: bytes) -> Confirmed | Refused | Unknown:
        outcome = super().send(partition, payload)
        if isinstance(outcome, Confirmed):
            with open("acknowledged", "a") as file:  # noqa: PTH123
                file.write(f"{self._topic} {payload.hex()}\n")
        return outcome

    def clean_up(self, subscriptions: Sequence[str]) -> None:
        del subscriptions


def offsets_partition(group: str) -> int:
    """Return the partition of `__consumer_offsets` whose leader coordinates a consumer group."""
    code = reduce(lambda code, letter: 31 * code + ord(letter), group, 0)  # Java's String.hashCode
    return abs(c_int32(code).value) % _OFFSETS_PARTITIONS


class Application:
    """Produces asynchronously to each partition of a new topic, and consumes the messages.

    A consumer's stall depends on whether its group's coordinator failed. ``groups`` therefore has
    one consumer group for each partition of `__consumer_offsets`.
    """

    def __init__(self, config: dict[str, Any], topic: str) -> None:
        admin = AdminClient(config)
        admin.create_topics([NewTopic(topic, len(PARTITIONS), 3)])[topic].result()
        self._config, self._topic = config, topic
        self._stop = threading.Event()
        names = (f"{topic}-{number}" for number in range(10))
        self.groups = {offsets_partition(name): name for name in names}
        self._times: dict[str, list[list[float]]] = {
            client: [[] for _ in PARTITIONS] for client in ("producer", *self.groups.values())
        }

    def longest_stall(self, client: str) -> float:
        """Return the longest time between two successes of "producer", or of a group, in a partition."""
        return max(b - a for times in self._times[client] for a, b in pairwise(times))

    @contextmanager
    def running(self) -> Iterator[None]:
        thread = threading.Thread(target=self._run)
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            thread.join()
            delete_topic(self._config, self._topic)

    def _run(self) -> None:
        # One producer each, because a request that waits for one partition holds up the others.
        producers = [Producer({**self._config, "enable.idempotence": True}) for _ in PARTITIONS]
        settings = {**self._config, "auto.offset.reset": "earliest"}
        consumers = {name: Consumer(settings | {"group.id": name}) for name in self.groups.values()}
        for consumer in consumers.values():
            consumer.subscribe([self._topic])

        def note(client: str, error: object, record: Any) -> None:
            if error is None:
                self._times[client][record.partition()].append(time.monotonic())

        while not self._stop.wait(0.1):
            for number, producer in enumerate(producers):
                producer.produce(
                    self._topic, b"x", partition=number, on_delivery=lambda *a: note("producer", *a)
                )
                producer.poll(0)
            for group, consumer in consumers.items():
                for record in consumer.consume(1000, 0):
                    note(group, record.error(), record)
        for producer in producers:
            producer.flush(60)
        for consumer in consumers.values():
            consumer.close()
