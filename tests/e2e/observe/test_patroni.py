"""`raftfleet observe` on Patroni: rolling restarts, and point-in-time restores with pgBackRest."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

import psycopg
import pytest
import yaml

from raftfleet.journal import events as ev
from raftfleet.journal import read_journal
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.requirements import need

from .independent_client import check_outage, longest_gap, writing
from .test_etcd import MEMBERS, start_etcd
from .workstation import FILES, Workstation, example

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = """\
scope: {scope}
name: {host}
restapi: {{listen: "0.0.0.0:8008", connect_address: "{address}:8008"}}
etcd3: {{hosts: "n1:2379,n2:2379,n3:2379"}}
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 1
    retry_timeout: 5
    postgresql:
      use_pg_rewind: true
      parameters: {{shared_buffers: 32MB, max_wal_size: 32MB, min_wal_size: 8MB{archive}}}
  initdb: [data-checksums, {{wal-segsize: "2"}}]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: {address}:5432
  data_dir: /var/lib/postgresql/orders
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {{username: postgres, password: madeup}}
    replication: {{username: replicator, password: madeup}}
  pg_hba: [local all all peer, host all all 0.0.0.0/0 md5, host replication replicator 0.0.0.0/0 md5]
watchdog: {{mode: "off"}}
"""
ARCHIVE = ', archive_mode: "on", archive_command: "pgbackrest --stanza=orders archive-push %p"'
PGBACKREST = "[global]\ncompress-type=lz4\nrepo1-retention-full=2\n[orders]\npg1-path=/var/lib/postgresql/orders\n"
DIRECTORIES = "/var/lib/postgresql /run/postgresql /var/lib/pgbackrest /var/log/pgbackrest"
INVENTORY = """\
all:
  vars: {raft_system: patroni, raft_service: patroni.service, postgresql_password: madeup}
  children:
    live: {hosts: [n1, n2, n3], vars: {raft_cluster: live}}
    restored: {hosts: [n4], vars: {raft_cluster: restored}}
"""
AS_POSTGRES = "cd / && runuser -u postgres --"
CAREFUL = """
streaming() { until [ "$(ssh n1 patronictl -c /etc/patroni/config.yml list | grep -c ' 0 |$')" = 2 ]; do sleep 1; done; }
restart() { ssh $1 systemctl restart patroni; until ssh $1 curl -sf --noproxy $1 $1:8008/replica; do sleep 1; done; sleep 3; streaming; }
restart n2; restart n3
ssh n1 patronictl -c /etc/patroni/config.yml switchover --candidate n2 --force; sleep 5; streaming
restart n1"""
HASTY = """
for host in n3 n1 n2; do ssh $host systemctl stop patroni; done; sleep 3
for host in n2 n1 n3; do ssh $host systemctl start patroni; done"""


@pytest.fixture
def station(tmp_path: Path) -> Iterator[Workstation]:
    need("curl", "etcd", "etcdctl", "patroni", "/usr/lib/postgresql/15/bin/postgres", "pgbackrest")
    with empty_hosts(tmp_path, "observe-patroni", "--hosts", "4", "--disk-mb", "1024") as hosts:
        made = Workstation(hosts.fleet)
        start_etcd(made)
        for host, address in made.addresses.items():
            scope, archive = ("orders", ARCHIVE) if host in MEMBERS else ("restored", "")
            text = CONFIG.format(scope=scope, host=host, address=address, archive=archive)
            config = yaml.safe_load(text)
            if scope == "restored":
                config["bootstrap"] |= yaml.safe_load(FILES["patroni-bootstrap.yml"])["bootstrap"]
            hosts.put(host, "/etc/patroni/config.yml", yaml.safe_dump(config))
            hosts.put(host, "/etc/pgbackrest.conf", PGBACKREST)
            made.on(
                host, f"install -d -o postgres {DIRECTORIES}; chown postgres /etc/pgbackrest.conf"
            )
        for host in MEMBERS:
            made.on(host, "systemctl start patroni")
            path = "primary" if host == "n1" else "replica"
            hosts.until(host, f"curl -sf --noproxy {host} {host}:8008/{path}")
        made.on("n1", f"{AS_POSTGRES} pgbackrest --stanza=orders stanza-create")
        made.on("n1", f"{AS_POSTGRES} psql -c 'CREATE TABLE ours (n int)'")
        made.write_inventory(INVENTORY)
        yield made


@contextmanager
def inserting() -> Iterator[Callable[[str], None]]:
    """Yield a function that inserts a row through an address, and reconnects when necessary."""
    connections: dict[str, psycopg.Connection] = {}

    def insert(address: str) -> None:
        if address not in connections or connections[address].closed:
            login = f"host={address} user=postgres password=madeup connect_timeout=2"
            connections[address] = psycopg.connect(login, autocommit=True)
        connections[address].execute("INSERT INTO ours VALUES (1)")

    yield insert
    for connection in connections.values():
        connection.close()


def test_a_careful_rolling_restart_passes_and_a_hasty_one_does_not(station: Workstation) -> None:
    careful = station.observe_script(CAREFUL, "--cluster live --max-outage 15s")
    assert careful.nodes("restarted") == ["n2", "n3", "n1"]
    assert careful.was_careful
    with inserting() as insert, writing([station.addresses[n] for n in MEMBERS], insert) as times:
        hasty = station.observe_script(HASTY, "--cluster live --max-outage 3s", code=3)
    assert hasty.checks() == {"progress"}
    assert hasty.margin["spare_nodes"] < 0
    check_outage(hasty.drill["longest_outage"], longest_gap(times))


def test_a_point_in_time_is_restored(station: Workstation) -> None:
    observed = station.observe(example("point-in-time.sh").replace(" -- ", " -e keep_data=1 -- "))
    restored = station.on("n4", f"{AS_POSTGRES} psql -XAtc 'SELECT key FROM raftfleet'").split()
    writes = read_journal(station.fleet.runs / "latest").of(ev.WriteEnded)
    acknowledged = [write.key for write in writes if write.outcome == "ok"]
    missing = [key for key in acknowledged if not any(each.endswith(key) for each in restored)]
    assert 0 < len(missing) < len(acknowledged)
    assert (observed.restore["missing_writes"], observed.restore["holes"]) == (len(missing), 0)


@pytest.mark.parametrize("has_target", [True, False])
def test_a_missing_wal_segment_fails(station: Workstation, *, has_target: bool) -> None:
    """With a target, PostgreSQL refuses to start. Without one, it silently stops at the gap."""
    check = "as_postgres 'pgbackrest --stanza=orders check'\n"
    lose_a_segment = (
        """as_postgres "psql -XAtc 'SELECT pg_walfile_name(pg_switch_wal())'" >lost; sleep 6\n"""
    )
    script = FILES["point-in-time.sh"].replace(check, f"{check}sleep 1; {lose_a_segment}")
    delete = 'ssh n4 "rm /var/lib/pgbackrest/archive/orders/*/*/$(cat lost)-*"\n'
    script = script.replace("ssh n4 systemctl", f"{delete}ssh n4 systemctl")
    if not has_target:
        station.on(
            "n4", "sed -i -E 's/--(type|target|target-action)=[a-z]+//g' /etc/patroni/config.yml"
        )
    options = "--cluster live --read-from restored --max-data-loss 5s --recovery-timeout 30s"
    observed = station.observe_script(script, options, code=3)
    assert observed.checks() == {"restores"}
    assert ("was not healthy" if has_target else "is missing the last") in observed.text
