"""The poller of the write counters repeats a denied login only if that login has worked."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from raftfleet.errors import AuthenticationError
from raftfleet.features.clients.write_counter import WriteCounter

DENIAL = AuthenticationError("rabbit@n1 rejected the connection")


@pytest.mark.parametrize(
    ("responses", "pauses", "unread"),
    [([DENIAL, {}, {}], [], ["n1"]), ([{}, DENIAL, {}], [0.25, 2, 0.25], [])],
)
def test_a_denial_ends_the_polling_only_before_the_first_reading(responses, pauses, unread) -> None:
    cluster, slept = Mock(**{"system.shared_counters": ()}), []
    cluster.clock.monotonic.return_value = 1.0
    cluster.system.counted_writes.side_effect = responses
    counter = WriteCounter(cluster, Mock())

    def sleep(seconds: float) -> None:
        slept.append(seconds)
        background.stopping = len(slept) == len(responses)

    counter._background = background = SimpleNamespace(stopping=False, sleep=sleep)
    counter._poll("n1")
    assert (slept, [*counter.unread]) == (pauses, unread)
