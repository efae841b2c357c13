"""Writers write often enough for the limit of an outage, or the limit is refused."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest

from raftfleet.drills.declaration import Declaration
from raftfleet.drills.short_outages import see_short_outages
from raftfleet.errors import UsageError
from raftfleet.workload.traffic import Rates

SYSTEM = cast("Any", SimpleNamespace(writes=SimpleNamespace(kinds=("register", "create"))))


def limited(seconds: float, **rates: float) -> Declaration:
    said = {"outage": f"--max-outage {seconds:g}s"}
    return Declaration("own", (), budget={"outage": seconds}, stated=said, rates=Rates(**rates))


@pytest.mark.parametrize(("seconds", "total"), [(40, 10), (0.75, 10), (0.5, 14), (0.25, 26)])
def test_a_short_limit_takes_more_writes(seconds: float, total: float) -> None:
    rates = see_short_outages(limited(seconds), SYSTEM, 3, {}).rates
    assert (rates.total, rates.creates) == (total, 2)


def test_without_a_limit_nothing_changes() -> None:
    drill = Declaration("own", ())
    assert see_short_outages(drill, SYSTEM, 3, {}) is drill


def test_a_rate_of_the_users_own_is_kept_and_has_to_be_enough() -> None:
    with pytest.raises(
        UsageError, match=r"--max-outage 0\.5s: 10 writes a second do not"
    ) as caught:
        see_short_outages(limited(0.5), SYSTEM, 3, {"write_rate": 10})
    assert str(caught.value.hint).startswith("write_rate=14 does")
    enough = limited(0.5, total=14.0)
    assert see_short_outages(enough, SYSTEM, 3, {"write_rate": 14}) is enough


def test_what_no_rate_can_show_is_refused() -> None:
    with pytest.raises(UsageError, match=r"less than 0\.25 s cannot be told from a late answer"):
        see_short_outages(limited(0.1), SYSTEM, 3, {})
