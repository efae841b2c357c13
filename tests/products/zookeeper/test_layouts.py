"""ZooKeeper from Debian's packages, with its init script, set up as in the administrator's guide."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts, only
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import audit
from tests.requirements import need

pytestmark = [pytest.mark.hosts, only_in_soak]

SCRIPT = "/etc/init.d/zookeeper"
SETTINGS = "\ndataDir=/var/lib/zookeeper\nclientPort=2182\n"
SMALL_JVM = 'JAVA_OPTS="-Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1"\n'
LOGGING = 'CLASSPATH="$CLASSPATH:/usr/share/java/slf4j-log4j12.jar:/usr/share/java/log4j-1.2.jar"\n'
"""Without these jars, Debian 12's ZooKeeper writes no log at all."""
MODE = """python3 -c "
import socket
with socket.create_connection(('127.0.0.1', 2182)) as server:
    server.sendall(b'srvr')
    print(server.makefile().read())" | grep Mode:"""
CLIENT = "/usr/lib/zookeeper/bin/cli_mt -h 127.0.0.1:2182 -c"


def test_an_ensemble_under_an_init_script(tmp_path: Path) -> None:
    need(SCRIPT, "/usr/lib/zookeeper/bin/cli_mt")
    with empty_hosts(tmp_path, "zookeeper") as hosts:
        servers = "".join(
            f"server.{host[1]}={address}:2889:3889\n" for host, address in hosts.addresses.items()
        )
        for host in hosts:
            hosts.put(host, SCRIPT, Path(SCRIPT).read_text())  # sandbox hosts hide init scripts
            hosts.put(host, "/etc/default/zookeeper", SMALL_JVM + LOGGING, append=True)
            hosts.put(host, "/etc/zookeeper/conf/zoo.cfg", SETTINGS + servers, append=True)
            hosts.on(
                host, "install -d -o zookeeper /var/lib/zookeeper; rm -f /var/lib/zookeeper/myid"
            )
            hosts.put(host, "/var/lib/zookeeper/myid", f"{host[1]}\n")
            hosts.on(host, f"chmod +x {SCRIPT}; systemctl daemon-reload; systemctl start zookeeper")
        for host in hosts:
            hosts.until(host, MODE)
        hosts.crash(lambda: only(hosts, lambda host: "leader" in hosts.on(host, MODE)))
        listing = hosts.on("n1", f"{CLIENT} 'ls /' 2>&1")
        assert "zookeeper" in listing
        assert "raftfleet" not in listing
        result = audit(hosts.fleet)
        # The inventory has only the commands that start and stop the init script.
        unknown = {"not-started-at-boot", "not-restarted-after-crash"}
        assert {entry.rule for entry in result.unchecked} <= unknown
        assert "no-autopurge" in findings_of(result)
        assert {"invalid-configuration", "missing-file", "config-file-changed"} <= {*result.passed}
