"""NATS from Debian's package, set up as in its guides on JetStream clustering and monitoring."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Any
from urllib.request import ProxyHandler, build_opener

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.requirements import need

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = """\
server_name={host}-c1
listen=4333
http: 0.0.0.0:8333
log_file: "/var/lib/nats/nats.log"
authorization {{ user: app, password: madeup }}

jetstream {{
   store_dir=/var/lib/nats
}}

cluster {{
  name: C1
  listen: 0.0.0.0:6333
  routes: [
    {routes}
  ]
}}
"""


def jetstream(address: str) -> dict[str, Any]:
    """Return a server's own report on JetStream. Debian does not package the `nats` client."""
    url = f"http://{address}:8333/jsz?accounts=1&streams=1"
    with build_opener(ProxyHandler({})).open(url, timeout=10) as response:
        report: dict[str, Any] = json.load(response)
    return report


def test_a_cluster_without_a_stream_for_drills(tmp_path: Path) -> None:
    need("nats-server", "curl")
    with empty_hosts(tmp_path, "nats") as hosts:
        for host in hosts:
            others = [address for name, address in hosts.addresses.items() if name != host]
            routes = "\n    ".join(f"nats://{address}:6333" for address in others)
            hosts.put(host, "/etc/nats-server.conf", CONFIG.format(host=host, routes=routes))
            hosts.on(
                host, "install -d -o nats /var/lib/nats; systemctl enable -q --now nats-server"
            )
        hosts.until("n1", """curl -s --noproxy '*' 127.0.0.1:8333/jsz | grep '"leader": "n'""")
        denied = hosts.init()
        assert denied.code == 4, denied.text
        assert "nats_user" in denied.text
        hosts.credentials(nats_user="app", nats_password="madeup")
        output = hosts.init()
        assert output.code == 0, output.text
        assert jetstream(hosts.addresses["n1"])["streams"] == 0

        leaders: list[str] = []
        with ThreadPoolExecutor(1) as pool:
            drill = pool.submit(hosts.drill, "crash")
            while not drill.done():
                for address in hosts.addresses.values():
                    with suppress(OSError, LookupError):
                        stream = jetstream(address)["account_details"][0]["stream_detail"][0]
                        leaders.append(hosts.addresses[stream["cluster"]["leader"][:2]])
                time.sleep(0.1)
        # Version 2.9.10 can keep unreplicated messages after a crash, which the drill reports.
        assert drill.result().code in {0, 3}, drill.result().text
        failover = hosts.fleet.summary()["failovers"][0]
        assert (failover["victim"], failover["new_leader"]) in pairwise(leaders)
        assert failover["new_leader"] == leaders[-1]
        for host in hosts:
            hosts.until(host, """curl -s --noproxy '*' 127.0.0.1:8333/jsz | grep '"streams": 0'""")
