"""A drill's metrics do not include events of other drills in the same run."""

from __future__ import annotations

from raftfleet.checks import judge
from raftfleet.journal import events as ev
from raftfleet.journal.log_rules import LineBurst
from raftfleet.metrics.drill_samples import drill_samples
from raftfleet.testing.journal import Story


def test_lines_of_logs_count_for_the_drill_after_which_they_were_collected() -> None:
    cluster = Story().running()
    for count in (2, 5):
        cluster.drill("starts").let(1).record(ev.DrillEnded(drill="told"))
        burst = LineBurst(cluster.now, cluster.now, count)
        cluster.record(
            ev.LogTally(node="n1", rule="", level="WARN", target="", template="", spells=(burst,))
        )
    journal = cluster.end().journal()
    counted = [
        sample.value
        for drill, span in zip(judge(journal).drills, journal.spans, strict=True)
        for sample in drill_samples(drill, journal, span, ("told", "told"))
        if sample.metric == "raftfleet_log_lines" and "warn" in sample.labels
    ]
    assert counted == [2, 5]
