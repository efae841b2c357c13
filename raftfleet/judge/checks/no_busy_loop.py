"""`no-busy-loop`: no node may use a whole CPU core while the cluster is idle.

On a busy host, a spinning thread gets less than a core. If the drill expects this check, a thread
that does not sleep for 20 seconds is therefore a violation too.
"""

from collections.abc import Iterable, Iterator

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.values import Interval
from raftfleet.journal import events as ev
lazy from raftfleet.judge.analysis.absences import Absence
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity
from .traits import Excuse, Stage, Trait, Traits

__all__ = ["NO_BUSY_LOOP", "cpu_at_rest"]

_NAME = "no-busy-loop"
_SETTLES = 5.0
"""The cluster counts as idle once all nodes have been up and reachable for this many seconds."""
_ENOUGH = 3.0
"""The minimum number of idle seconds for which each node's CPU usage must be sampled."""
_SPINNING = 0.9
"""The fraction of one core above which a process counts as spinning."""
_HOLE = 0.1
_FOR = 5.0
"""A node violates the check if it uses a whole CPU core for this many seconds while idle."""
_SLEEPLESS, _SLEEPLESS_FOR = 0.97, 20.0
"""A thread is spinning if it is runnable for this fraction of this many seconds."""


def cpu_at_rest(window: DrillFacts) -> dict[str, float]:
    """Return the fraction of one core that each node used while the cluster was idle, if known."""
    return {
        node: sum(sample.cpu for sample in samples) / seconds
        for node, samples in window.derived(_idle_samples).items()
        if (seconds := sum(sample.t - sample.since for sample in samples)) >= _ENOUGH
    }


def _idle_samples(window: DrillFacts) -> dict[str, list[ev.NodeBusy]]:
    rest: dict[str, list[ev.NodeBusy]] = {}
    absences = [
        absence
        for absence in window.absences
        if absence.hi + _SETTLES > window.start - _SETTLES and absence.lo <= window.end
    ]
    for sample in window.of(ev.NodeBusy):
        if _at_rest(absences, sample.since) and _at_rest(absences, sample.t):
            rest.setdefault(sample.node, []).append(sample)
    return rest


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for name, node in sorted(window.after.nodes.items()):
        samples = window.derived(_idle_samples).get(name, [])
        seconds = sum(sample.t - sample.since for sample in samples)
        if seconds < _ENOUGH:
            if node.process is not ProcessState.DOWN:
                text = f"a busy loop in {name} cannot be ruled out: its CPU usage was sampled for only {seconds:.1f} s without a fault ({_ENOUGH:g} s required)"
                hint = "keep all nodes up for at least 10 s before the drill ends, for example with `watch: 10` under `drill:`"
                yield Finding(_NAME, Severity.GAP, text, name, hint=hint)
            continue
        longest = _longest(samples)
        if longest.width >= _FOR:
            text = f"{name} used a whole CPU core for {longest.width:.0f} s while all nodes were up"
            yield Finding(_NAME, Severity.VIOLATION, text, name, t=longest.lo)
        elif _NAME in window.drill.expects and (since := _sleepless_since(samples)) is not None:
            text = f"{name} is in a busy loop: a thread did not sleep for {_SLEEPLESS_FOR:.0f} s while all nodes were up"
            yield Finding(_NAME, Severity.VIOLATION, text, name, t=since)


def _sleepless_since(samples: list[ev.NodeBusy]) -> float | None:
    """Return the start of the last `_SLEEPLESS_FOR` seconds, if a thread was runnable throughout."""
    runnable = 0.0
    for sample in reversed(samples):
        runnable += sample.runnable
        if (seconds := samples[-1].t - sample.since) >= _SLEEPLESS_FOR:
            return sample.since if runnable >= _SLEEPLESS * seconds else None
    return None


def _longest(samples: list[ev.NodeBusy]) -> Interval:
    """Return the longest period in which a process continuously used almost a whole CPU core."""
    longest, since, until = Interval(0.0, 0.0), None, 0.0
    for sample in samples:
        if sample.since > until + _HOLE:  # the samples are not contiguous
            since = None
        until = sample.t
        if sample.cpu <= _SPINNING * (sample.t - sample.since):
            since = None
            continue
        since = sample.since if since is None else since
        if sample.t - since > longest.width:
            longest = Interval(since, sample.t)
    return longest


def _at_rest(absences: Iterable[Absence], t: float) -> bool:
    """Return whether all nodes were up at this time and shortly before."""
    return all(absence.lo > t or absence.hi + _SETTLES <= t for absence in absences)


NO_BUSY_LOOP = Check(
    _NAME,
    _judge,
    hint="capture a CPU profile of that process before it is restarted",
    examines=Examines(
        "CPU sample",
        lambda window: sum(
            window.after.process_state(sample.node) is not ProcessState.DOWN
            for sample in window.of(ev.NodeBusy)
        ),
    ),
    traits=Traits(
        Stage.PROCESS,
        Excuse.HOLE | Excuse.NODE_FAULT,
        own_node=Excuse.SLOWDOWN,
        flags=Trait.ONE_PROCESS | Trait.DATED_AT_ONSET | Trait.IRREVERSIBLE,
        rank=8,
    ),
)
