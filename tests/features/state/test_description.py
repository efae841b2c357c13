"""A user's description defines the facts of the state."""

import re
from pathlib import Path

import pytest

from raftfleet.audit import load_rules
from raftfleet.audit.expressions import value_of
from raftfleet.audit.user_data import merged
from raftfleet.errors import SourceError
from raftfleet.playbook.templating import Scope
from raftfleet.systems import system_named
from tests.audit.replicas import audit_of

DOCS = Path(__file__).parents[3] / "docs"
EXAMPLE, REPLICA_EXAMPLE = re.findall(
    r"(?ms)^state:.*?(?=^```)", (DOCS / "reference/state-comparison.md").read_text()
)


def facts_with(folder, state):
    (folder / "systems").mkdir()
    (folder / "systems/kv.yml").write_text(
        (DOCS / "examples/kv/systems/kv.yml").read_text() + state
    )
    return load_rules(system_named("kv", [folder]), [folder]).facts


def test_the_example_of_the_manual_gives_a_state(tmp_path) -> None:
    facts, scope = facts_with(tmp_path, EXAMPLE), Scope([{"json": {"orders": 7, "error": "full"}}])
    state = merged({"n1": [value_of(scope, facts[name].value) for name in ("health", "objects")]})
    assert state.health == {"n1": "full"}
    assert [(entry.label, entry.durable) for entry in state.objects] == [("the bucket orders", 7)]


@pytest.mark.parametrize("word", ["objects", "http", "json"])
def test_a_mistake_is_reported_with_its_place(tmp_path, word) -> None:
    with pytest.raises(SourceError, match=r"kv\.yml:\d+"):
        facts_with(tmp_path, EXAMPLE.replace(word, f"{word}x"))


def test_the_example_of_the_manual_compares_replicas(tmp_path) -> None:
    fact = facts_with(tmp_path, REPLICA_EXAMPLE)["replica_data"]
    scopes = [Scope([{"json": {"applied": 3, "orders": 7, "crc": crc}}]) for crc in (5, 5, 6)]
    (finding,) = audit_of("vault", *(value_of(scope, fact.value) for scope in scopes)).findings
    assert finding.nodes == ("n3",)
