"""Converts an audit into Prometheus metrics. Each audit replaces those of the previous one."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from .definition import Sample
from .values import MetricValues

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import Audit

__all__ = ["audit_metrics"]


def audit_metrics(audit: Audit) -> MetricValues:
    """Return the findings of an audit and the expiry of its certificates as metrics."""
    return MetricValues.of(_samples(audit))


def _samples(audit: Audit) -> Iterator[Sample]:
    facts, cluster = audit.facts, audit.facts.cluster
    yield Sample("raftfleet_audit_timestamp_seconds", (cluster,), facts.collected)
    yield Sample("raftfleet_audit_errors", (cluster,), len(facts.errors))
    counts = Counter(passed=len(audit.passed), unchecked=len({u.rule for u in audit.unchecked}))
    for finding in audit.findings:
        result = "accepted" if finding.accepted else finding.severity
        counts[result] += 1
        labels = (cluster, finding.rule, result)
        yield Sample("raftfleet_audit_finding_nodes", labels, len(finding.nodes))
    for result in ("critical", "warning", "accepted", "passed", "unchecked"):
        yield Sample("raftfleet_audit_rules", (cluster, result), counts[result])
    for name, node in facts.nodes.items():
        certificates = node.values.get("certificates") or ()
        # A later sample replaces an earlier one, so the first expiry of each source remains.
        for certificate in sorted(certificates, key=lambda entry: -entry["expires"]):
            labels = (cluster, name, certificate["source"])
            yield Sample(
                "raftfleet_certificate_expiry_timestamp_seconds", labels, certificate["expires"]
            )
