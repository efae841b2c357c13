"""Changes are found, dated and explained, and a regression stays open until it ends."""

import random
lazy from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.judge.history import Acceptance, Sample, Status, read_history
from raftfleet.judge.history.detection import Detector, Reading
from raftfleet.judge.history.writer import accept
from raftfleet.testing.history import make_history, nightly, noisy

from .series import MEASURED, drawn, first_alarm


@pytest.mark.parametrize("measure", MEASURED)
def test_measured_noise_raises_no_alarm_but_a_drift_does(measure: str) -> None:
    drift = [1.02**night for night in range(60)]
    assert not any(first_alarm(drawn(measure, [1] * 90, seed)) for seed in range(15))
    assert all(first_alarm(drawn(measure, drift, seed)) for seed in range(5))


def test_a_timing_with_two_modes_rarely_raises_an_alarm() -> None:
    def series(seed: int) -> list[Sample]:
        modes = random.Random(seed).choices([1, 4], [85, 15], k=90)
        values = [mode * value for mode, value in zip(modes, noisy(1, 90, seed + 99), strict=True)]
        return [Sample("rejoin", "", value, value) for value in values]

    assert sum(bool(first_alarm(series(seed))) for seed in range(60)) <= 2


def test_a_doubling_needs_six_runs_and_a_hundredfold_exit_two() -> None:
    for seed in range(10):
        assert (first_alarm(drawn("failover", [1] * 30 + [2] * 6, seed)) or 0) > 31
        assert first_alarm(drawn("exit", [1] * 3 + [100] * 5, seed)) == 5


def test_split_votes_in_every_run_are_a_regression() -> None:
    samples = [Sample("failover", "", n * s, n * s, "", n) for n in (1, 2) for s in noisy(1.2, 20)]
    assert first_alarm(samples)


def test_a_difference_within_the_measurement_error_is_no_change() -> None:
    assert not first_alarm([Sample("outage", "", 0, hi) for hi in [0.2] * 20 + [0.75] * 20])


def test_one_outlier_is_no_change_and_hides_none(path: Path) -> None:
    entries = nightly(exit=[*noisy(0.011, 10), 9.0, *noisy(0.011, 19), *noisy(0.022, 6)])
    (change,) = make_history(path, entries).changes
    assert change.first_after == entries[30].run.id
    assert change.cause == "nothing that raftfleet records changed"


def test_a_changed_setting_dates_the_change_despite_a_slow_run_before_it(path: Path) -> None:
    times = [*noisy(1.2, 19), 2.6, *noisy(3.1, 10)]
    entries = nightly(failover=times, settings={0: {"ttl": "30"}, 20: {"ttl": "60"}})
    (change,) = make_history(path, entries).changes
    assert (change.last_before, change.first_after) == (entries[19].run.id, entries[20].run.id)
    assert (change.runs_before, change.runs_after, change.date) == (20, 10, "2026-10-21")
    assert change.cause == "ttl changed from 30 to 60 on n1, n2 and n3"


@pytest.mark.parametrize(
    ("levels", "statuses"),
    [
        ([(3, 400)], ["open"]),
        ([(3, 40), (1, 5)], ["recovered", "improved"]),
        ([(100, 2), (1, 2)], ["recovered", "improved"]),
        ([(6, 20), (2, 20)], ["open", "improved"]),
        ([(3, 20), (9, 20), (3, 20)], ["open", "recovered", "improved"]),
        ([(3, 20), (1, 20), (3, 6)], ["recovered", "improved", "open"]),
        ([(0.3, 20)], ["improved"]),
    ],
)
def test_a_regression_stays_open_until_the_timing_recovers(
    path: Path, levels: list[tuple[float, int]], statuses: list[str]
) -> None:
    times = [value for level in [(1, 20), *levels] for value in noisy(*level)]
    assert [c.status for c in make_history(path, nightly(failover=times)).changes] == statuses
    assert [change.status for change in read_history(path, last=1).changes] == statuses


def test_an_acceptance_does_not_cover_a_further_slowdown(path: Path) -> None:
    entries = nightly(failover=noisy(1, 20) + noisy(3, 20) + noisy(9, 10))
    accept(path, make_history(path, entries[:30]).regressions, Acceptance("intended", "kim", 1.0))
    assert [c.status for c in make_history(path, entries).changes] == [Status.ACCEPTED, Status.OPEN]


@pytest.mark.parametrize(("before", "after"), [(0.011, 0.015), (0.0, 0.003), (1.0, 1.25)])
def test_an_irrelevant_remainder_keeps_no_regression_open(
    path: Path, before: float, after: float
) -> None:
    history = make_history(path, nightly(exit=[before] * 20 + [9.0] * 5 + [after] * 5))
    assert [change.status for change in history.changes] == ["recovered", "improved"]


def test_a_change_reports_upper_bounds_and_narrower_ranges_are_none() -> None:
    def shifts(*bounds: tuple[float, float]) -> list:
        detector = Detector()
        for number, (lo, hi) in enumerate(pair for pair in bounds for _ in range(12)):
            detector.add(Reading(str(number), number, 0, Sample("outage", "", lo, hi)))
        return detector.shifts

    assert shifts((24, 108), (107, 108)) == []
    (shift,) = shifts((0, 0.75), (20, 30))
    assert shift.medians == (0.75, 30)
    assert replace(shift, upper=None).medians == (0.75, 25)  # as 1.6 has stored it
