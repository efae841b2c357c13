"""Audits the clusters of an inventory, with the rules and objectives that the user has set."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftfleet.audit import Target, collect, evaluate, load_rules
from raftfleet.drills.declaration import Declaration, with_limits
from raftfleet.journal.audit import AcceptedFinding

from .acceptances import AcceptanceList
from .fleet import offline_fleet
from .options import ExportOptions
from .raftfleet_toml import project_settings
from .session import Session

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.audit import Rule, RuleSet
    from raftfleet.errors import Mark
    from raftfleet.journal.audit import Audit

    from .options import RunOptions

__all__ = ["audit", "audit_clusters", "parse_accepted_findings"]

_FINDINGS: Final = AcceptanceList("accepted_findings", "rule", ("nodes", "items"))


def audit(session: Session, only: Callable[[Rule], object] | None = None) -> Audit:
    """Audit the session's cluster without changing it. ``only`` selects some of the rules.

    Raises `SourceError` for an invalid rule or acceptance, before any fact is read.
    """
    fleet = session.fleet
    rules = load_rules(fleet.system, fleet.system_folders)
    name, variables = (
        session.related.selected_name,
        fleet.variables(next(iter(fleet.hosts.values()))),
    )
    accepted = [*parse_accepted_findings(variables.get(_FINDINGS.variable) or (), rules, None)]
    if table := project_settings(Path()).clusters.get(name):
        accepted += parse_accepted_findings(table.accepted_findings, rules, table.mark)
    target = Target(
        name=name,
        cluster=session.control().cluster,
        topology=session.related.topology(),
        objectives=with_limits(Declaration("", ()), variables, *session.limits).budget,
        accepted=tuple(accepted),
    )
    rules = rules.only(only) if only else rules
    return evaluate(collect(target, rules), rules)


def audit_clusters(options: RunOptions) -> list[Audit]:
    """Audit all clusters of an inventory in parallel, or the one that ``options`` selects."""
    options = replace(options, keep=False, read_only=True, junit=None, exports=ExportOptions())
    clusters = offline_fleet(options).clusters
    selections = [options]
    if clusters and options.cluster is None and "raft_group" not in options.extra_vars:
        selections = [replace(options, cluster=cluster.name) for cluster in clusters]

    def audit_one(selected: RunOptions) -> Audit:
        with Session(selected) as session:
            return audit(session)

    with ThreadPoolExecutor(len(selections), "audit") as pool:
        return list(pool.map(audit_one, selections))


def parse_accepted_findings(
    entries: Any, rules: RuleSet, mark: Mark | None
) -> Iterator[AcceptedFinding]:
    """Parse the entries of `accepted_findings`, and raise `SourceError` if one is invalid."""
    for entry in _FINDINGS.entries(entries, {"rule": rules.names}, mark):
        yield AcceptedFinding(
            rule=str(entry["rule"]),
            reason=str(entry["reason"]),
            expires=entry["expires"],
            nodes=_names(entry.get("nodes")),
            items=_names(entry.get("items")),
        )


def _names(given: object) -> tuple[str, ...]:
    names = given if isinstance(given, list) else [given]
    return tuple(str(name) for name in names if name is not None)
