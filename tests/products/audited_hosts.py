"""Runs audits on a cluster that a test has set up, and asserts their findings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.audit.helpers import findings_of, stored_audits

if TYPE_CHECKING:
    from raftfleet.journal.audit import Audit
    from tests.e2e.conftest import Fleet

MOST_WARNINGS = 3


def audit(fleet: Fleet) -> Audit:
    path = fleet.folder / "audit.json"
    path.unlink(missing_ok=True)
    output = fleet.run("audit", "-i", fleet.inventory, "-v", "--json", path)
    print(output.text)  # noqa: T201 - shown if the test fails
    (result,) = stored_audits(path).values()
    return result


def assert_critical(fleet: Fleet, rule: str) -> None:
    assert findings_of(audit(fleet))[rule].critical


def assert_passes(fleet: Fleet, rule: str) -> None:
    assert rule in audit(fleet).passed


def assert_fit_for_production(fleet: Fleet) -> Audit:
    """Assert that every rule was checked, and that there are only a few warnings."""
    result = audit(fleet)
    assert (result.unchecked, result.facts.errors) == ((), ())
    assert not result.fails
    assert len(result.findings) <= MOST_WARNINGS
    return result
