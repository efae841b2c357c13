"""The dashboard's row for audits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.grafana.panels import lines, numbers, rows
from tests.grafana.queries import CLUSTER, last, peak

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel


def audit() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Audit"."""
    findings = last("raftfleet_audit_finding_nodes", "cluster, rule, result", CLUSTER)
    yield rows(
        "Findings of the latest audit",
        "Each finding with the number of nodes that it affects. `raftfleet audit` shows its evidence and its fix.",
        {"nodes": (findings, "none")},
        {"result": {"critical": "red", "warning": "yellow", "accepted": "text"}},
        size=(10, 8),
    )
    not_passed = f'{CLUSTER},result!="passed"'
    yield lines(
        "Audit rules that did not pass",
        "The number of findings, and of rules that could not be checked. An unchecked rule usually needs a privilege.",
        {"{{result}}": peak("raftfleet_audit_rules", "cluster, result", not_passed)},
        unit="none",
        size=(8, 8),
    )
    expiry = f"raftfleet_certificate_expiry_timestamp_seconds{{{CLUSTER}}}"
    yield numbers(
        "Time until a certificate expires",
        "The first expiry among the certificates that a cluster's nodes serve or have on disk.",
        {"{{cluster}}": f"min by (cluster) ({expiry}) - time()"},
        size=(6, 8),
        instant=True,
    )
