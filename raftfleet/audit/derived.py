"""Computes the facts that compare nodes: single points of failure and differing settings."""

from typing import Any

from raftfleet.domain.audit import ClusterFacts, Facts, UnknownFact

from .client_facts import client_facts
from .links import link_facts
from .replica_facts import replica_facts

__all__ = ["with_derived"]


def with_derived(facts: ClusterFacts) -> Facts:
    """Return the facts about the whole cluster, with the derived facts added."""
    values, unknown = dict(facts.shared.values), dict(facts.shared.unknown)
    if "cluster_size" in unknown:
        unknown["single_points"] = unknown["cluster_size"]
    elif all("machine" in node.values for node in facts.nodes.values()):
        values["single_points"] = _single_points(facts)
    hosts = (point for point in values.get("single_points", ()) if point["kind"] == "host")
    values["on_one_host"] = any(len(host["nodes"]) == len(facts.nodes) > 1 for host in hosts)
    values["non_voters"] = _non_voters(facts)
    values["unlisted_members"] = None
    if (unlisted := facts.unlisted) is not None:
        texts = {"problem": unlisted.problem, "advice": unlisted.advice}
        values["unlisted_members"] = {"names": [*unlisted.names], **texts}
    values["peer_refusals"] = _peer_refusals(facts)
    values["separate_clusters"] = _separate_clusters(facts)
    values["drift"] = _drift(facts)
    if not values["drift"] and (why := _first_unknown(facts, "shared_settings")):
        unknown["drift"] = why
        del values["drift"]
    for derived in (link_facts(facts), replica_facts(facts), client_facts(facts)):
        values |= derived.values
        unknown |= derived.unknown
    return Facts(values, unknown)


def _first_unknown(facts: ClusterFacts, name: str) -> UnknownFact | None:
    return next((node.unknown[name] for node in facts.nodes.values() if name in node.unknown), None)


def _single_points(facts: ClusterFacts) -> list[dict[str, Any]]:
    domains: dict[tuple[str, str], list[str]] = {}
    for name, node in facts.nodes.items():
        domains.setdefault(("host", node.values["machine"]), []).append(name)
        if zone := node.values.get("declared_zone") or node.values.get("zone"):
            domains.setdefault(("zone", str(zone)), []).append(name)
    voters, quorum = (facts.shared.values[name] for name in ("voters", "quorum"))
    return [
        {"kind": kind, "name": nodes[0] if kind == "host" else name, "nodes": nodes, "remaining": n}
        for (kind, name), nodes in domains.items()
        if (n := len({*voters} - {*nodes})) < quorum
    ]


def _non_voters(facts: ClusterFacts) -> list[str]:
    voters = {*facts.shared.values["voters"]}
    if not voters <= facts.nodes.keys():  # such a voter can be a listed node whose ID is unknown
        return []
    return [n for n, node in facts.nodes.items() if n not in voters and node.values.get("running")]


def _peer_refusals(facts: ClusterFacts) -> list[dict[str, str]]:
    """Return the refusals of other hosts, unless all peers share a host and so can be exempt."""
    machines = {node.values.get("machine", name) for name, node in facts.nodes.items()}
    return [
        {"name": refusal.node, "reply": refusal.reply, "fix": refusal.fix}
        for refusal in facts.peer_refusals
        if len(machines) > 1
    ]


def _separate_clusters(facts: ClusterFacts) -> list[str]:
    leaders: dict[str, list[str]] = {}
    for name, node in facts.nodes.items():
        if cluster := node.values.get("own_cluster"):
            leaders.setdefault(str(cluster), []).append(name)
    return [*map(" with ".join, leaders.values())]


def _drift(facts: ClusterFacts) -> list[dict[str, Any]]:
    settings = {
        name: node.values["shared_settings"]
        for name, node in facts.nodes.items()
        if isinstance(node.values.get("shared_settings"), dict)
    }
    drift = []
    for setting in sorted({setting for values in settings.values() for setting in values}):
        nodes: dict[str, list[str]] = {}
        for name, values in settings.items():
            value = values.get(setting)
            nodes.setdefault("not set" if value is None else str(value), []).append(name)
        if len(nodes) > 1:
            drift.append({"name": setting, "values": [[*pair] for pair in nodes.items()]})
    return drift
