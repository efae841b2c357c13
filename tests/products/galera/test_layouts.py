"""MariaDB Galera from Debian's packages, set up as in "Getting Started with MariaDB Galera Cluster"."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.requirements import need

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = """
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_address = gcomm://{members}
wsrep_node_address = {address}
wsrep_provider_options = "gcache.size=16M; gcache.page_size=16M"
binlog_format = row
innodb_autoinc_lock_mode = 2
bind-address = 0.0.0.0
port = 3307
datadir = /var/lib/galera
log_error = /var/lib/galera/error.log
innodb_buffer_pool_size = 32M
innodb_log_file_size = 8M
"""
STATUS = """mariadb -Ne "SHOW STATUS LIKE 'wsrep_{}'" | cut -f2"""


def test_a_cluster_with_its_own_port_and_log_file(tmp_path: Path) -> None:
    need("galera_new_cluster")
    with empty_hosts(tmp_path, "galera", "--disk-mb", "1024") as hosts:
        members = ",".join(hosts.addresses.values())
        for host, address in hosts.addresses.items():
            config = CONFIG.format(members=members, address=address)
            hosts.put(host, "/etc/mysql/mariadb.conf.d/60-galera.cnf", config, append=True)
            hosts.on(host, "mariadb-install-db --user=mysql --skip-test-db --wsrep-on=OFF")
            hosts.on(host, "systemctl enable -q mariadb")
            hosts.on(host, "galera_new_cluster" if host == "n1" else "systemctl start mariadb")
        output = hosts.init()
        assert output.code == 0, output.text
        views = int(hosts.on("n1", STATUS.format("cluster_conf_id")))
        pid = hosts.on("n2", "systemctl show -P MainPID mariadb")
        output = hosts.drill("crash", victim=hosts.addresses["n2"])
        assert output.code == 0, output.text
        assert hosts.on("n2", "systemctl show -P MainPID mariadb") not in {pid, "0"}
        assert int(hosts.on("n1", STATUS.format("cluster_conf_id"))) > views
        for host in hosts:
            assert hosts.on(host, STATUS.format("local_state_comment")) == "Synced"
            assert "raftfleet" not in hosts.on(host, "mariadb -Ne 'SHOW DATABASES'")
