"""RabbitMQ from conda-forge, clustered with `rabbitmqctl` as in its clustering guide."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.rabbitmq.cluster import command_line, rabbitmq_prefix

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

UNIT = """\
[Service]
Type=notify
NotifyAccess=all
User=mq
Environment=PATH={prefix}/bin:/usr/bin:/bin RABBITMQ_CONF_ENV_FILE=/etc/rabbitmq/rabbitmq-env.conf
WorkingDirectory=/var/lib/rabbitmq
ExecStart={prefix}/lib/rabbitmq/sbin/rabbitmq-server
ExecStop={prefix}/lib/rabbitmq/sbin/rabbitmqctl shutdown
TimeoutStartSec=300
TimeoutStopSec=40
Restart=on-failure
RestartSec=10
"""
ENVIRONMENT = """\
NODENAME=bunny
DIST_PORT=25673
CONFIG_FILES=/etc/rabbitmq/conf.d
MNESIA_BASE=/var/lib/rabbitmq/data
LOG_BASE=/var/lib/rabbitmq/log
ENABLED_PLUGINS_FILE=/var/lib/rabbitmq/enabled_plugins
SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 +stbt u"
"""
TLS_ONLY = """\
listeners.tcp = none
listeners.ssl.default = 5673
ssl_options.cacertfile = /var/lib/rabbitmq/tls/ca.crt
ssl_options.certfile = /var/lib/rabbitmq/tls/server.crt
ssl_options.keyfile = /var/lib/rabbitmq/tls/server.key
"""


def test_a_cluster_with_tls_other_names_and_a_restricted_user(tmp_path: Path) -> None:
    unit = UNIT.format(prefix=rabbitmq_prefix())
    with empty_hosts(tmp_path, "rabbitmq") as hosts:
        names = "".join(f"{address} {host}\n" for host, address in hosts.addresses.items())
        hosts.give_certificates("/var/lib/rabbitmq/tls", "root", addresses=False)
        for host in hosts:
            hosts.put(host, "/etc/rabbitmq/conf.d/10-tls.conf", TLS_ONLY)
            hosts.put(host, "/etc/hosts", f"127.0.0.1 localhost\n{names}")
            hosts.put(host, "/etc/systemd/system/mq.service", unit)
            hosts.put(host, "/etc/rabbitmq/rabbitmq-env.conf", ENVIRONMENT)
            hosts.put(host, "/var/lib/rabbitmq/.erlang.cookie", "BYHAND")
            hosts.on(
                host,
                "useradd --system --home /var/lib/rabbitmq mq; chown -R mq /var/lib/rabbitmq; "
                "chmod 400 /var/lib/rabbitmq/.erlang.cookie; systemctl daemon-reload; "
                "systemctl start --no-block mq",
            )
        for host in hosts:
            hosts.until(host, "systemctl is-active mq")
        for host in ("n2", "n3"):
            hosts.on(host, command_line("rabbitmqctl join_cluster bunny@n1"))

        def refusal() -> str:
            output = hosts.init()
            assert output.code == 4, output.text
            assert not hosts.fleet.inventory.exists()
            return " ".join(output.text.split())

        def permit(write: str) -> None:
            permissions = f"'^raftfleet' '{write}' '^raftfleet'"
            hosts.on("n1", command_line(f"rabbitmqctl set_permissions raftfleet {permissions}"))

        assert "set `rabbitmq_user` and `rabbitmq_password`" in refusal()
        hosts.on("n1", command_line("rabbitmqctl add_user raftfleet secret"))
        hosts.credentials(rabbitmq_user="raftfleet", rabbitmq_password="secret")
        permit("^raftfleet")
        assert "write access to exchange 'amq.default'" in refusal()
        permit(r"^(raftfleet|amq\.default$)")

        def leader() -> str:
            command = command_line("rabbitmq-diagnostics metadata_store_status --formatter json")
            (name,) = (
                member["Node Name"]
                for member in map(dict, json.loads(hosts.on("n1", command)))
                if member["Raft State"] == "leader"
            )
            return str(name).partition("@")[2]

        (result,) = hosts.crash(leader, "metadata")["drills"][0]["messaging"]
        assert result["acknowledged"] > 0
