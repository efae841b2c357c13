"""The Raft state machine of one group: pure, without clock, network or disk of its own.

Seen from outside it behaves like openraft 0.9. The caller passes in the time, delivers the
messages, and flushes the storage before any message is sent. What differs from the Raft paper:

* A follower waits the leader's lease **and** its own timeout, which it drew once when it started. A
  node that lost an election waits only its own timeout.
* No pre-vote. A vote is refused while the lease of a known leader lasts, and by a longer log; a
  node that refuses because of the log does not raise its term.
* A leader never steps down because it has no quorum. It grants votes like any other node: its own
  contact counts from its election, so it can be deposed by an equal log.
* A node that starts with a committed vote for itself leads at once, in the same term.

* A leader that has purged what a follower needs sends its snapshot instead. The follower then
  holds nothing before the snapshot's end, and knows everything up to there to be committed.

One rule is stricter than openraft's: within a term only a candidate may change its vote, to a
greater candidate; a vote granted to another node stays. In openraft any voter may change it. That
is safe there because its votes are ordered by term and node before it counts whether they are
committed; here a leader outranks every candidate of its term, and with openraft's rule alone random
schedules commit two entries in one place. With its order too the logs are safe, but terms get two
leaders, which tools that watch a cluster report as a fault. With three nodes the rules differ only
when two stand for election at once and the third, alive and without a leader, gets both requests.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .errors import LogConflictError, NotLeaderError
from .messages import AppendReply, AppendRequest, SnapshotRequest, VoteReply, VoteRequest
from .presets import draw
from .values import BLANK, MEMBERSHIP, Entry, LogId, Membership, Vote

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

    from .presets import Preset
    from .storage import Saved, Storage
    from .values import Json, Snapshot

__all__ = [
    "CANDIDATE",
    "FOLLOWER",
    "LEADER",
    "LEARNER",
    "Core",
    "Leadership",
    "Observer",
    "Progress",
]


LEADER = "Leader"
CANDIDATE = "Candidate"
FOLLOWER = "Follower"
LEARNER = "Learner"

START = LogId(0, 0, -1)
"""The end of an empty log, for comparing two ends."""


class Core:
    """One node's part in one group."""

    def __init__(
        self,
        node: int,
        preset: Preset,
        saved: Saved,
        storage: Storage,
        *,
        now: float,
        random: Random,
        observer: Observer | None = None,
    ) -> None:
        self.node = node
        self.preset = preset
        self.storage = storage
        self.observer = observer or Observer()
        self.election_timeout = draw(random, preset.election)
        self.vote = saved.vote
        self.log = saved.log
        self.snapshot = saved.snapshot
        covered = saved.snapshot.last.index if saved.snapshot else -1
        self.committed = max(min(saved.committed, self.log.next - 1), covered)
        self.contact = now
        self.longer_log_seen = False
        self.granted: set[int] | None = None
        self.ballots: list[tuple[int, VoteRequest]] = []
        self.leadership: Leadership | None = None
        if self.vote.committed and self.vote.node == node and node in self.membership.voters:
            self._lead(now)

    # -- what the node is ------------------------------------------------------------------

    @property
    def membership(self) -> Membership:
        """The membership in force."""
        return self.log.membership[1]

    @property
    def role(self) -> str:
        """What the node is in this group, in openraft's words."""
        if self.leadership:
            return LEADER
        if self.node not in self.membership.voters:
            return LEARNER
        return CANDIDATE if self.vote.node == self.node else FOLLOWER

    @property
    def leader(self) -> int | None:
        """The leader that the node knows, even a dead one, until the next election."""
        return self.vote.node if self.vote.committed else None

    def require_leader(self) -> Leadership:
        """Return the leadership, or raise `NotLeaderError` with where to ask."""
        if self.leadership:
            return self.leadership
        leader = self.leader
        address = None if leader is None else self.membership.addresses.get(leader)
        raise NotLeaderError(leader, address)

    # -- time ------------------------------------------------------------------------------

    def tick(self, now: float) -> None:
        """Check the clock: send heartbeats as leader, else stand for election when it is time."""
        if self.leadership:
            self.leadership.tick(now)
        elif self.node in self.membership.voters and self._impatient(now):
            self.observer.timed_out()
            self.longer_log_seen = False
            self._stand(now)

    def _impatient(self, now: float) -> bool:
        wait = self.election_timeout
        if self.vote.committed:
            wait += self.preset.lease
        if self.longer_log_seen:
            wait += self.preset.longer_log_wait
        return len(self.membership.voters) == 1 or now - self.contact >= wait

    # -- elections -------------------------------------------------------------------------

    def initialize(self, membership: Membership, now: float) -> None:
        """Begin a new group: the first entry is its membership."""
        self._append(Entry(LogId(0, 0, 0), MEMBERSHIP, membership))
        self._stand(now)

    def _stand(self, now: float) -> None:
        vote = Vote(self.vote.term + 1, committed=False, node=self.node)
        self.observer.became_candidate(self, vote)
        self._change_vote(vote, now)
        self.granted = {self.node}
        if self.membership.quorum(self.granted):
            self._win(now)
            return
        request = VoteRequest(self.vote, self.log.last)
        others = self.membership.voters - {self.node}
        self.ballots += [(peer, request) for peer in sorted(others)]

    def vote_requested(self, request: VoteRequest, now: float) -> VoteReply:
        """Grant or refuse a vote; the answer holds the vote as it is afterwards."""
        self.observer.vote_requested(self, request, now)
        refusal = self._refusal(request, now)
        if refusal:
            self.observer.vote_refused(refusal)
        elif request.vote == self.vote:
            self.contact = now
        else:
            self._change_vote(request.vote, now)
        return VoteReply(not refusal, self.vote, self.log.last)

    def _refusal(self, request: VoteRequest, now: float) -> str:
        if self.vote.committed and now - self.contact < self.preset.lease:
            return "leader lease has not yet expire"
        if (request.last or START) < (self.log.last or START):
            return f"by last_log_id: !(req.last_log_id({request.last}) >= {self.log.last})"
        if request.vote == self.vote or self._may_follow(request.vote):
            return ""
        return f"by vote: !(req.vote({request.vote}) >= my_vote({self.vote}))"

    def _may_follow(self, vote: Vote) -> bool:
        if vote <= self.vote:
            return False
        is_candidate = self.vote.node == self.node and not self.vote.committed
        return vote.committed or vote.term > self.vote.term or is_candidate

    def vote_answered(self, peer: int, requested: Vote, reply: VoteReply, now: float) -> None:
        """Count a vote, or learn from its refusal."""
        if self.granted is None or requested != self.vote:
            self.observer.stale(requested, "VoteResponse")
            return
        if reply.granted:
            self.granted.add(peer)
        elif (reply.last or START) > (self.log.last or START):
            self.longer_log_seen = True
        self.observer.vote_answered(self, reply, peer)
        if self.membership.quorum(self.granted):
            self._win(now)
        else:
            # A refusal that names a leader's vote sets the vote, but does not count as contact with
            # the leader.
            vote = reply.vote._replace(committed=False)
            if self._may_follow(vote):
                self._change_vote(vote, now)

    def _win(self, now: float) -> None:
        self.observer.elected(self)
        self._change_vote(self.vote._replace(committed=True), now)
        self._lead(now)
        self.propose(BLANK, None)

    def _lead(self, now: float) -> None:
        self.granted = None
        self.leadership = Leadership(self, now)
        self.observer.leading(self)

    def _change_vote(self, vote: Vote, now: float) -> None:
        self.observer.vote_changed(self.vote, vote)
        self.vote = vote
        self.storage.save_vote(vote)
        self.contact = now
        self.granted = None
        if self.leadership:
            self.leadership = None
            self.observer.deposed()

    # -- the log ---------------------------------------------------------------------------

    def propose(self, kind: str, data: Json) -> LogId:
        """Append an entry as leader; raises `NotLeaderError`."""
        leadership = self.require_leader()
        entry = Entry(LogId(self.vote.term, self.node, self.log.next), kind, data)
        self._append(entry)
        if kind == MEMBERSHIP:
            leadership.follow_membership()
        return entry.id

    def entries_arrived(self, request: AppendRequest, now: float) -> AppendReply:
        """Handle entries or a heartbeat from the leader."""
        if request.vote < self.vote:
            self.observer.leader_refused(request.vote, self.vote)
            return AppendReply(higher=self.vote)
        if request.vote > self.vote:
            self._change_vote(request.vote, now)
        self.contact = now
        previous = request.previous
        if not self.log.holds(previous):
            return AppendReply(conflict=self.log.needed_from(previous or START, self.committed))
        for entry in request.entries:
            if entry.id.index < self.log.first:
                continue
            held = self.log.at(entry.id.index)
            if held and held.id != entry.id:
                self._cut(entry.id.index)
                held = None
            if held is None:
                self._append(entry)
        self.commit(min(request.committed, request.end))
        return AppendReply()

    def needs(self, request: SnapshotRequest) -> bool:
        """Whether a leader's snapshot would be installed: its contents must be safe by then."""
        return request.vote >= self.vote and request.end > self.committed

    def snapshot_arrived(self, request: SnapshotRequest, now: float) -> AppendReply:
        """Install a leader's snapshot."""
        if request.vote < self.vote:
            self.observer.leader_refused(request.vote, self.vote)
            return AppendReply(higher=self.vote)
        if request.vote > self.vote:
            self._change_vote(request.vote, now)
        self.contact = now
        if request.end > self.committed:
            self.log.install(request.snapshot)
            self.storage.install(request.snapshot)
            self.snapshot = request.snapshot
            self.committed = request.end
        return AppendReply()

    def snapshot_due(self, applied: int) -> bool:
        """Whether enough was applied since the last snapshot to build another."""
        covered = self.snapshot.last.index if self.snapshot else -1
        return applied - covered >= self.preset.snapshot_every

    def snapshot_built(self, snapshot: Snapshot) -> None:
        """Note a snapshot whose contents are safe; purge the log but for a tail before its end."""
        self.snapshot = snapshot
        self.storage.save_snapshot(snapshot)
        end = snapshot.last.index - int(self.preset.log_kept)
        if end >= self.log.first:
            self.log.purge(end)
            self.storage.purge(end)

    def commit(self, index: int) -> None:
        """Note that the log is committed up to here; never goes back."""
        if index > self.committed:
            self.committed = index
            self.storage.save_committed(index)

    def _append(self, entry: Entry) -> None:
        self.log.append(entry)
        self.storage.append(entry)

    def _cut(self, index: int) -> None:
        if index <= self.committed:
            raise LogConflictError(f"entry {index} is committed and would be cut")
        self.log.cut(index)
        self.storage.cut(index)

    # -- leading ---------------------------------------------------------------------------

    def append_answered(
        self,
        peer: int,
        request: AppendRequest | SnapshotRequest,
        reply: AppendReply,
        *,
        sent: float,
        now: float,
    ) -> None:
        """Record the result of a request of this leader, sent at ``sent``."""
        if self.leadership is None or request.vote != self.vote:
            if reply.higher:
                self.observer.stale(request.vote, "HigherVote")
        elif reply.higher:
            self._change_vote(reply.higher, now)
        else:
            self.leadership.answered(peer, request, reply, sent)
            self.leadership.advance()
            self._step_down_if_out()

    def flushed(self) -> None:
        """The whole log is safe on this node's disk, so the node counts towards the quorum."""
        if self.leadership:
            self.leadership.matched = self.log.next - 1
            self.leadership.advance()
            self._step_down_if_out()

    def _step_down_if_out(self) -> None:
        """Stop leading once a membership without this node is committed."""
        position, membership = self.log.membership
        out = self.node not in membership.voters
        if out and position and position.index <= self.committed and self.leadership:
            self.leadership = None
            self.observer.deposed()


BATCH = 300
"""Most entries in one request (openraft's `max_payload_entries`)."""


class Progress:
    """How far one follower or learner is.

    ``next`` is the index to send from, ``matched`` the last one known to be there (-1: none),
    ``acked`` when the request left that it answered last.
    """

    def __init__(self, end: int) -> None:
        self.next = end
        self.matched = -1
        self.commit_sent = -1
        self.acked: float | None = None
        self.heartbeat_due = True


class Leadership:
    """One leadership: from an election or a leader's restart until a greater vote is seen."""

    def __init__(self, core: Core, now: float) -> None:
        self._core = core
        self._next_heartbeat = now + core.preset.heartbeat
        self.matched = core.log.next - 1
        self.followers: dict[int, Progress] = {}
        self.follow_membership()

    def follow_membership(self) -> None:
        """Send to all other nodes of the current membership, and only to them."""
        core = self._core
        wanted = set(core.membership.addresses) - {core.node}
        for peer in wanted - self.followers.keys():
            self.followers[peer] = Progress(core.log.next)
        for peer in self.followers.keys() - wanted:
            del self.followers[peer]

    def tick(self, now: float) -> None:
        """Make heartbeats due."""
        if now >= self._next_heartbeat:
            self._next_heartbeat = now + self._core.preset.heartbeat
            for progress in self.followers.values():
                progress.heartbeat_due = True

    # -- replication -----------------------------------------------------------------------

    def request_for(self, peer: int) -> AppendRequest | SnapshotRequest | None:
        """Return what to send to the peer now: entries, a new commit index, a heartbeat, or None.

        A peer that needs purged entries gets the snapshot.
        """
        progress = self.followers.get(peer)
        if progress is None:
            return None
        core = self._core
        if not self.has_news(peer) and not progress.heartbeat_due:
            return None
        progress.heartbeat_due = False
        if progress.next < core.log.first and core.snapshot:
            return SnapshotRequest(core.vote, core.snapshot)
        return AppendRequest(
            core.vote,
            core.log.position(progress.next - 1),
            core.log.between(progress.next, progress.next + BATCH),
            core.committed,
        )

    def has_news(self, peer: int) -> bool:
        """Whether there are entries or commits that the peer was not sent yet."""
        core = self._core
        progress = self.followers.get(peer)
        return progress is not None and (
            progress.next < core.log.next or progress.commit_sent < core.committed
        )

    def answered(
        self, peer: int, request: AppendRequest | SnapshotRequest, reply: AppendReply, sent: float
    ) -> None:
        """Record an answer; an outdated one changes nothing."""
        progress = self.followers.get(peer)
        if progress is None:
            return
        progress.acked = max(sent, progress.acked or sent)
        if reply.conflict is not None:
            # A follower that lost its data starts over: what it once had no longer counts.
            lost = self._core.log.position(progress.matched)
            if lost and reply.conflict <= lost.index:
                self._core.observer.log_lost(lost)
            progress.next = reply.conflict
            progress.matched = min(progress.matched, progress.next - 1)
            return
        progress.matched = max(progress.matched, request.end)
        progress.next = max(progress.next, progress.matched + 1)
        progress.commit_sent = max(progress.commit_sent, min(request.committed, request.end))

    # -- commitment ------------------------------------------------------------------------

    def advance(self) -> None:
        """Commit what a quorum holds, if it is of this term (Raft paper, 5.4.2)."""
        core = self._core
        matched = {peer: p.matched for peer, p in self.followers.items()}
        index = min(
            (_reached(config, {**matched, core.node: self.matched}) for config in self._configs),
            default=-1,
        )
        entry = core.log.at(int(index))
        if entry and entry.id[:2] == (core.vote.term, core.node):
            core.commit(entry.id.index)

    def quorum_acked(self, now: float) -> float | None:
        """Return when the latest request left that a quorum answered, None before the first."""
        acked = {p: f.acked for p, f in self.followers.items() if f.acked is not None}
        times = [_reached(config, {**acked, self._core.node: now}) for config in self._configs]
        latest = min(times, default=-1.0)
        return None if latest < 0 else latest

    @property
    def _configs(self) -> tuple[tuple[int, ...], ...]:
        return self._core.membership.configs


def _reached(config: tuple[int, ...], values: Mapping[int, float]) -> float:
    """Return the greatest value that a majority of the config has reached, -1 for unknown ones."""
    ranked = sorted((values.get(node, -1) for node in config), reverse=True)
    return ranked[len(config) // 2]


class Observer:
    """Is notified of events, for the log; the base class does nothing."""

    def timed_out(self) -> None:
        """There was no contact with a leader for too long."""

    def became_candidate(self, core: Core, vote: Vote) -> None:
        """The node is about to stand for election."""

    def vote_changed(self, old: Vote, new: Vote) -> None:
        """The vote changed."""

    def vote_requested(self, core: Core, request: VoteRequest, now: float) -> None:
        """A candidate requests a vote; ``core`` is still unchanged."""

    def vote_refused(self, reason: str) -> None:
        """The vote was refused."""

    def vote_answered(self, core: Core, reply: VoteReply, peer: int) -> None:
        """A vote for this candidate was granted or refused."""

    def leader_refused(self, vote: Vote, mine: Vote) -> None:
        """A leader of an older vote sends entries."""

    def stale(self, vote: Vote, what: str) -> None:
        """A message is ignored, because it belongs to an old vote."""

    def log_lost(self, position: LogId) -> None:
        """A follower has lost entries up to here that it had confirmed."""

    def elected(self, core: Core) -> None:
        """A quorum granted the vote."""

    def leading(self, core: Core) -> None:
        """The node starts to lead."""

    def deposed(self) -> None:
        """The node stops leading."""
