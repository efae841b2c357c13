"""Faults on etcd behind HAProxy and keepalived, which run on n1 and on n4, a host without a node."""

import pytest
import yaml

from tests.products.etcd.cluster import start_etcd
from tests.products.waiting import eventually
from tests.requirements import need

from .hosts import Hosts, empty_hosts

pytestmark = [pytest.mark.hosts, pytest.mark.release_check]

PROXY_HOSTS = ("n1", "n4")
HAPROXY = """\
defaults
  mode tcp
  timeout connect 1s
  timeout client 1m
  timeout server 1m
listen members
  bind *:5000
  default-server check inter 1s fall 2
"""
KEEPALIVED = """\
vrrp_script proxy {{
  script "{script}"
  interval 1
}}
vrrp_instance VI_1 {{
  interface eth0
  virtual_router_id 51
  priority {priority}
  virtual_ipaddress {{
    {address}
  }}
  track_script {{
    proxy
  }}
}}
"""


def start_keepalived(hosts: Hosts, address: str, script: str) -> None:
    for priority, host in zip((100, 90), PROXY_HOSTS, strict=True):
        config = KEEPALIVED.format(script=script, priority=priority, address=address)
        hosts.put(host, "/etc/keepalived/keepalived.conf", config)
        hosts.on(host, "systemctl enable -q keepalived; systemctl restart keepalived")
    await_address(hosts, address)


def await_address(hosts: Hosts, address: str) -> None:
    hosts.until("n1", f"ip address | grep {address}/")
    hosts.until("n4", f"! ip address | grep {address}/")


def test_faults_treat_the_path_as_a_real_incident_would(tmp_path) -> None:
    need("etcd", "haproxy", "keepalived", "nft")
    with empty_hosts(tmp_path, "address", "--hosts", "4") as hosts:
        fleet, (first, *_, dedicated) = hosts.fleet, hosts.addresses.values()
        nodes = Hosts(fleet, {name: at for name, at in hosts.addresses.items() if name != "n4"})
        address = f"{first.rpartition('.')[0]}.200"
        start_etcd(nodes)
        servers = "".join(f"  server {name} {at}:2379\n" for name, at in nodes.addresses.items())
        for host in PROXY_HOSTS:
            hosts.put(host, "/etc/haproxy/haproxy.cfg", HAPROXY + servers)
            hosts.on(host, "systemctl enable -q haproxy; systemctl restart haproxy")
        start_keepalived(hosts, address, "/usr/bin/systemctl is-active --quiet haproxy")
        assert nodes.init().code == 0
        inventory = yaml.safe_load(fleet.inventory.read_text())
        inventory["all"]["children"]["proxies"] = {"hosts": {dedicated: None}}
        fleet.inventory.write_text(yaml.safe_dump(inventory))
        hosts.credentials(raft_proxy_hosts=["proxies"])
        (fleet.folder / "host_vars").mkdir()
        for zone, at in zip("abca", hosts.addresses.values(), strict=True):
            fleet.write(f"host_vars/{at}.yml", f"raft_zone: {zone}")

        def drill(name: str, code: int = 0) -> str:
            await_address(hosts, address)
            output = nodes.drill(name, victim=first)
            print(output.text)  # noqa: T201 - shown with `-s`
            assert output.code == code, output.text
            for host in PROXY_HOSTS:
                hosts.on(host, "systemctl is-active haproxy && systemctl is-active keepalived")
            assert not any("raftfleet" in hosts.on(host, "nft list tables") for host in hosts)
            return output.unwrapped

        drill("isolate-follower")
        assert "is DOWN" not in hosts.on("n1", "journalctl -u haproxy")
        assert f"{address} was on {first}, then also on {dedicated}" in drill("host-partition")
        text = drill("lose-proxy")
        assert f"without HAProxy on {first}" in text
        assert f"without HAProxy on {dedicated}" in text
        assert f"{address} was on {first}, then on {dedicated}" in drill("host-loss")

        hosts.on("n1", "systemctl stop keepalived")
        hosts.until("n4", f"ip address | grep {address}/")
        hosts.on("n1", "sed -i 's/priority 100/priority 80/' /etc/keepalived/keepalived.conf")
        hosts.on("n1", "systemctl start keepalived")
        controller = fleet.start("drill", "lose-proxy", "-i", fleet.inventory)
        hosts.until("n4", "! systemctl is-active haproxy")
        controller.kill()
        controller.communicate()
        hosts.until("n4", "systemctl is-active haproxy", 40)
        eventually(lambda: fleet.run("heal", "-i", fleet.inventory).code == 0, 60)

        start_keepalived(hosts, address, "/bin/true")
        assert f"{address} stayed on the lost host" in drill("zone-loss", code=3)
