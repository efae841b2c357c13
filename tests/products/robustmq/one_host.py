"""Three brokers that were started by hand from one checkout, and advertise the loopback address."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from raftfleet import sandbox
from raftfleet.products.robustmq.server_keys import server_keys
from raftfleet.simulator.bundle import bundle
from tests.e2e.by_hand.hosts import Hosts, empty_hosts
from tests.real_broker.cluster import copy_libraries
from tests.requirements import need

from .cluster import HOME, LOGGER

APPLICATION = "local:application.py"
"""The application's name in a verdict."""
_IDS = (1, 2, 3)
_SERVER = """\
cluster_name = "checkout"
broker_id = {id}
broker_ip = "127.0.0.1"
roles = ["meta", "broker", "engine"]
meta_addrs = {{ {members} }}
data_path = "./data/broker-{id}/data"
log.log_config = "./config/cluster/logger-{id}.toml"
log.log_path = "./data/broker-{id}/logs"
broker_network.tls_cert = "./config/certs/server.crt"
broker_network.tls_key = "./config/certs/server.key"
storage_runtime.data_path = ["./data/broker-{id}/engine"]
"""


def _port(key: str, broker: int) -> int:
    return int(str(server_keys()[key].write)) + 100 * broker


def _server_toml(broker: int) -> str:
    members = ", ".join(f'{each} = "127.0.0.1:{_port("grpc_port", each)}"' for each in _IDS)
    ports = (key.name for key in server_keys().values() if key.kind == "port")
    return _SERVER.format(id=broker, members=members) + "".join(
        f"{key} = {_port(key, broker)}\n" for key in ports
    )


@contextmanager
def brokers_on_one_host(folder: Path, binary: Path | None, *options: str) -> Iterator[Hosts]:
    """Start the brokers, and an application beside them. Without a ``binary``, they are simulated."""
    need("openssl", "ps")
    with empty_hosts(folder, "checkout", "--hosts=1", *options) as hosts:
        hosts.give_certificates(f"{HOME}/config/certs", "root", days=90)
        hosts.put("n1", f"{HOME}/config/version.ini", "0.4.3\n")
        hosts.on("n1", f"mkdir -p {HOME}/target/debug")
        root = sandbox.load(hosts.fleet.name).host("n1").root
        program = Path(f"{root}{HOME}/target/debug/broker-server")
        program.write_bytes(binary.read_bytes() if binary else bundle())
        program.chmod(0o755)
        if binary:
            copy_libraries(binary, hosts.fleet.name)
        for broker in _IDS:
            _start_broker(hosts, broker, "" if binary else "RAFTFLEET_SIMULATOR_PRESET=fast")
        _start_application(hosts, "mqtt" if binary else "http")
        yield hosts


def _start_broker(hosts: Hosts, broker: int, environment: str) -> None:
    config, logs = f"config/cluster/server-{broker}.toml", f"./data/broker-{broker}/logs"
    hosts.put("n1", f"{HOME}/{config}", _server_toml(broker))
    hosts.put("n1", f"{HOME}/config/cluster/logger-{broker}.toml", LOGGER.replace("./logs", logs))
    command = f"{environment} ./target/debug/broker-server --conf {config}"
    hosts.on("n1", f"cd {HOME}; {command} >/tmp/n{broker}.log 2>&1 </dev/null &")
    hosts.until("n1", f"ss -Hlnt sport {_port('mqtt_runtime.server.tcp_port', broker)} | grep .")


def _start_application(hosts: Hosts, protocol: str) -> None:
    source = Path(__file__).with_name("files") / "application.py"
    hosts.put("n1", "/opt/application.py", source.read_text())
    key = "mqtt_runtime.server.tcp_port" if protocol == "mqtt" else "http_port"
    ports = " ".join(str(_port(key, broker)) for broker in _IDS)
    command = f"python3 /opt/application.py {protocol} {ports}"
    hosts.on("n1", f"{command} >/tmp/application.log 2>&1 </dev/null &")
    hosts.until("n1", "grep served /tmp/application.log")


def passing(hosts: Hosts, *words: str, timeout: float = 300) -> str:
    """Run a raftfleet command that has to succeed, and return its output."""
    output = hosts.fleet.run(*words, timeout=timeout)
    print(output.text)  # noqa: T201 - shown if the test fails
    assert output.code == 0
    return output.text


def audit(hosts: Hosts) -> str:
    """Audit the host, and return the output. The layout itself has critical findings."""
    output = hosts.fleet.run("audit", hosts.addresses["n1"])
    assert "quorum-on-one-host (node1, node2, node3)" in output.text, output.text
    return output.text


def clients_of(drill: dict[str, Any]) -> dict[str, str]:
    """Return the outcome of each client in a drill's summary."""
    return {client["address"]: client["outcome"] for client in drill["clients"]}
