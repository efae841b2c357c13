"""Audits the clusters of an inventory, with the rules and objectives that the user has set."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import Final

import msgspec

from raftfleet.audit import Rule, RuleSet, Target, collect, evaluate, load_rules
from raftfleet.audit.acceptance import unmatched_items
from raftfleet.audit.client_probes import ClientHosts
from raftfleet.audit.declared import declared_facts, finds_single_points
from raftfleet.cluster.inspection.tunable_settings import tunable_settings
from raftfleet.cluster.membership.unlisted import unlisted_members
from raftfleet.domain.export_options import ExportOptions
from raftfleet.domain.recommendations import from_configuration
from raftfleet.drills.declaration import Declaration, with_limits
from raftfleet.project.audit_settings import accepted_findings, application_hosts
from raftfleet.project.fleet import offline_fleet
from raftfleet.project.proxy_hosts import proxy_hosts
from raftfleet.project.secret_variables import system_folders
from raftfleet.project.unused_settings import warn_about_unused_settings
from raftfleet.session.session import Session
from raftfleet.systems import system_named
from raftfleet.systems.unread_config import ASSUME_DEFAULTS
from raftfleet.util.messages import warn_once
from raftfleet.util.threads import parallel_map
lazy from raftfleet.domain.audit import AcceptedFinding, Audit
lazy from raftfleet.project.options import RunOptions

__all__ = [
    "audit",
    "audit_again",
    "audit_clusters",
    "audit_inventory",
    "for_audit",
    "read_rules",
    "selected_clusters",
]

_CONNECT_TIMEOUT: Final = 10


def audit(
    session: Session,
    only: Callable[[Rule], object] | None = None,
    missing: Sequence[str] = (),
    *,
    observes: bool = False,
) -> Audit:
    """Audit the session's cluster without changing it. ``only`` selects some of the rules.

    ``missing`` has the reasons why the inventory may not list all nodes. ``observes`` adds the
    features' observations, such as the connected clients. Raises `SourceError` for an invalid rule
    or acceptance, before any fact is read.
    """
    # The observation has a minimum duration, so it begins before the rules are loaded.
    with session.features.watching(session.control()) if observes else nullcontext():
        rules, accepted = read_rules(session)
        rules = rules.only(only) if only else rules
        result = evaluate(collect(_target(session, accepted, missing), rules), rules)
        if observes:
            result = msgspec.structs.replace(result, observed=session.features.observations())
    for text in unmatched_items(result, rules):
        warn_once(text)
    return result


def _target(
    session: Session, accepted: tuple[AcceptedFinding, ...], missing: Sequence[str]
) -> Target:
    cluster = session.control().cluster
    variables = session.fleet.variables(next(iter(session.fleet.hosts.values())))
    via = application_hosts(session.fleet)
    return Target(
        name=session.related.selected_name,
        cluster=cluster,
        topology=session.related.topology(),
        objectives=with_limits(Declaration("", ()), variables, *session.limits).budget,
        accepted=accepted,
        clients=ClientHosts({host.name: session.connections.for_tunnels(host) for host in via}),
        proxy_hosts=partial(proxy_hosts, session.fleet, cluster, session.connections.unconnected),
        missing=tuple(missing),
        unlisted=partial(unlisted_members, cluster, command=session.fleet.command_to_add_hosts),
    )


def audit_inventory(session: Session) -> Audit:
    """Audit only the placement and the settings that the inventory declares. No host is contacted."""
    rules, accepted = read_rules(session)
    system, nodes = session.fleet.system, session.fleet.nodes
    advice = from_configuration(tunable_settings(system, nodes, {}))
    facts = declared_facts(
        session.related.selected_name,
        session.related.topology(),
        system.votes(nodes[0]).to_go_on(len(nodes)),
        now=round(session.clock.wall()),
        recommendations=msgspec.to_builtins(advice),
    )
    facts = msgspec.structs.replace(
        facts, system=system.name, product=system.name, accepted=accepted
    )
    return evaluate(facts, rules.only(finds_single_points))


def read_rules(session: Session) -> tuple[RuleSet, tuple[AcceptedFinding, ...]]:
    """Return the rules and the accepted findings of the session's cluster. No host is contacted."""
    rules = load_rules(session.fleet.system, session.fleet.system_folders)
    warn_about_unused_settings(session.fleet)
    return rules, accepted_findings(session.fleet, rules)


def for_audit(options: RunOptions) -> RunOptions:
    """Return options for a session that stores nothing, and tolerates unreadable configuration."""
    return replace(
        options,
        extra_vars={**options.extra_vars, ASSUME_DEFAULTS: True},
        # Read-only commands otherwise give up on a host one second after the first has connected.
        connection={"ansible_timeout": _CONNECT_TIMEOUT, **options.connection},
        keep=False,
        read_only=True,
        retry=False,
        junit=None,
        exports=ExportOptions(),
    )


def selected_clusters(options: RunOptions) -> list[str | None]:
    """Return the names of the clusters to audit. None stands for the inventory's default cluster."""
    clusters = offline_fleet(options).clusters
    if options.cluster or "raft_group" in options.extra_vars or not clusters:
        return [options.cluster]
    return [cluster.name for cluster in clusters]


def audit_clusters(
    options: RunOptions,
    missing: Mapping[str, Sequence[str]] | None = None,
    *,
    finish: Callable[[Session, Audit], Audit] | None = None,
) -> list[Audit]:
    """Audit all clusters of an inventory in parallel, or the one that ``options`` selects.

    If ``missing`` is given, its keys name the clusters to audit, and `audit` explains its values.
    ``finish`` adds to each audit while its session is open. Such an audit is for a person, so it
    also has the features' observations.
    """
    options = for_audit(options)
    names: Sequence[str | None] = [*missing] if missing else selected_clusters(options)

    def audit_one(name: str | None) -> Audit:
        with Session(replace(options, cluster=name)) as session:
            reasons = (missing or {}).get(name or "", ())
            result = audit(session, missing=reasons, observes=finish is not None)
            return finish(session, result) if finish else result

    return [audit_one(names[0])] if len(names) == 1 else parallel_map(audit_one, names)


def audit_again(stored: Audit, options: RunOptions) -> Audit:
    """Apply the current rules to the facts of an earlier audit, without contacting any host."""
    folders = system_folders(options)
    result = evaluate(stored.facts, load_rules(system_named(stored.facts.system, folders), folders))
    before, now = ({(f.rule, f.nodes, f.refuses) for f in a.refusing} for a in (stored, result))
    drills = stored.refused_drills if before == now else None
    return msgspec.structs.replace(result, refused_drills=drills, observed=stored.observed)
