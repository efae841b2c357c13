"""Reads whether a cluster is audited, from which hosts, and which findings the user has accepted."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from raftfleet.domain.audit import INCOMPLETE_AUDIT, AcceptedFinding
from raftfleet.util.messages import warn_once
lazy from raftfleet.audit import RuleSet
lazy from raftfleet.errors import Mark
lazy from raftfleet.inventory import Host

from .acceptances import AcceptanceList, names_in
from .cluster_variables import cluster_switch
from .raftfleet_toml import project_settings
lazy from .fleet import Fleet

__all__ = ["accepted_findings", "application_hosts", "is_audit_enabled", "parse_accepted_findings"]

_FINDINGS: Final = AcceptanceList("accepted_findings", "rule", ("nodes", "items", "permit_faults"))


def is_audit_enabled(fleet: Fleet) -> bool:
    """Return False if `--no-audit` or `raft_audit` switches off the audits of a cluster."""
    return cluster_switch(fleet, "raft_audit", default=True)


def application_hosts(fleet: Fleet) -> list[Host]:
    """Return the hosts that the cluster's clients name as `via`. Only drills validate these settings."""
    variables = fleet.variables(next(iter(fleet.hosts.values())))
    endpoints, standard = variables.get("raft_endpoints"), variables.get("raft_standard_client")
    entries = [standard, *(endpoints.values() if isinstance(endpoints, dict) else ())]
    names = [entry.get("via") for entry in entries if isinstance(entry, dict)]
    hosts = {**fleet.inventory.hosts, **fleet.hosts}.values()
    return [replace(host, variables=fleet.variables(host)) for host in hosts if host.name in names]


def accepted_findings(fleet: Fleet, rules: RuleSet) -> tuple[AcceptedFinding, ...]:
    """Return a cluster's accepted findings, from the inventory and from raftfleet.toml."""
    in_inventory = fleet.variables(next(iter(fleet.hosts.values()))).get(_FINDINGS.variable) or ()
    accepted = [*parse_accepted_findings(in_inventory, rules, None)]
    if table := project_settings(Path()).table_of(fleet.cluster_names):
        accepted += parse_accepted_findings(table.accepted_findings, rules, table.mark)
    nodes = {*fleet.hosts, *(name for cluster in fleet.clusters for name in cluster.hosts)}
    for entry in accepted:
        has_items = entry.rule in rules.rules and rules.rules[entry.rule].for_each
        if entry.items and not (has_items or entry.rule == INCOMPLETE_AUDIT):
            warn_once(
                f"the `items` of the entry for {entry.rule} in `accepted_findings` match nothing, "
                "because that rule concerns no objects. To narrow the entry, use `nodes`"
            )
        for node in sorted({*entry.nodes} - nodes):
            warn_once(
                f"the entry for {entry.rule} in `accepted_findings` names the unknown node {node!r}. "
                f"The cluster's nodes are {', '.join(fleet.hosts)}"
            )
    return tuple(accepted)


def parse_accepted_findings(
    entries: Any, rules: RuleSet, mark: Mark | None
) -> Iterator[AcceptedFinding]:
    """Parse the entries of `accepted_findings`, and raise `SourceError` if one is invalid."""
    for entry in _FINDINGS.entries(entries, {"rule": (*rules.names, INCOMPLETE_AUDIT)}, mark):
        yield AcceptedFinding(
            rule=str(entry["rule"]),
            reason=str(entry["reason"]),
            expires=entry["expires"],
            nodes=names_in(entry.get("nodes")),
            items=names_in(entry.get("items")),
            permit_faults=entry.get("permit_faults", False),
        )
