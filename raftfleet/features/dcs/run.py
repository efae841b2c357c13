"""Observes a cluster's coordinator: its DCS (Patroni's distributed configuration store) or Sentinels.

While the DCS has no leader, the cluster that uses it cannot fail over. If a failover does not take
place, the coordinator's logs can show why.
"""

import logging
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from raftfleet.cluster.node_logs.log_settings import log_rules
from raftfleet.domain.cluster.cluster_state import ClusterState, ProcessState
from raftfleet.domain.log_rules import LogVerdict
from raftfleet.domain.values import majority
from raftfleet.errors import RaftfleetError
from raftfleet.journal import events as ev
from raftfleet.session.feature_run import FeatureRun
from raftfleet.util.background import Background
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration

__all__ = ["CoordinatorWatch", "DcsRun", "dcs_leader"]

_log = logging.getLogger(__name__)
_EVERY: Final = 0.1


class DcsRun(FeatureRun):
    """Observes the DCS during every drill, if the cluster depends on one."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the observer of the DCS."""
        del drill
        if not control.system.votes(self.run.fleet.nodes[0]).elsewhere:
            return None
        return CoordinatorWatch(control, self.run.related.store)


class CoordinatorWatch(Participant):
    """Records the coordinator's leader changes, and its logs if the tested cluster had no leader.

    ``find_store`` returns the coordinator's `Control`. Nothing is recorded if the inventory does not
    list its hosts.
    """

    def __init__(self, control: Control, find_store: Callable[[], Control]) -> None:
        self._control, self._find_store = control, find_store
        self._overdue: Control | None = None  # the coordinator, once an election is overdue

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Poll the coordinator for the duration of the drill."""
        del undo
        try:
            store = self._find_store()
            store.look_at_reachable()
        except RaftfleetError as error:
            _log.debug("cannot observe the coordinator: %s", error.message)
            yield ""
            return
        with store.cluster.observing(), Background("DCS watcher") as watcher:
            watcher.start(store.cluster.remember_logs).start(self._follow, store, watcher)
            yield ""

    def _follow(self, store: Control, watcher: Background) -> None:
        control = self._control
        leader, since, led = None, control.now, control.now
        while watcher.sleep(_EVERY):
            now, state = control.now, control.recorder.cluster_state
            current = dcs_leader(store.recorder.cluster_state, store.cluster.names, now)
            if current is not None:
                if current != leader:
                    control.recorder.record(ev.StoreLed(since=since, leader=current))
                leader, since = current, now
            leaders = (state.leader(group, now) for group in state.groups)
            if all(each and each.node not in state.isolated for each in leaders):
                led = now
            elif now - led > control.reaction:
                self._overdue = store

    def conclude(self, *, verify: bool) -> None:
        """Record the warnings and errors of each member, if an election was overdue."""
        del verify
        if (store := self._overdue) is None:
            return
        earlier = len(store.recorder.journal().events)
        with suppress(RaftfleetError):
            store.cluster.collect_logs()
        events = store.recorder.journal().events[earlier:]
        rules = log_rules(store.system, store.nodes)
        routine = {rule.name for rule in rules if rule.judge is LogVerdict.BENIGN}
        for name in store.cluster.names:
            read = [e for e in events if isinstance(e, ev.LogCollected) and e.node == name]
            unread = [e for e in events if isinstance(e, ev.LogMissing) and e.node == name]
            tallies = (e for e in events if isinstance(e, ev.LogTally) and e.node == name)
            notable = (t for t in tallies if t.level in {"WARN", "ERROR"} and t.rule not in routine)
            self._control.recorder.record(
                ev.CoordinatorLogRead(
                    member=name,
                    path=read[0].path if read else "",
                    lines=tuple(notable),
                    problem=unread[0].reason if unread and not read else "",
                )
            )


def dcs_leader(cluster_state: ClusterState, members: tuple[str, ...], now: float) -> str | None:
    """Return the leader of the DCS (Patroni's configuration store), as reported by a majority.

    Returns "" if there is no leader, and None if too few members responded to decide.
    """
    down = cluster_state.nodes_in_state(ProcessState.DOWN, now=now)
    members = tuple(name for name in members if name not in cluster_state.learners)
    down = tuple(name for name in down if name in members)
    for group in cluster_state.groups:
        statuses = cluster_state.views(group, now)
        views = {name: status for name, status in statuses.items() if name in members}
        named = Counter(
            status.leader
            for status in views.values()
            if status.leader and status.leader not in down
        )
        leader, count = max(named.items(), key=lambda item: item[1], default=("", 0))
        unresponsive = len(members) - len({*views, *down})
        if count >= majority(len(members)):
            return leader
        if count + unresponsive < majority(len(members)):
            return ""
    return None
