"""Patroni from Debian's package, set up as in its pages on configuration and security."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.etcd.test_layouts import start_etcd
from tests.requirements import need

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = """\
scope: orders
name: {host}
log: {{dir: /var/log/patroni}}
restapi:
  listen: {address}:8009
  connect_address: {address}:8009
  certfile: /etc/tls/server.crt
  keyfile: /etc/tls/server.key
  cafile: /etc/tls/ca.crt
  verify_client: required
  authentication: {{username: patroni, password: madeup}}
ctl: {{cacert: /etc/tls/ca.crt, certfile: /etc/tls/server.crt, keyfile: /etc/tls/server.key}}
etcd3: {{hosts: "{etcd}"}}
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 8
    postgresql: {{use_pg_rewind: true, parameters: {{shared_buffers: 32MB, max_wal_size: 128MB, min_wal_size: 32MB}}}}
  initdb: [{{encoding: UTF8}}, data-checksums]
postgresql:
  listen: 0.0.0.0:5433
  connect_address: {address}:5433
  data_dir: /var/lib/postgresql/orders
  bin_dir: /usr/lib/postgresql/15/bin
  parameters: {{unix_socket_directories: ".."}}
  authentication:
    superuser: {{username: postgres, password: madeup}}
    replication: {{username: replicator, password: madeup}}
  pg_hba: [local all all peer, host all all 0.0.0.0/0 md5, host replication replicator 0.0.0.0/0 md5]
watchdog: {{mode: "off"}}
"""
UNDER_PYTHON = """\
[Service]
ExecStart=
ExecStart=/usr/bin/python3 /usr/bin/patroni /etc/patroni/config.yml
"""
CURL = "curl -sSf --noproxy '*' --cacert /etc/tls/ca.crt --cert /etc/tls/server.crt --key /etc/tls/server.key"
MEMBERS = "patronictl -c /etc/patroni/config.yml list -f json"
PSQL = "cd /; runuser -u postgres -- psql -XAt -h /var/lib/postgresql -p 5433 -c"


def test_client_certificates_an_interpreter_and_other_ports(tmp_path: Path) -> None:
    need("curl", "etcd", "patroni", "/usr/lib/postgresql/15/bin/postgres")
    with empty_hosts(tmp_path, "patroni", "--disk-mb", "1024") as hosts:
        start_etcd(hosts, port=12379)
        hosts.give_certificates("/etc/tls", "postgres")
        etcd = ",".join(f"{address}:12379" for address in hosts.addresses.values())
        for host, address in hosts.addresses.items():
            config = CONFIG.format(host=host, address=address, etcd=etcd)
            hosts.put(host, "/etc/patroni/config.yml", config)
            hosts.put(host, "/etc/systemd/system/patroni.service.d/python.conf", UNDER_PYTHON)
            hosts.on(
                host, "install -d -o postgres /var/lib/postgresql /var/log/patroni /run/postgresql"
            )
            hosts.on(host, "install -d -o postgres -m 700 /var/lib/postgresql/orders")
            hosts.on(host, "systemctl daemon-reload; systemctl enable -q --now patroni")
        for host, address in hosts.addresses.items():
            hosts.until(host, f"tail /var/log/patroni/*; {CURL} https://{address}:8009/health", 90)

        def leader() -> str:
            members = json.loads(hosts.on("n1", f"{MEMBERS} 2>/dev/null"))
            return str(next(member["Member"] for member in members if member["Role"] == "Leader"))

        hosts.crash(leader)
        assert "raft_system: etcd" in hosts.fleet.inventory.read_text()
        assert hosts.on(leader(), f"{PSQL} \"SELECT to_regclass('raftfleet') IS NULL\"") == "t"
