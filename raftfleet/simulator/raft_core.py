"""The Raft algorithm for one Raft group, without any clock, network or disk access.

The caller supplies the time, delivers messages, and flushes storage before sending any message.

The algorithm imitates openraft 0.9, the real broker's Raft library. It differs from the Raft paper
as follows:

* A follower starts an election only after the leader lease and then its own election timeout have
  expired. A node picks its random election timeout once, at startup.
* A node refuses vote requests until its current leader's lease has expired.
* A node that refuses a candidate with an outdated log does not adopt the candidate's term.
* A leader's own lease counts from its election and is not renewed. Afterwards the leader votes
  for any candidate with a higher term and an up-to-date log.
* A leader that restarts resumes as leader in the same term.

There is no pre-vote, and a leader does not step down when it loses its quorum. Unlike openraft,
this implementation never elects two leaders in one term.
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
"""The last log ID of an empty log, which compares lower than any real log ID."""


class Core:
    """One node's Raft state and transitions for one Raft group."""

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
        self.vote_requests: list[tuple[int, VoteRequest]] = []
        self.leadership: Leadership | None = None
        if self.vote.committed and self.vote.node == node and node in self.membership.voters:
            self._lead(now)

    # -- state -----------------------------------------------------------------------------

    @property
    def membership(self) -> Membership:
        """The latest membership configuration in the log, whether or not it is committed."""
        return self.log.membership[1]

    @property
    def role(self) -> str:
        """The node's Raft role: ``Leader``, ``Candidate``, ``Follower`` or ``Learner``."""
        if self.leadership:
            return LEADER
        if self.node not in self.membership.voters:
            return LEARNER
        return CANDIDATE if self.vote.node == self.node else FOLLOWER

    @property
    def leader(self) -> int | None:
        """The ID of the last known leader, even if it has died, or None during an election."""
        return self.vote.node if self.vote.committed else None

    def require_leader(self) -> Leadership:
        """Return the Raft leader's volatile state, such as each follower's replication progress.

        If this node is not the leader, raises a `NotLeaderError` that names the leader.
        """
        if self.leadership:
            return self.leadership
        leader = self.leader
        address = None if leader is None else self.membership.addresses.get(leader)
        raise NotLeaderError(leader, address)

    # -- time ------------------------------------------------------------------------------

    def tick(self, now: float) -> None:
        """Run the timers: schedule heartbeats as leader, or start an election on timeout."""
        if self.leadership:
            self.leadership.tick(now)
        elif self.node in self.membership.voters and self._election_timed_out(now):
            self.observer.timed_out()
            self.longer_log_seen = False
            self._start_election(now)

    def _election_timed_out(self, now: float) -> bool:
        wait = self.election_timeout
        if self.vote.committed:
            wait += self.preset.lease
        if self.longer_log_seen:
            wait += self.preset.longer_log_wait
        return len(self.membership.voters) == 1 or now - self.contact >= wait

    # -- elections -------------------------------------------------------------------------

    def initialize(self, membership: Membership, now: float) -> None:
        """Bootstrap a Raft group: append its initial membership and start an election."""
        self._append(Entry(LogId(0, 0, 0), MEMBERSHIP, membership))
        self._start_election(now)

    def _start_election(self, now: float) -> None:
        vote = Vote(self.vote.term + 1, committed=False, node=self.node)
        self.observer.became_candidate(self, vote)
        self._change_vote(vote, now)
        self.granted = {self.node}
        if self.membership.quorum(self.granted):
            self._win(now)
            return
        request = VoteRequest(self.vote, self.log.last)
        others = self.membership.voters - {self.node}
        self.vote_requests += [(peer, request) for peer in sorted(others)]

    def vote_requested(self, request: VoteRequest, now: float) -> VoteReply:
        """Grant or refuse a RequestVote request, and return the reply."""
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
        if request.vote == self.vote or self._can_adopt(request.vote):
            return ""
        return f"by vote: !(req.vote({request.vote}) >= my_vote({self.vote}))"

    def _can_adopt(self, vote: Vote) -> bool:
        # Within a term, only a candidate can switch its vote to a greater candidate. openraft lets
        # any voter switch, which is safe there because it orders votes by term and node before the
        # committed flag. Here a leader outranks every candidate of its term, and randomised tests
        # with openraft's rule committed two different entries at one index.
        #
        # Adopting openraft's ordering too would be safe, but allows two leaders in one term, which
        # monitoring reports as a violation. With three nodes, the rules differ only if two
        # candidates start concurrently and a leaderless third node receives both requests.
        if vote <= self.vote:
            return False
        is_candidate = self.vote.node == self.node and not self.vote.committed
        return vote.committed or vote.term > self.vote.term or is_candidate

    def vote_answered(self, peer: int, requested: Vote, reply: VoteReply, now: float) -> None:
        """Count a peer's RequestVote reply, and become leader if a quorum has granted the vote.

        ``requested`` identifies the election, so that a reply to an earlier election is ignored.
        This node ends its candidacy if the peer reports a newer term. It also does so if, in the
        same term, the peer supports either an elected leader or a candidate with a higher node ID.
        """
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
            # Adopt a leader's vote as uncommitted, because a refusal is not contact with that
            # leader.
            vote = reply.vote._replace(committed=False)
            if self._can_adopt(vote):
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
        """Append an entry to the leader's log, or raise `NotLeaderError`."""
        leadership = self.require_leader()
        entry = Entry(LogId(self.vote.term, self.node, self.log.next), kind, data)
        self._append(entry)
        if kind == MEMBERSHIP:
            leadership.follow_membership()
        return entry.id

    def entries_arrived(self, request: AppendRequest, now: float) -> AppendReply:
        """Handle an AppendEntries request or heartbeat from the leader."""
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
        """Return whether this node will install the snapshot in an InstallSnapshot request.

        If so, the caller must save the snapshot's contents before calling `snapshot_arrived`.
        """
        return request.vote >= self.vote and request.end > self.committed

    def snapshot_arrived(self, request: SnapshotRequest, now: float) -> AppendReply:
        """Handle an InstallSnapshot request from the leader."""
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
        """Return whether enough entries have been applied to take a new snapshot."""
        covered = self.snapshot.last.index if self.snapshot else -1
        return applied - covered >= self.preset.snapshot_every

    def snapshot_built(self, snapshot: Snapshot) -> None:
        """Record that a snapshot is on disk, and compact the log.

        The log keeps the last ``preset.log_kept`` entries that the snapshot covers.
        """
        self.snapshot = snapshot
        self.storage.save_snapshot(snapshot)
        end = snapshot.last.index - int(self.preset.log_kept)
        if end >= self.log.first:
            self.log.purge(end)
            self.storage.purge(end)

    def commit(self, index: int) -> None:
        """Advance the commit index to ``index``, unless it is already that high."""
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
        """Process a follower's reply to an AppendEntries or InstallSnapshot request.

        ``sent`` is the time at which the leader sent the request.
        """
        if self.leadership is None or request.vote != self.vote:
            if reply.higher:
                self.observer.stale(request.vote, "HigherVote")
        elif reply.higher:
            self._change_vote(reply.higher, now)
        else:
            self.leadership.answered(peer, request, reply, sent)
            self.leadership.advance()
            self._step_down_if_removed()

    def flushed(self) -> None:
        """Record that the log is on disk, so that a leader's own copy counts towards a quorum."""
        if self.leadership:
            self.leadership.matched = self.log.next - 1
            self.leadership.advance()
            self._step_down_if_removed()

    def _step_down_if_removed(self) -> None:
        """Step down as leader once a membership change that removes this node is committed."""
        position, membership = self.log.membership
        out = self.node not in membership.voters
        if out and position and position.index <= self.committed and self.leadership:
            self.leadership = None
            self.observer.deposed()


BATCH = 300
"""The maximum number of entries in one request (openraft's `max_payload_entries`)."""


class Progress:
    """A leader's replication progress for one follower or learner.

    ``next`` is Raft's nextIndex, and ``matched`` is its matchIndex (-1 for none). ``acked`` is the
    send time of the latest request that the peer acknowledged.
    """

    def __init__(self, end: int) -> None:
        self.next = end
        self.matched = -1
        self.commit_sent = -1
        self.acked: float | None = None
        self.heartbeat_due = True


class Leadership:
    """A leader's volatile state, such as each follower's replication progress.

    It is discarded when the node steps down.
    """

    def __init__(self, core: Core, now: float) -> None:
        self._core = core
        self._next_heartbeat = now + core.preset.heartbeat
        self.matched = core.log.next - 1
        self.followers: dict[int, Progress] = {}
        self.follow_membership()

    def follow_membership(self) -> None:
        """Start tracking the replication progress of new members, and forget removed members."""
        core = self._core
        wanted = set(core.membership.addresses) - {core.node}
        for peer in wanted - self.followers.keys():
            self.followers[peer] = Progress(core.log.next)
        for peer in self.followers.keys() - wanted:
            del self.followers[peer]

    def tick(self, now: float) -> None:
        """Mark a heartbeat as due for every follower if the heartbeat interval has passed."""
        if now >= self._next_heartbeat:
            self._next_heartbeat = now + self._core.preset.heartbeat
            for progress in self.followers.values():
                progress.heartbeat_due = True

    # -- replication -----------------------------------------------------------------------

    def request_for(self, peer: int) -> AppendRequest | SnapshotRequest | None:
        """Return the leader's next request for a follower, or None if there is nothing to send.

        The request is InstallSnapshot if the follower needs entries that have been compacted.
        Otherwise it is AppendEntries.
        """
        progress = self.followers.get(peer)
        if progress is None:
            return None
        core = self._core
        if not self.has_unsent(peer) and not progress.heartbeat_due:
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

    def has_unsent(self, peer: int) -> bool:
        """Return whether the leader has log entries or a newer commit index to send to a peer."""
        core = self._core
        progress = self.followers.get(peer)
        return progress is not None and (
            progress.next < core.log.next or progress.commit_sent < core.committed
        )

    def answered(
        self, peer: int, request: AppendRequest | SnapshotRequest, reply: AppendReply, sent: float
    ) -> None:
        """Update a follower's replication progress from its reply to a replication request.

        A delayed successful reply never moves the progress backwards.
        """
        progress = self.followers.get(peer)
        if progress is None:
            return
        progress.acked = max(sent, progress.acked or sent)
        if reply.conflict is not None:
            # If the follower has lost its data, its earlier matchIndex is no longer valid.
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
        """Advance the commit index to the last entry that a quorum has stored.

        That entry must be from the leader's current term (section 5.4.2 of the Raft paper).
        """
        core = self._core
        matched = {peer: p.matched for peer, p in self.followers.items()}
        index = min(
            (
                _majority_value(config, {**matched, core.node: self.matched})
                for config in self._configs
            ),
            default=-1,
        )
        entry = core.log.at(int(index))
        if entry and entry.id[:2] == (core.vote.term, core.node):
            core.commit(entry.id.index)

    def quorum_acked(self, now: float) -> float | None:
        """Return the last time at which a quorum is known to have followed this leader, or None.

        This is the send time of the newest request that a majority of the voters has acknowledged.
        """
        acked = {p: f.acked for p, f in self.followers.items() if f.acked is not None}
        times = [
            _majority_value(config, {**acked, self._core.node: now}) for config in self._configs
        ]
        latest = min(times, default=-1.0)
        return None if latest < 0 else latest

    @property
    def _configs(self) -> tuple[tuple[int, ...], ...]:
        return self._core.membership.configs


def _majority_value(config: tuple[int, ...], values: Mapping[int, float]) -> float:
    """Return the highest value, such as a log index, that a majority of the voters has reached.

    A voter that is missing from ``values`` counts as -1.
    """
    ranked = sorted((values.get(node, -1) for node in config), reverse=True)
    return ranked[len(config) // 2]


class Observer:
    """Callbacks for Raft events, used for logging. The base class ignores all events."""

    def timed_out(self) -> None:
        """Called when the election timeout expires."""

    def became_candidate(self, core: Core, vote: Vote) -> None:
        """Called just before the node starts an election."""

    def vote_changed(self, old: Vote, new: Vote) -> None:
        """Called when the node moves to a new term, votes for a candidate or accepts a leader."""

    def vote_requested(self, core: Core, request: VoteRequest, now: float) -> None:
        """Called when a RequestVote request arrives, before ``core`` handles it."""

    def vote_refused(self, reason: str) -> None:
        """Called when the node refuses a vote request."""

    def vote_answered(self, core: Core, reply: VoteReply, peer: int) -> None:
        """Called when a RequestVote reply arrives."""

    def leader_refused(self, vote: Vote, mine: Vote) -> None:
        """Called when the node rejects a request from an outdated leader."""

    def stale(self, vote: Vote, what: str) -> None:
        """Called when a message is ignored because it was sent under an outdated term or vote."""

    def log_lost(self, position: LogId) -> None:
        """Called on the leader when a follower has lost log entries that it had acknowledged.

        ``position`` is the last entry that the follower had acknowledged.
        """

    def elected(self, core: Core) -> None:
        """Called when a quorum has voted for this node."""

    def leading(self, core: Core) -> None:
        """Called when the node becomes leader."""

    def deposed(self) -> None:
        """Called when the node steps down as leader."""
