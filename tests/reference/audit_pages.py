"""Builds the reference pages of the audit: its rules, and the format of its files."""

import re
from collections.abc import Iterable, Iterator, Mapping

from raftfleet.audit import Rule, keys, load_rules
from raftfleet.audit.rules import GENERAL_RULES
from raftfleet.inventory import load_yaml
from raftfleet.products import product_file, products_with
from raftfleet.systems import system_named

from .markdown import inline, names, sentence, table

GENERAL = "all"
AUDIT_FILES = {GENERAL: GENERAL_RULES} | {
    name: product_file(name, "audit.yml") for name in products_with("audit.yml")
}


def shipped_rules() -> dict[str, list[Rule]]:
    """Return the rules that each built-in audit file defines, with the general file first."""
    by_file = {}
    for system, path in AUDIT_FILES.items():
        loaded = load_rules(system_named("etcd" if system == GENERAL else system, ())).rules
        defined = load_yaml(path=path).get("rules", {})
        by_file[system] = [loaded[name] for name in defined if "about" in defined[name]]
    return by_file


def severity(rule: Rule) -> str:
    condition = re.sub(r"[{}\s]", "", rule.critical).lower()
    return {"": "warning", "false": "warning", "true": "critical"}.get(condition, "can be critical")


def _rules(rules: Iterable[Rule]) -> str:
    def description(rule: Rule) -> str:
        verb = "Can refuse" if any(rule.refuses.values()) else "Refuses"
        refuses = f" {verb} drills with: {names(rule.refuses)}." if rule.refuses else ""
        after = " Also checked after a drill." if rule.after_drill else ""
        return sentence(rule.about) + refuses + after

    in_order = sorted(rules, key=lambda rule: [*keys.KINDS].index(rule.kind))
    return table(
        ("rule", "kind", "severity", "weakness"),
        ((f"`{rule.name}`", rule.kind, severity(rule), description(rule)) for rule in in_order),
    )


def audit_rules() -> Iterator[str]:
    yield "# Audit rules"
    yield "[Audit a cluster](../guides/audit.md) explains severities, refusals and how to accept a finding. Each finding includes its evidence and its fix. A [recommendation](../guides/recommendations.md) that follows from the settings alone is also a warning, under its own name."
    for system, rules in shipped_rules().items():
        if rules:
            yield f"## {'Every product' if system == GENERAL else system}"
            yield _rules(rules)


def _meanings(heading: str, meanings: Mapping[str, str]) -> str:
    return table((heading, "description"), ((f"`{key}`", text) for key, text in meanings.items()))


def audit_keys() -> Iterator[str]:
    yield "# Audit keys and facts"
    yield "An audit file defines facts, and rules over them. [Add your own rules](../extending/write-an-audit-rule.md) has an example. Expressions and templates are those of [descriptions](../extending/write-a-description.md)."
    yield _meanings("key", keys.TOP)
    yield "## A fact"
    yield inline(
        f"A fact has at most one source: {names(keys.SOURCES)}. It can use the variables of the product's description, and other facts."
    )
    yield _meanings("key", keys.FACT)
    yield "The text of `command`, or of a query for a client program, can be a mapping that names a file:"
    yield _meanings("key", keys.SCRIPT)
    yield "## An object"
    yield "Each entry of the fact `objects` describes one of the user's objects in the [cluster state](../concepts/cluster-state.md):"
    yield _meanings("key", keys.OBJECT)
    yield "## An account"
    yield "Each entry of the facts `state_accounts` and `node_accounts` has these keys:"
    yield _meanings("key", keys.ACCOUNT)
    yield "Each entry of the fact `start_passwords` has these keys:"
    yield _meanings("key", keys.START_PASSWORD)
    yield "## A sequence"
    yield "Each entry under `sequences` in the fact `state_schema` has these keys:"
    yield _meanings("key", keys.SEQUENCE)
    yield "## The replicated log"
    yield "The fact `state_log` allows a drill to [attribute a deletion to a client](../concepts/cluster-state.md#deletions-by-clients):"
    yield _meanings("key", keys.LOG)
    yield "## Eviction"
    yield "The fact `state_eviction` allows a drill to recognise the eviction of its test keys:"
    yield _meanings("key", keys.EVICTION)
    yield "## A replica"
    yield "Each entry of the fact `replica_data` describes the node's copy of some data, for the [comparison of replicas](../concepts/cluster-state.md#the-comparison-of-replicas):"
    yield _meanings("key", keys.REPLICA)
    yield "## A rule"
    yield inline(
        "A rule is evaluated for each node, or once if it uses only facts about the cluster. `nodes` lists the facts of all nodes. If a rule needs a fact that is unknown, it is reported as unchecked."
    )
    yield _meanings("key", keys.RULE)
    yield _meanings("kind", keys.KINDS)
    yield "## A known defect"
    yield "`audit/defects/SYSTEM.yml` has one entry under `defects` for each known defect, named by its reference. Files next to the inventory add to the built-in lists."
    yield _meanings("key", keys.DEFECT)
    yield "## Facts about the cluster"
    yield _meanings("fact", keys.CLUSTER_FACTS | keys.DERIVED_FACTS)
    yield "## Facts about a node"
    yield _meanings("fact", keys.NODE_FACTS)
    yield "## The node's process and files"
    yield "These can hold secrets. Facts can use them, but rules cannot, so they are never stored."
    yield _meanings("fact", keys.PROCESS_FACTS)
    yield "## Facts that a product defines"
    yield "Defining one of these facts for a product switches on the general rule that uses it. Most of those rules are unchecked until then. Define a fact as none or as an empty list if the product does not have its subject."
    general = load_yaml(path=GENERAL_RULES)["facts"]
    described = {n: f["about"] for n, f in general.items() if isinstance(f, dict) and "about" in f}
    yield _meanings("fact", described)
