"""`drill full` adds the checks for developers only on a product whose log rules are complete."""

import pytest

from raftfleet.drills.declaration import Declaration
from raftfleet.drills.log_analysis import with_log_analysis
from raftfleet.drills.observation_period import can_shorten
from raftfleet.project.shipped_drills import full_run

DRILL = Declaration("any", (), standard=True)


def full(system, **given):
    steps = (step for step in full_run(given=given) if step.path.stem != "start")
    return [with_log_analysis(DRILL, system, {**given, **step.extra_vars}) for step in steps]


def test_every_drill_analyses_the_logs_and_only_the_last_waits_for_it():
    *others, last = full("robustmq")
    assert {(d.expects, d.forbids, d.watch) for d in others} == {
        (("returns-to-normal",), ("cache-agrees",), None)
    }
    assert all(map(can_shorten, others))
    assert not can_shorten(last)
    assert (last.expects, last.watch) == (("returns-to-normal", "no-busy-loop"), 30)
    assert "exit-during-start" in last.known_defects


@pytest.mark.parametrize(("system", "given"), [("etcd", {}), ("robustmq", {"log_analysis": False})])
def test_the_drills_are_otherwise_unchanged(system, given):
    assert all(drill == DRILL for drill in full(system, **given))


def test_the_users_list_of_known_defects_is_kept():
    assert not any(drill.known_defects for drill in full("robustmq", known_defects=""))


def test_a_drill_that_leaves_the_cluster_down_gets_no_writes():
    drill = Declaration("any", (), standard=True, leaves="down", allow_quorum_loss=True)
    assert not with_log_analysis(drill, "robustmq", {"log_analysis": True}).writes
