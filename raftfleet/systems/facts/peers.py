"""Lists each product's `peer_addresses` and `stored_membership`, which `config/audit/all.yml` describes."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from raftfleet.systems.facts.unknown import UnknownFactError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

__all__ = [
    "at",
    "etcd",
    "galera",
    "kafka",
    "nats",
    "nats_membership",
    "patroni",
    "rabbitmq",
    "redis",
    "redis_bound",
    "robustmq",
    "split",
    "vault",
    "zookeeper",
]

Json: TypeAlias = "Mapping[str, Any]"

_ADDRESS: Final = re.compile(
    r"(?:(?P<scheme>[\w-]+)://)?(?:.*@)?(?:\[(?P<ipv6>[\da-fA-F:.]+)\]|(?P<host>[\w.-]*))(?::(?P<port>\d+))?(?:[/?][^@]*)?"
)
_SERVER: Final = re.compile(r"(\[.*?\]|[^:|]+):(\d+):(\d+)")
_WILDCARDS: Final = ("", "0.0.0.0", "::")  # noqa: S104 - nothing is bound
_PORTS: Final = range(1, 65536)


def split(address: object, port: int = 0) -> tuple[str, int] | None:
    """Return the host and the port of an address or URL, or None for a template or a socket's path."""
    match = _ADDRESS.fullmatch(str(address).strip())
    if not match or (match["scheme"] or "").startswith("unix"):
        return None
    port = int(match["port"] or port or {"http": 80, "https": 443}.get(match["scheme"], 0))
    return (match["ipv6"] or match["host"], port) if port in _PORTS else None


def at(
    purpose: str, addresses: Iterable[object], port: int = 0, **properties: object
) -> list[Json]:
    """Return entries of `peer_addresses`. ``port`` is the default for an address without a port."""
    pairs = dict.fromkeys(filter(None, (split(address, port) for address in addresses if address)))
    return [
        {"purpose": purpose, "host": host, "port": number, **properties}
        for host, number in pairs
        if host not in _WILDCARDS
    ]


def _joined(host: str, port: object) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _bound(entries: list[Json], source: str) -> list[Json]:
    return entries if source in _WILDCARDS else [{**entry, "bind": source} for entry in entries]


def etcd(members: Sequence[Json], member_id: str) -> list[Json]:
    """Return the peer URLs that the cluster has stored for the member."""
    urls = [url for member in members if member["id"] == member_id for url in member["peer_urls"]]
    return at("peer", urls, advertised=True, needed="either")


def galera(planned: Json, planned_provider: Json, provider: Json) -> list[Json]:
    """Return the seeds, and the addresses at which the node would wait for a donor."""
    seeds = planned["wsrep_cluster_address"].removeprefix("gcomm://").partition("?")[0]
    base_port = int(provider.get("base_port", 4567))
    own = split(planned.get("wsrep_node_address") or provider.get("base_host", ""), base_port)
    host, port = own or ("", base_port)
    ist = planned_provider.get("ist.recv_addr") or _joined(host, port + 1)
    sst = planned.get("wsrep_sst_receive_address", "AUTO")
    transfer = {"advertised": True, "on_demand": True, "needed": "inbound"}
    addresses = at("group communication", seeds.split(","), base_port, needed="either")
    if listener := split(planned_provider.get("gmcast.listen_addr", ""), base_port):
        addresses = _bound(addresses, listener[0])
    addresses += at("IST", [ist], port + 1, **transfer)
    if re.match("rsync|mariabackup|xtrabackup", planned["wsrep_sst_method"]):
        addresses += at("SST", [_joined(host, 4444) if sst == "AUTO" else sst], 4444, **transfer)
    return addresses


def kafka(properties: Json) -> list[Json]:
    """Return the controllers, and the listener from which other brokers replicate."""
    get = properties.get
    controllers = get("controller.quorum.voters") or get("controller.quorum.bootstrap.servers", "")
    name = get("inter.broker.listener.name") or get("security.inter.broker.protocol", "PLAINTEXT")
    listeners = (get("advertised.listeners") or get("listeners", "")).split(",")
    own = [entry for entry in listeners if entry.strip().upper().startswith(f"{name.upper()}://")]
    return [
        *at("controller", controllers.split(","), needed="outbound"),
        *at("inter-broker", own if "broker" in get("process.roles", "") else (), advertised=True),
    ]


def nats(config: Json, varz: Json) -> list[Json]:
    """Return the configured routes, or else the running ones, and the URL of an account resolver."""
    cluster = config.get("cluster")
    routes = cluster.get("routes") if isinstance(cluster, dict) else None
    configured = at("cluster", routes if isinstance(routes, list) else (), 6222, needed="either")
    running = at("cluster", varz.get("cluster", {}).get("urls", ()), 6222, needed="either")
    resolver = re.findall(r"""(?i)^URL\(["']?([^"')]+)""", str(config.get("resolver")))
    return (configured or running) + at("resolver", resolver, service=True, needed="outbound")


def nats_membership(varz: Json) -> Json | None:
    """Return the voters of the meta group. Only its leader reports which of them are offline."""
    meta = (varz.get("jetstream") or {}).get("meta") or {}
    if meta.get("leader") != varz["server_name"]:
        return None
    peers = meta.get("replicas") or ()
    absent = [peer["name"] for peer in peers if peer.get("offline")]
    absent += ["a peer without a name"] * (meta["cluster_size"] - 1 - len(peers))
    return {"group": "the meta group", "voters": meta["cluster_size"], "absent": absent}


def patroni(members: Sequence[Json], dcs_endpoints: Sequence[str], dcs_kind: str) -> list[Json]:
    """Return the addresses that the members have stored in the DCS, and those of the DCS."""
    servers = [_joined(m["host"], m.get("port", 5432)) for m in members if m.get("host")]
    port = 2181 if dcs_kind == "zookeeper" else 2379
    return [
        *at("REST API", [member.get("api_url") for member in members]),
        *at("PostgreSQL", servers, on_demand=True, needed="outbound"),
        *at("DCS", dcs_endpoints, port, service=True, needed="outbound"),
    ]


def rabbitmq(
    erlang_node: str, environment: Json, arguments: Sequence[str], ports: Json
) -> list[Json]:
    """Return the ports of epmd and of the Erlang distribution, at the host in the node's name."""
    if "ERL_INETRC" in environment or {"inetrc", "-epmd_module"} & {*arguments}:
        raise UnknownFactError("Erlang has its own configuration for finding nodes")
    host, epmd = erlang_node.partition("@")[2], environment.get("ERL_EPMD_PORT", 4369)
    return [
        *at("epmd", [_joined(host, epmd)], advertised=True, needed="either"),
        *at("distribution", [host], ports["distribution"], advertised=True, needed="either"),
    ]


def redis(response: str, purpose: str, roles: str) -> list[Json]:
    """Return the instances with one of the ``roles`` that a Sentinel considers up."""
    words = " ".join(re.sub(r"[$]\d+\r\n", "", response).split())
    pairs = re.findall(rf" ip (\S+) port (\d+) runid \w+ flags (?:{roles}) ", words)
    return at(purpose, sorted(_joined(*pair) for pair in pairs), needed="outbound")


def redis_bound(entries: list[Json], text: str, version: str) -> list[Json]:
    """Add the configured source address. Before Redis 7, that is the first address in `bind`."""
    name = "bind" if re.match(r"[1-6][.]", version) else "bind-source-addr"
    sources = re.findall(rf"""(?mi)^[ \t]*{name}[ \t]+["']?((?:[\w:][\w.:-]*)?)""", text)
    return _bound(entries, sources[-1] if sources else "")


def robustmq(valid_settings: Json | None) -> list[Json]:
    """Return the addresses in `meta_addrs`."""
    settings = (valid_settings or {}).items()
    return at(
        "gRPC", [v for name, v in settings if name.startswith("meta_addrs.")], needed="either"
    )


def vault(
    assigned: Json, statements: str, next_environment: Json, transit_seal: Json
) -> list[Json]:
    """Return the node's cluster address, the addresses of `retry_join`, and that of a transit seal."""
    own = next_environment.get("VAULT_CLUSTER_ADDR") or assigned.get("cluster_addr")
    seeds = re.findall(r'leader_api_addr"?\s*[=:]\s*"([^"]+)', statements)
    needed = "outbound" if transit_seal.get("certain") else ""
    return [
        # A sealed node does not listen on its cluster port.
        *at("cluster", [own], advertised=True, on_demand=True, needed="inbound"),
        *at("retry_join", seeds),
        *at("transit seal", [transit_seal.get("address")], service=True, needed=needed),
    ]


def zookeeper(
    servers: Mapping[str, str], unresolved_names: Sequence[str] | None, server_id: str
) -> list[Json]:
    """Return both ports of each voter. Only a leader listens on its quorum port."""
    voters = "|".join(entry for entry in servers.values() if not entry.endswith(":observer"))
    entries = _SERVER.findall(voters)
    entries = [entry for entry in entries if entry[0] not in (unresolved_names or ())]
    higher = [e for n, e in servers.items() if server_id.isdecimal() and int(n) > int(server_id)]
    # An election keeps only the connections from a higher to a lower ID.
    dropped = {split(f"{host}:{port}") for host, _, port in _SERVER.findall("|".join(higher))}
    election = at("election", [f"{host}:{port}" for host, _, port in entries], needed="either")
    return [
        *({**e, "dropped": True} if (e["host"], e["port"]) in dropped else e for e in election),
        *at(
            "quorum",
            [f"{host}:{port}" for host, port, _ in entries],
            on_demand=True,
            needed="outbound",
        ),
    ]
