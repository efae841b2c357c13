"""Proves ZooKeeper's critical audit rules on Debian's package. Each test ends with a healthy ensemble."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
import yaml

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import Hosts, only
from tests.e2e.conftest import only_in_soak, shipped_fleet
from tests.products.audited_hosts import (
    assert_critical,
    assert_fit_for_production,
    assert_passes,
    audit,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = [pytest.mark.hosts, only_in_soak]

FILE, DATA = "/etc/zookeeper/raftfleet/zoo.cfg", "/var/lib/zookeeper"
UNDO = f"cp {FILE}.good {FILE}"
STOP = "systemctl stop zookeeper"
MODE = "bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181; echo srvr >&3; cat <&3' | grep Mode:"
NO_QUORUM = f"! {MODE}"
CLIENT = "timeout 20 /usr/lib/zookeeper/bin/cli_mt -h 127.0.0.1:2181 -c"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    folder, settings = tmp_path_factory.mktemp("zookeeper"), {"4lw.commands.whitelist": "*"}
    with shipped_fleet(folder, "zookeeper", zoo_cfg=settings) as fleet:
        listed = yaml.safe_load(fleet.inventory.read_text())["all"]["children"]["raft"]["hosts"]
        made = Hosts(fleet, {name: host["ansible_host"] for name, host in listed.items()})
        for host in made:
            made.on(host, f"cp {FILE} {FILE}.good")
        yield made


def restart(hosts: Hosts, *names: str, after: str = "true") -> None:
    """Restart servers with a shell command in between, and wait until they serve clients."""
    for host in names:
        hosts.on(host, f"{STOP}; {after}; systemctl start zookeeper")
    for host in names:
        hosts.until(host, MODE, 90)


def roles(hosts: Hosts) -> tuple[str, list[str]]:
    leader = only(hosts, lambda host: "leader" in hosts.on(host, MODE))
    return leader, [host for host in hosts if host != leader]


def znodes(hosts: Hosts, host: str) -> list[str]:
    """Return the words in a server's listing of the root znode."""
    words = hosts.on(host, f"{CLIENT} 'ls /' 2>&1").split()
    assert "zookeeper" in words, words
    return words


def until_logged(hosts: Hosts, host: str, text: str, times: int = 1) -> None:
    hosts.until(host, f"[ $(journalctl -u zookeeper | grep -c '{text}') -ge {times} ]", 60)


def test_an_ensemble_for_production(hosts: Hosts) -> None:
    assert "pending-changes" in assert_fit_for_production(hosts.fleet).passed


@pytest.mark.proves("zookeeper", "quorum-port-in-use")
def test_followers_cannot_lead_without_their_quorum_port(hosts: Hosts) -> None:
    leader, followers = roles(hosts)
    listen = "import socket, signal; s = socket.create_server(('', 2888)); signal.pause()"
    for host in followers:
        hosts.on(host, f'systemd-run -q -u other python3 -c "{listen}"')
        hosts.until(host, "ss -ltn | grep :2888")
    assert_critical(hosts.fleet, "quorum-port-in-use")
    hosts.on(leader, STOP)
    until_logged(hosts, followers[-1], "BindException", times=3)
    for host in followers:
        hosts.on(host, NO_QUORUM)

    for host in followers:
        hosts.on(host, "systemctl stop other")
    hosts.until(followers[0], MODE)
    restart(hosts, leader)
    assert_passes(hosts.fleet, "quorum-port-in-use")


@pytest.mark.proves("zookeeper", "data-files-rejected")
def test_a_new_log_directory_and_deleted_snapshots_prevent_a_start(hosts: Hosts) -> None:
    hosts.on("n1", f"{CLIENT} 'create /logged' 2>&1")
    hosts.on("n2", f"echo dataLogDir={DATA}/log >>{FILE}")
    hosts.on("n3", f"rm {DATA}/version-2/snapshot.*")
    assert_critical(hosts.fleet, "data-files-rejected")
    # n3 goes first, because it would write a new snapshot if it were elected.
    for host, error in (("n3", "No snapshot found"), ("n2", "Snapshot directory has log files")):
        hosts.on(host, "systemctl restart zookeeper")
        until_logged(hosts, host, error)
    hosts.until("n1", NO_QUORUM)

    restart(hosts, "n2", after=UNDO)
    restart(hosts, "n3", after=f"rm -r {DATA}/version-2")
    assert_passes(hosts.fleet, "data-files-rejected")


@pytest.mark.proves("zookeeper", "standalone-server")
def test_a_server_without_a_list_of_servers_diverges(hosts: Hosts) -> None:
    hosts.on("n1", f"sed -i /^server/d {FILE}")
    assert_critical(hosts.fleet, "standalone-server")
    restart(hosts, "n1")
    hosts.on("n1", f"{CLIENT} 'create /diverged' 2>&1")
    assert "diverged" in znodes(hosts, "n1")
    assert "diverged" not in znodes(hosts, "n2")

    restart(hosts, "n1", after=f"{UNDO}; rm -r {DATA}/version-2")
    assert_passes(hosts.fleet, "standalone-server")
    assert "diverged" not in znodes(hosts, "n1")


@pytest.mark.proves("zookeeper", "absent-voter")
def test_a_server_that_never_started_uses_up_the_redundancy(hosts: Hosts) -> None:
    restart(hosts, *hosts, after=f"echo server.4={hosts.addresses['n1']}:2889:3889 >>{FILE}")
    assert_critical(hosts.fleet, "absent-voter")
    hosts.on("n3", STOP)
    hosts.until("n1", NO_QUORUM, 30)

    restart(hosts, *hosts, after=UNDO)
    assert "absent-voter" not in findings_of(audit(hosts.fleet))
    hosts.on("n3", STOP)
    hosts.until("n1", f"{CLIENT} 'ls /' 2>&1 | grep -w zookeeper")
    restart(hosts, "n3")


def test_an_observer_is_not_a_voter(hosts: Hosts) -> None:
    observer = f"server.3={hosts.addresses['n3']}:2888:3888:observer"
    restart(hosts, *hosts, after=f"echo {observer} >>{FILE}")
    assert findings_of(audit(hosts.fleet))["quorum-on-one-host"].nodes == ("n1", "n2")
    restart(hosts, *hosts, after=UNDO)
