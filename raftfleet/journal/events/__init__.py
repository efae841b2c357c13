"""The events of a journal. This package is the reference for the format of `journal.jsonl`.

A journal has one JSON object per line. The key ``event`` holds the kind of event, which is the
``tag`` of one of the classes. The other keys are the fields of that class and of `Event`. A field that
has its default value is omitted. A reader ignores unknown fields, and keeps an event of an unknown
kind as an `UnknownEvent`.

Unless stated otherwise, times are seconds on the monotonic clock of the controller (the machine
that runs raftfleet), and durations are seconds. A change detected by polling happened in the
interval ``(since, t]``. A timestamp taken on a host is mapped to the controller's clock as an
`Interval`, whose width is the uncertainty of the mapping.

An intent event is written before each action and a result event after it, so a truncated journal
still shows which actions may have been in progress.
"""

from __future__ import annotations

from .base import Event, UnknownEvent
from .cluster import (
    ClusterDescribed,
    ClusterGeneration,
    MemberChanged,
    MemberChangeFailed,
    MemberChangeIntent,
    OperationBegan,
    OperationEnded,
    OperationSkipped,
    SettingsDiffer,
    UndoIncomplete,
    WaitBegan,
    WaitEnded,
)
from .drills import DrillEnded, DrillStarted, FindingMade, LeftoverHealed, VerdictGiven
from .faults import (
    FaultAcrossClusters,
    FaultAwaits,
    FaultConfirmed,
    FaultDue,
    FaultFailed,
    FaultIntent,
    FaultStruck,
    FaultUndone,
)
from .lock import LockAcquired, LockLost, LockReleased, LockRenewedLate
from .logs import LogCollected, LogLine, LogMissing, LogTally
from .nodes import (
    AfterStartEnded,
    Assisted,
    DependentsChecked,
    DependentsStopped,
    NodeActivity,
    NodeBusy,
    NodeDeployed,
    NodeExited,
    NodeFound,
    NodeNotExited,
    NodeReady,
    NodeSignalled,
    NodeStarted,
    NodeStartIntent,
    NodeStopIntent,
    NodeSupervised,
    NodeVersion,
    NodeWiped,
    ReturnAwaited,
    SupervisorKilled,
    UpgradeBegan,
    UpgradeEnded,
)
from .run import HostClockRead, HostConnected, HostLost, RunEnded, RunError, RunStarted
from .status import CoverageSampled, StatusMissed, StatusSeen, StoreLed
from .tasks import PlayEnded, PlayStarted, TaskCommand, TaskProgress, TaskResult, TaskStarted
from .writes import (
    ChangeApplied,
    ListingRead,
    PeersRead,
    ReadEnded,
    ReadMissed,
    SharedKeyUsed,
    SharedLockUsed,
    StoreDigested,
    StoreRead,
    WriteEnded,
    WriterStarted,
    WriterStopped,
    WriteSkipped,
    WritesRemoved,
)

__all__ = [
    "AfterStartEnded",
    "Assisted",
    "ChangeApplied",
    "ClusterDescribed",
    "ClusterGeneration",
    "CoverageSampled",
    "DependentsChecked",
    "DependentsStopped",
    "DrillEnded",
    "DrillStarted",
    "Event",
    "FaultAcrossClusters",
    "FaultAwaits",
    "FaultConfirmed",
    "FaultDue",
    "FaultFailed",
    "FaultIntent",
    "FaultStruck",
    "FaultUndone",
    "FindingMade",
    "HostClockRead",
    "HostConnected",
    "HostLost",
    "LeftoverHealed",
    "ListingRead",
    "LockAcquired",
    "LockLost",
    "LockReleased",
    "LockRenewedLate",
    "LogCollected",
    "LogLine",
    "LogMissing",
    "LogTally",
    "MemberChangeFailed",
    "MemberChangeIntent",
    "MemberChanged",
    "NodeActivity",
    "NodeBusy",
    "NodeDeployed",
    "NodeExited",
    "NodeFound",
    "NodeNotExited",
    "NodeReady",
    "NodeSignalled",
    "NodeStartIntent",
    "NodeStarted",
    "NodeStopIntent",
    "NodeSupervised",
    "NodeVersion",
    "NodeWiped",
    "OperationBegan",
    "OperationEnded",
    "OperationSkipped",
    "PeersRead",
    "PlayEnded",
    "PlayStarted",
    "ReadEnded",
    "ReadMissed",
    "ReturnAwaited",
    "RunEnded",
    "RunError",
    "RunStarted",
    "SettingsDiffer",
    "SharedKeyUsed",
    "SharedLockUsed",
    "StatusMissed",
    "StatusSeen",
    "StoreDigested",
    "StoreLed",
    "StoreRead",
    "SupervisorKilled",
    "TaskCommand",
    "TaskProgress",
    "TaskResult",
    "TaskStarted",
    "UndoIncomplete",
    "UnknownEvent",
    "UpgradeBegan",
    "UpgradeEnded",
    "VerdictGiven",
    "WaitBegan",
    "WaitEnded",
    "WriteEnded",
    "WriteSkipped",
    "WriterStarted",
    "WriterStopped",
    "WritesRemoved",
]
