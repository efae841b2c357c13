"""Sets up etcd by hand under Debian's unit, as in etcd's guides on clustering and security."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.e2e.by_hand.hosts import Hosts

SETTINGS = """\
ETCD_NAME={host}
ETCD_LISTEN_CLIENT_URLS={scheme}://{address}:{port},{scheme}://127.0.0.1:{port}
ETCD_ADVERTISE_CLIENT_URLS={scheme}://{address}:{port}
ETCD_LISTEN_PEER_URLS=http://{address}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{address}:2380
ETCD_INITIAL_CLUSTER={members}
"""
TLS = "ETCD_CERT_FILE=/etc/etcd/server.crt\nETCD_KEY_FILE=/etc/etcd/server.key\n"
CLIENT_CERTIFICATES = "ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.crt\nETCD_CLIENT_CERT_AUTH=true\n"


def start_etcd(hosts: Hosts, tls: str = "", port: int = 2379, *, options: str = "") -> None:
    members = ",".join(f"{host}=http://{address}:2380" for host, address in hosts.addresses.items())
    common = {"members": members, "port": port, "scheme": "https" if tls else "http"}
    for host, address in hosts.addresses.items():
        settings = SETTINGS.format(host=host, address=address, **common)
        hosts.put(host, "/etc/default/etcd", settings + tls + options)
        hosts.on(host, "install -d -o etcd -g etcd /var/lib/etcd; systemctl enable -q etcd")
        hosts.on(host, "systemctl start --no-block etcd")
    for host in hosts:
        hosts.until(host, "systemctl is-active etcd")
