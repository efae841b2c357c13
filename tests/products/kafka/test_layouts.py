"""Kafka with a dynamic controller quorum, TLS and SASL, set up as in its documentation."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import stored_audits
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.kafka.cluster import install_jars, kafka_jars

if TYPE_CHECKING:
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

PASSWORD = "kafka-Secret-7"
JAVA = (
    "java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dkafka.logs.dir=/opt/kafka/bin/../logs"
    " -Dlog4j.configuration=file:/opt/kafka/config/log4j.properties -cp '/opt/kafka/libs/*'"
)
LOGGING = """\
log4j.rootLogger=INFO, file
log4j.appender.file=org.apache.log4j.FileAppender
log4j.appender.file.File=${kafka.logs.dir}/server.log
log4j.appender.file.layout=org.apache.log4j.PatternLayout
log4j.appender.file.layout.ConversionPattern=[%d] %p %m (%c)%n
"""
UNIT = """\
[Service]
ExecStart=/opt/kafka/bin/kafka-server-start.sh /opt/kafka/config/server.properties
Restart=on-abnormal
[Install]
WantedBy=multi-user.target
"""
PROPERTIES = """\
process.roles=controller,broker
node.id=10{number}
controller.quorum.bootstrap.servers={controllers}
listeners=CLIENTS://:9096,BROKERS://:9094,QUORUM://:9095
advertised.listeners=CLIENTS://{address}:9096,BROKERS://{address}:9094,QUORUM://{address}:9095
listener.security.protocol.map=CLIENTS:SASL_SSL,BROKERS:PLAINTEXT,QUORUM:SASL_PLAINTEXT
inter.broker.listener.name=BROKERS
controller.listener.names=QUORUM
sasl.enabled.mechanisms=SCRAM-SHA-256
sasl.mechanism.controller.protocol=PLAIN
listener.name.clients.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.quorum.sasl.enabled.mechanisms=PLAIN
listener.name.quorum.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
  username="admin" password="{password}" user_admin="{password}";
ssl.keystore.type=PEM
ssl.keystore.location=/opt/kafka/tls/server.pem
ssl.truststore.type=PEM
ssl.truststore.location=/opt/kafka/tls/ca.crt
log.dirs=/var/lib/kraft-logs
default.replication.factor=3
min.insync.replicas=2
broker.rack=rack{number}
broker.session.timeout.ms=6000
broker.heartbeat.interval.ms=1000
offsets.topic.num.partitions=3
log.cleaner.dedupe.buffer.size=2097152
"""


def start(hosts: Hosts) -> None:
    listeners = {host: f"{address}:9095" for host, address in hosts.addresses.items()}
    voters = ",".join(f"10{h[1]}@{at}:{h[1] * 21}A" for h, at in listeners.items())
    hosts.give_certificates("/opt/kafka/tls", "root", days=365)
    for host, address in hosts.addresses.items():
        settings = {"number": host[1], "address": address, "password": PASSWORD}
        properties = PROPERTIES.format(**settings, controllers=",".join(listeners.values()))
        hosts.put(host, "/opt/kafka/config/server.properties", properties)
        hosts.put(host, "/opt/kafka/config/log4j.properties", LOGGING)
        script = f'#!/bin/sh\nexec {JAVA} kafka.Kafka "$@"\n'
        hosts.put(host, "/opt/kafka/bin/kafka-server-start.sh", script)
        hosts.put(host, "/etc/systemd/system/broker.service", UNIT)
        hosts.on(
            host,
            "cd /opt/kafka && chmod +x bin/* && cat tls/server.key tls/server.crt >tls/server.pem && "
            f"{JAVA} kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c config/server.properties "
            f"--initial-controllers {voters} --add-scram 'SCRAM-SHA-256=[name=admin,password={PASSWORD}]'",
        )
    for host in hosts:
        hosts.on(host, "systemctl daemon-reload; systemctl enable -q --now broker")
    for host in hosts:
        hosts.until(host, "grep 'Kafka Server started' /opt/kafka/logs/server.log")


def test_a_cluster_with_tls_and_sasl(tmp_path: Path) -> None:
    kafka_jars()
    with empty_hosts(tmp_path, "kafka") as hosts:
        install_jars(hosts.fleet, hosts)
        start(hosts)
        for password, message in ((None, "requires a SASL login"), ("wrong", "rejected the login")):
            if password:
                hosts.credentials(kafka_user="admin", kafka_password=password)
            refused = hosts.init()
            assert refused.code, refused.text
            assert message in refused.unwrapped, refused.text
            hosts.fleet.inventory.unlink(missing_ok=True)
        hosts.credentials(kafka_user="admin", kafka_password=PASSWORD)

        assert hosts.init().code == 0
        output = hosts.fleet.run(
            "audit", "-i", hosts.fleet.inventory, "--json", tmp_path / "a.json"
        )
        audit = stored_audits(tmp_path / "a.json")["kafka"]
        assert (output.code, audit.unchecked) == (0, ()), output.text
        assert len(audit.findings) <= 3, output.text
        assert "certificate-expiry" in audit.passed
        assert PASSWORD not in (tmp_path / "a.json").read_text()

        def leader() -> str:
            state = hosts.on("n1", "cat /var/lib/kraft-logs/__cluster_metadata-0/quorum-state")
            return f"n{json.loads(state)['leaderId'] - 100}"

        summary = hosts.crash(leader, "controller")
        assert summary["drills"][0]["messaging"][0]["drain"] == "complete"
        hosts.validate()
        stored = [path for path in hosts.fleet.runs.rglob("*") if path.is_file()]
        assert not [path for path in stored if PASSWORD.encode() in path.read_bytes()]
