"""Combines the probes of all nodes into the links that fail, and the nodes that could not rejoin."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from raftfleet.journal.audit import Facts, Gap, Unknown

from .handshake import handshake_problem, tls_gaps

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from raftfleet.journal.audit import ClusterFacts

__all__ = ["link_facts"]

Json: TypeAlias = "Mapping[str, Any]"

_NAMES: Final = ("broken_links", "stranded_nodes")
_PROBLEMS: Final = {
    "timeout": "new connections time out",
    "rejected": "a firewall rejects new connections, or there is no route",
    "closed": "new connections are refused",
    "unresolved": "the name does not resolve",
    "lookup-failed": "the resolver does not respond",
}
_DIRECTIONS: Final = {
    "outbound": "{node} cannot connect to the {purpose} port ({ports}) of any peer",
    "inbound": "no peer can connect to the {purpose} port ({ports}) of {node}",
    "either": "new connections between {node} and all its peers fail on the {purpose} port ({ports}), in each direction that it can use",
}


def link_facts(facts: ClusterFacts) -> Facts:
    """Return `broken_links` and `stranded_nodes`. Both are none if no node has a peer address."""
    unknown = next(
        (n.unknown["peer_probes"] for n in facts.nodes.values() if "peer_probes" in n.unknown), None
    )
    nodes = {name: node.values for name, node in facts.nodes.items()}
    if not unknown and not all("peer_probes" in node for node in nodes.values()):
        return Facts()
    networks = {
        name: node["peer_probes"] for name, node in nodes.items() if node.get("peer_probes")
    }
    if any(network["has_fault"] for network in networks.values()):
        return Facts({}, dict.fromkeys(_NAMES, Unknown("a fault of raftfleet is active")))
    unknown = unknown or next(tls_gaps(networks.values()), None)
    links = [*_links(nodes, networks)]
    # A node that was not probed can still be reachable, unless it is down.
    voters = [v for v in facts.shared.values["voters"] if nodes.get(v, {}).get("running", True)]
    values = {
        "broken_links": [link for link in links if link["problem"]],
        "stranded_nodes": [entry for name in networks for entry in _stranded(name, links, voters)],
    }
    # Only a link that is marked as needed can show that a node is stranded.
    needed = [link for link in links if link["needed"] and link["result"] != "lookup-failed"]
    gaps = {
        name: why
        for name, tested in zip(_NAMES, (links, needed), strict=True)
        if (why := unknown or _untested(nodes, tested) or _ambiguous(networks, tested))
    }
    return Facts(values if links else dict.fromkeys(_NAMES), gaps)


def _untested(nodes: Mapping[str, Json], links: Sequence[Json]) -> Unknown | None:
    """Return the gap that the nodes without a tested link leave, if any node was probed."""
    tested = {link[end] for link in links for end in ("source", "target")}
    names = [name for name in nodes if name not in tested]
    if names and len(nodes) > 1 and any(node["peer_probes"] for node in nodes.values()):
        return Unknown(f"no link of {', '.join(names)} was tested", gap=Gap.OUT_OF_SCOPE)
    return None


def _ambiguous(networks: Mapping[str, Json], links: Sequence[Json]) -> Unknown | None:
    """Return the gap of a link whose reset can come from either a closed port or a firewall."""
    for link in links:
        if link["unbound"] and not link["problem"]:
            for node in (link["target"], link["source"]):
                if str(link["port"]) in networks[node].get("resets", ()):
                    reason = f"a firewall rule on {node} can reset connections to port {link['port']}, which looks like a closed port"
                    return Unknown(reason, gap=Gap.OUT_OF_SCOPE)
    return None


def _is_reset(probe: Json, target_network: Json) -> bool:
    """Return whether the target's firewall is certain to reject a probe."""
    is_remote_ipv4 = not probe["local"] and ":" not in "".join(probe["addresses"])
    return is_remote_ipv4 and bool(target_network.get("resets", {}).get(str(probe["port"])))


def _links(nodes: Mapping[str, Json], networks: Mapping[str, Json]) -> Iterator[Json]:
    by_address: dict[tuple[str, int], list[tuple[str, Json]]] = defaultdict(list)
    for name, network in networks.items():
        for probe in network["probes"]:
            by_address[probe["host"], probe["port"]].append((name, probe))
    for (host, port), probes in by_address.items():
        owner = _owner(host, port, probes, nodes)
        for source, probe in probes:
            target = "" if probe.get("service") else probe.get("target", owner)
            if target == source or (target and target not in networks):
                continue  # `node-down` reports a node that is not running
            is_listening = target and port in networks[target]["listening"]
            is_unbound = (
                probe["result"] == "closed"
                and not is_listening
                and not _is_reset(probe, networks.get(target, {}))
            )
            yield {
                "name": f"[{host}]:{port}" if ":" in host else f"{host}:{port}",
                "source": source,
                "target": target,
                "unbound": is_unbound and bool(target),
                "problem": _problem(
                    probe, nodes[source], nodes.get(target), nodes.values(), is_unbound=is_unbound
                ),
                **{
                    key: probe.get(key)
                    for key in ("port", "purpose", "needed", "service", "result", "dropped")
                },
            }


def _owner(
    host: str, port: int, probes: Sequence[tuple[str, Json]], nodes: Mapping[str, Json]
) -> str:
    """Return the node that has an address, or "" if it is not exactly one node of the inventory."""
    addresses = {host, *(address for _, probe in probes for address in probe["addresses"])}
    by_inventory = {name for name, node in nodes.items() if node["address"] in addresses}
    for candidates in (by_inventory, {name for name, probe in probes if probe["local"]}):
        owners = [name for name in candidates if port in nodes[name]["ports"].values()]
        if len(owners) == 1:
            return owners[0]
    return ""


def _problem(
    probe: Json, source: Json, target: Json | None, nodes: Collection[Json], *, is_unbound: bool
) -> str:
    is_remote = target and target["machine"] != source["machine"]
    if is_remote and probe["local"] and probe["port"] in source["ports"].values():
        return "the address leads to the connecting node itself"
    if probe["result"] == "closed" and target and _is_reset(probe, target["peer_probes"]):
        return f"the firewall of {target['node']} rejects new connections with a TCP reset"
    if is_unbound and probe.get("on_demand"):
        return ""  # the reset shows that packets pass in both directions
    if is_unbound and target:
        return f"new connections are refused, because {target['node']} does not listen on that port"
    if probe["result"] == "open" and target:
        return handshake_problem(probe, source, target, nodes)
    return _PROBLEMS.get(probe["result"], "")


def _stranded(node: str, links: Sequence[Json], voters: Collection[str]) -> Iterator[Json]:
    """Yield each purpose for which all links of a node are known to fail."""
    ends = {"outbound": ("source",), "inbound": ("target",), "either": ("source", "target")}
    by_purpose = defaultdict(list)
    for link in links:
        if any(link[end] == node for end in ends.get(link["needed"], ())):
            by_purpose[link["purpose"], link["needed"]].append(link)
    for (purpose, needed), usable in by_purpose.items():
        kept = [link for link in usable if not link["dropped"]] or usable
        if not all(link["problem"] and link["result"] != "lookup-failed" for link in kept):
            continue
        peers, pairs = {*voters} - {node}, {(link["source"], link["target"]) for link in usable}
        wanted = {
            (node, p) if end == "source" else (p, node) for p in peers for end in ends[needed]
        }
        if usable[0]["service"]:
            addresses = ", ".join(link["name"] for link in usable)
            yield {"name": node, "text": f"{node} cannot connect to its {purpose} ({addresses})"}
        elif peers and wanted <= pairs:
            ports = ", ".join(sorted({str(link["port"]) for link in usable}))
            yield {
                "name": node,
                "text": _DIRECTIONS[needed].format(node=node, purpose=purpose, ports=ports),
            }
