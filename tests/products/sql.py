"""What the audit tests of Patroni and Galera share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.systems import system_named
from tests.audit.helpers import findings_of, stored_audits
from tests.systems.described.examples import node

if TYPE_CHECKING:
    from raftfleet.journal.audit import Audit, AuditFinding
    from raftfleet.journal.tuning import Proposal
    from tests.e2e.by_hand.hosts import Hosts
    from tests.e2e.conftest import Fleet

NO_RESTART = "[Service]\nRestartSec=1h\n"
"""A drop-in with which a killed node stays down, like a node whose host was lost."""


def audit_of(fleet: Fleet, system: str, *options: str) -> Audit:
    path = fleet.folder / "audit.json"
    output = fleet.run("audit", "-i", fleet.inventory, "--json", path, *options)
    print(output.text)  # noqa: T201 - shown if the test fails
    return stored_audits(path)[system]


def findings(hosts: Hosts, system: str, *options: str) -> dict[str, AuditFinding]:
    """Audit a running cluster. It fails if a rule could not be checked."""
    audit = audit_of(hosts.fleet, system, *options)
    assert audit.unchecked == ()
    return findings_of(audit)


def recommended(system: str, **variables: object) -> dict[str, Proposal]:
    """Return the changes that a drill can recommend for a node with these settings, by name."""
    settings = system_named(system).tunable_settings(node("n1", **variables), "3.0.2")
    return {setting.rule: setting.proposal for setting in settings if setting.proposal}


def check_unprivileged(hosts: Hosts, system: str, unchecked: str) -> None:
    """Check that a login without sudo gets no false alarm, and learns what a rule needs."""
    for host in hosts:
        hosts.on(
            host, "useradd -m -p '*' auditor; cp -rL ~/.ssh ~auditor; chown -R auditor ~auditor"
        )
    audit = audit_of(hosts.fleet, system, "-e", "ansible_user=auditor")
    assert findings_of(audit).keys() <= {"known-defects", "no-watchdog"}
    assert any(entry.needs for entry in audit.unchecked if entry.rule == unchecked)


def check_sound(fleet: Fleet, system: str) -> None:
    """Check that a cluster has no critical finding, few warnings and no unchecked rule."""
    audit = audit_of(fleet, system)
    assert [finding.rule for finding in audit.findings if finding.critical] == []
    assert len(audit.findings) <= 3
    assert audit.unchecked == ()
