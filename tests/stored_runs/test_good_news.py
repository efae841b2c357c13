"""Damage that is planted in a real run takes its good news away, in every output.

`test_agreement.py` applies the same rules to every stored run as it was recorded.
"""

from functools import cache

import pytest
from msgspec.structs import replace

from raftfleet.domain.state.user_data import Usage
from raftfleet.features.endpoints.events import EndpointDescribed, EndpointWrite
from raftfleet.journal import events as ev
from raftfleet.journal.cleanup_events import DisagreementRemained
from raftfleet.journal.history_events import Moment, StateRecorded
from raftfleet.judge.history.model import Point
from raftfleet.testing.journal import with_changes
from tests.stored_runs.good_news import contradictions
from tests.stored_runs.results import load
from tests.stored_runs.test_agreement import FILES, Outputs, assert_agreement, words


@cache
def recorded(name: str = "redis-application-crash-pass"):
    return load(FILES[f"stored_runs/journals/{name}.jsonl.xz"])


def changed(journal, kind, change):
    return with_changes(journal, lambda event: change(event) if isinstance(event, kind) else event)


def limited(journal, **limits: float):
    stated = dict.fromkeys(limits, "the option")
    return changed(journal, ev.DrillStarted, lambda e: replace(e, budget=limits, stated=stated))


def fewer_keys(*, is_used: bool):
    def count(event):
        keys = 200 if event.moment is Moment.BEFORE else 199
        objects = tuple(replace(old, count=keys, durable=keys) for old in event.data.objects)
        usage = Usage(written=frozenset(old.key for old in objects if is_used), is_complete=True)
        return replace(event, data=replace(event.data, objects=objects), usage=usage)

    return limited(changed(recorded(), StateRecorded, count), data_loss=600)


def lost_writes():
    return recorded("redis-application-on-deposed-master-fail")


def late_writes():
    """Every failed write of an endpoint is a little late."""

    def delay(write):
        return write if write.outcome == "ok" else replace(write, intended=write.sent - 0.3)

    journal = changed(recorded(), EndpointWrite, delay)
    journal = changed(journal, EndpointDescribed, lambda event: replace(event, standard=False))
    return limited(journal, outage=2)


def alarm():
    def report(event):
        groups = {name: replace(s, alarms=("NOSPACE",)) for name, s in event.groups.items()}
        return replace(event, groups=groups)

    return changed(recorded("etcd-crash-pass"), ev.StatusSeen, report)


def diverged_replicas():
    def remain(event):
        return DisagreementRemained(t=event.t, wall=event.wall, text="n2 is behind", timeout=10)

    return changed(recorded("etcd-crash-pass"), ev.VerdictGiven, remain)


@pytest.mark.parametrize(
    ("damaged", "text", "broken_rule"),
    [
        pytest.param(lambda: fewer_keys(is_used=False), "now has 199", "not in use", id="unused"),
        pytest.param(lambda: fewer_keys(is_used=True), "now has 199", "", id="used"),
        (lost_writes, "min-replicas-to-write", "endpoint client has lost"),
        (late_writes, "EXCEEDED", "beside EXCEEDED"),
        (alarm, "NOT healthy", "an unhealthy cluster"),
        (diverged_replicas, "NOT healthy", "an unhealthy cluster"),
    ],
)
def test_no_good_news_stands_beside_damage(
    damaged, text, broken_rule, tmp_path, monkeypatch
) -> None:
    """``broken_rule`` is the rule that exit code 0 would break, or "" if the run has to pass."""
    shown = Outputs(journal := damaged(), tmp_path, monkeypatch)
    assert_agreement(shown)
    assert (shown.exit_code, contradictions(shown, journal)) == (3 if broken_rule else 0, [])
    assert words(text) in shown.screen
    shown.exit_code = 0
    assert broken_rule in " ".join(contradictions(shown, journal))


def test_the_rules_notice_a_wrong_none_and_a_midpoint(tmp_path, monkeypatch) -> None:
    shown = Outputs(recorded(), tmp_path, monkeypatch)
    shown.json["data_loss"]["kind"] = "none"
    monkeypatch.setattr(Point, "seconds", property(lambda point: point.sample.midpoint))
    problems = " ".join(contradictions(shown, fewer_keys(is_used=True)))
    assert 'fewer items beside "none"' in problems
    assert "the history understates" in problems
