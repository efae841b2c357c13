"""Every built-in rule that can be critical has a test that causes the damage which it predicts."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

from tests.reference.audit_pages import severity, shipped_rules

PROOFS = Path(__file__).parents[1] / "e2e"


def proven() -> set[tuple[str, str]]:
    """Return the (system, rule) pairs of all `proves` marks, also those of single parameters."""
    modules = [
        import_module(".".join(path.relative_to(PROOFS.parents[1]).with_suffix("").parts))
        for path in PROOFS.rglob("test_*.py")
        if "mark.proves" in path.read_text()
    ]
    tests = [
        test
        for module in modules
        for name, test in vars(module).items()
        if name.startswith("test_")
    ]
    marks = [mark for test in tests for mark in getattr(test, "pytestmark", ())]
    cases = [case for mark in marks if mark.name == "parametrize" for case in mark.args[1]]
    marks += [mark for case in cases for mark in getattr(case, "marks", ())]
    return {(m.args[0], rule) for m in marks if m.name == "proves" for rule in m.args[1:]}


def test_every_rule_that_can_be_critical_is_proven_and_every_proof_has_its_rule() -> None:
    rules = {(system, rule.name): rule for system, its in shipped_rules().items() for rule in its}
    critical = {key for key, rule in rules.items() if severity(rule) != "warning"}
    assert len(critical) > 10
    assert sorted(critical - proven()) == []
    assert [key for key in proven() if not {key, ("all", key[1])} & rules.keys()] == []
