"""The key `clients.writes` of a description."""

import pytest

from raftfleet.errors import SourceError
from raftfleet.systems.protocol import AccessError
from tests.systems.described.examples import STORE, described, node, saying
lazy from raftfleet.systems.described import Described


def counting(keys: str = "") -> Described:
    return described(f"{STORE}clients:\n  writes: {{ask: {{cli: STATS}}, counts: json.n, {keys}}}")


def counted(response: str) -> object:
    return counting().counted_writes(saying(node("n1"), response), timeout=1)


def test_the_keys_state_how_to_interpret_the_counters() -> None:
    assert not described().counts_writes
    assert (counting().counts_writes, counting().shared_counters) == (True, ())
    assert counting("own: [set, '']").shared_counters == ("set", "")


def test_the_shared_counters_are_a_list_of_names() -> None:
    with pytest.raises(SourceError, match=r"clients\.writes\.own"):
        counting("own: {set: 1}")


def test_a_node_returns_its_counters_or_none() -> None:
    assert counted('{"n": {"orders": 3, "carts": "4"}}') == {"orders": 3, "carts": 4}
    assert counted('{"n": {}}') == {}


@pytest.mark.parametrize(
    ("response", "reason"),
    [
        ('{"error": "busy"}', "has no counters.*busy"),
        ('{"n": 3}', "has no counters"),
        ('{"n": {"orders": "many"}}', "no whole number"),
    ],
)
def test_a_response_without_counters_is_not_an_idle_node(response: str, reason: str) -> None:
    with pytest.raises(AccessError, match=reason):
        counted(response)
