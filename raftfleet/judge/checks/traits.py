"""The traits of a check: which doubts can excuse its violations, and how the verdict treats them."""

import enum

from raftfleet.util.record import Record

lazy from .standard import Standard

__all__ = ["Excuse", "Precedence", "Stage", "Trait", "Traits"]


class Excuse(enum.Flag):
    """The kinds of doubt that can explain a violation, and their usual combinations.

    `SLOWDOWN`, `PARTITION`, `PAUSE` and `CRASH` are faults that were requested but not confirmed.
    """

    NOTHING = 0
    EARLIER_HOLE = enum.auto()
    """The journal is missing events before the violation."""
    LATER_HOLE = enum.auto()
    SLOWDOWN = enum.auto()
    PARTITION = enum.auto()
    PAUSE = enum.auto()
    CRASH = enum.auto()
    ALLOWED_LOSS = enum.auto()
    """An unobserved failover or power failure, in which the configuration allows a loss of writes."""
    OUTSIDE_RESTART = enum.auto()
    LEAKING_PARTITION = enum.auto()
    UNLISTED_VOTER = enum.auto()
    """A member that is not in the inventory can have preserved a quorum."""
    UNLISTED_RELAY = enum.auto()
    """A partitioned node can have forwarded writes to such a member."""
    UNLISTED_LEADER = enum.auto()

    HOLE = EARLIER_HOLE | LATER_HOLE
    LOSS = HOLE | ALLOWED_LOSS
    NODE_FAULT = PARTITION | PAUSE | CRASH
    ANY_FAULT = NODE_FAULT | SLOWDOWN
    RECOVERY = HOLE | NODE_FAULT | UNLISTED_LEADER
    OUTAGE = RECOVERY | SLOWDOWN
    QUORUM = HOLE | UNLISTED_LEADER | UNLISTED_VOTER | LEAKING_PARTITION


class Stage(enum.IntEnum):
    """The part of a system that a violation concerns, from the product's code to its clients."""

    LOGGED_DEFECT = enum.auto()
    FENCING = enum.auto()
    MEMBERSHIP = enum.auto()
    PROCESS = enum.auto()
    CONSENSUS = enum.auto()
    DATA = enum.auto()
    CONSISTENCY = enum.auto()
    EXIT = enum.auto()
    ELECTION = enum.auto()
    RECOVERY = enum.auto()
    PATH = enum.auto()
    """A hop between the clients and the nodes, such as a virtual address or a proxy."""
    WRITES = enum.auto()
    CLIENTS = enum.auto()


class Precedence(enum.IntEnum):
    """What a violation means to an operator. Unrelated violations are reported in this order."""

    NO_LEADER = enum.auto()
    TWO_LEADERS = enum.auto()
    NODE_NOT_BACK = enum.auto()
    APPLICATION = enum.auto()
    OTHER = enum.auto()


class Trait(enum.Flag):
    """The properties that only some checks have."""

    OWN_ACTIONS = enum.auto()
    """It assumes that raftfleet causes every change, so `raftfleet observe` skips it."""
    ONE_PROCESS = enum.auto()
    """Only the node's own log or state can explain a violation."""
    FAILOVER = enum.auto()
    """A violation names the former leader, but concerns the nodes that had to replace it."""
    REPLICATION = enum.auto()
    """The leader's lasting errors can explain a violation on a follower."""
    DATED_LATE = enum.auto()
    """The cause can lie long before the time of a violation."""
    DATED_AT_ONSET = enum.auto()
    """A violation has the time at which it began, so it explains no earlier one."""
    IRREVERSIBLE = enum.auto()
    """A running drill can prove a violation, without the logs and the final reads."""
    WRONG_DATA = enum.auto()
    """A node with the right data can log the conflict that explains a violation."""
    TIMING = enum.auto()
    """A violation is no sign of lasting damage."""
    DAMAGE = enum.auto()
    """A violation is a loss of acknowledged writes or a split brain, and suspends `serve`."""


class Traits(Record, frozen=True):
    """Everything that the verdict has to know about a check.

    Attributes:
        excused_by: The doubts that explain a violation, whichever nodes they concern.
        own_node: Further doubts that explain it only if they concern the violation's node.
        rank: On one node, a violation can explain those of the same stage with a higher rank.
        needs: The information or operation that the check needs from the product's adapter.
        standard: When the check counts in a drill that does not list it.
    """

    stage: Stage
    excused_by: Excuse
    own_node: Excuse = Excuse.NOTHING
    flags: Trait = Trait(0)
    rank: int = 100
    precedence: Precedence = Precedence.OTHER
    needs: str = ""
    standard: Standard | None = None
