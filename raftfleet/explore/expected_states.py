"""Predicts the cluster states that a fault sequence will reach, and their probabilities.

The exploration uses the prediction to prefer sequences that reach new states. A state combines an
event on a node with the history of that node and of its leader. History matters because a leader
that was down earlier received some entries by catching up, and a returning follower may be missing
exactly those entries.

It is not known in advance which node wins an election or how soon, so the sequence is simulated
once for each possibility.
"""

from __future__ import annotations

from collections import Counter
from string import ascii_uppercase
from typing import TYPE_CHECKING

from .sequences import DOWN, HARMLESS, KINDS, LEADER, Step

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["expected_states"]

_ELECTION = 5
"""Most clusters elect a new leader within this many seconds."""


def expected_states(sequence: Sequence[Step], nodes: int) -> dict[str, float]:
    """Return the probability of each state that a sequence can reach.

    The cluster has ``nodes`` nodes, and node A is its leader at the start.
    """
    clusters = [
        _Cluster(nodes, successor, is_quick=is_quick)
        for successor in range(max(nodes - 1, 1))
        for is_quick in (False, True)
    ]
    found = Counter(state for cluster in clusters for state in cluster.go_through(sequence))
    return {state: times / len(clusters) for state, times in found.items()}


class _Cluster:
    """A model of a cluster that tracks its leader, its active faults and each node's history.

    Time is counted in steps. ``successor`` is the index, among the available nodes, of the node
    that
    wins elections. If ``is_quick`` is true, a leader that goes down is replaced immediately.
    Otherwise it is replaced only when a later step waits or needs a leader.
    """

    def __init__(self, size: int, successor: int, *, is_quick: bool) -> None:
        self._successor = successor
        self._is_quick = is_quick
        self._nodes = ascii_uppercase[:size]
        self._faults: dict[str, str] = {}
        self._left: dict[str, int] = {}
        self._came = dict.fromkeys(self._nodes, 0)
        self._was = dict.fromkeys(
            self._nodes, ""
        )  # Whether the node last returned by "restarted" or "reconnected".
        self._forgotten: set[str] = set()  # Nodes whose missing entries were compacted away.
        self._missed: set[str] = (
            set()
        )  # Nodes that were unavailable long enough for their peers to notice.
        self._leader = self._struck_leader = "A"
        self._leads = "leads"
        self._led = {"A"}
        self._now = 0
        self._states: set[str] = set()

    def go_through(self, sequence: Sequence[Step]) -> set[str]:
        """Simulate the steps and a final heal, and return the states that were reached."""
        for step in (*sequence, Step("heal")):
            self._now += 1
            self._do(step)
            if self._is_quick and self._faults.get(self._leader) in DOWN:
                self._elect()
        return self._states

    def _do(self, step: Step) -> None:
        if step.what in KINDS and step.node == LEADER:
            self._elect()
            self._struck_leader = self._leader
        node = self._struck_leader if step.node == LEADER else step.node
        match step.what:
            case "start" | "heal":
                for name in [node] if node else list(self._faults):
                    self._bring_back(name)
            case "failover" if node == self._leader:
                self._let_time_pass()
            case "wait" if step.amount >= _ELECTION:
                self._let_time_pass()
            case "write":
                self._elect()
                self._forgotten |= self._left.keys()
            case "replace":
                self._strike(node, step.what)
                self._elect()
                self._bring_back(node)
            case kind if kind in KINDS:
                self._strike(node, kind)

    def _strike(self, node: str, kind: str) -> None:
        role = "the leader" if node == self._leader else "a follower"
        self._states.add(f"{kind}: {role}, {len(self._left)} away")
        if kind not in HARMLESS:
            self._note(node, "goes down" if kind in DOWN else "is cut off")
            self._left[node] = self._now
        self._faults[node] = kind

    def _let_time_pass(self) -> None:
        for node, kind in self._faults.items():
            role = "the leader" if node == self._leader else "a follower"
            self._states.add(f"{kind} lasts: {role}")
        self._missed |= self._left.keys()
        self._elect()

    def _bring_back(self, node: str) -> None:
        kind = self._faults.pop(node, "")
        if node not in self._left:
            return
        how = "restarted" if kind in DOWN else "reconnected"
        self._note(node, f"is {how}")
        del self._left[node]
        if kind not in DOWN and node not in self._missed:
            return
        self._came[node], self._was[node] = self._now, how
        self._missed.discard(node)
        self._forgotten.discard(node)
        if node == self._leader:
            self._leads = f"leads on, {how}"

    def _elect(self) -> None:
        there = [node for node in self._nodes if node not in self._left]
        if self._leader not in self._left or len(there) <= len(self._nodes) // 2:
            return
        self._leader = node = there[self._successor % len(there)]
        self._leads = "leads again" if node in self._led else "took over"
        self._leads += f", {self._was[node]}" if self._was[node] else ""
        self._led.add(node)

    def _note(self, node: str, happens: str) -> None:
        """Record the states that result from an event on a node, given its and the leader's history."""
        if node == self._leader:
            self._states.add(f"the one that {self._leads} {happens}")
            return
        leader = "is away" if self._leader in self._left else self._leads
        self._states.add(f"a follower {happens}; the leader {leader}")
        if node in self._led:
            self._states.add(f"the old leader {happens}")
        if self._was[node]:
            self._states.add(f"a follower that was {self._was[node]} {happens}")
        if node in self._forgotten:
            self._states.add(f"a follower that needs a snapshot {happens}")
        if self._left.get(node, self._now) < self._came[self._leader]:
            self._states.add(f"a follower {happens} and lacks what the leader missed, who {leader}")
