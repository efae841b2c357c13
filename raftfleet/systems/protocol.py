"""The interface that an adapter implements so that raftfleet can test a product.

An adapter derives from `System` and implements `ports` and `status`. That is enough for raftfleet
to observe a cluster. The adapter can also provide optional components as attributes, such as
`writes` and `logs`. If a component is missing, the checks that need it are skipped or inconclusive,
and the report names the component.

docs/examples/my_etcd.py is a minimal adapter. `raftfleet.testing.system_contract` tests that an
adapter conforms to this interface.
"""

import time
from collections.abc import Mapping, Sequence
from typing import Protocol
lazy from pathlib import Path

from raftfleet.errors import TaskError
from raftfleet.util.clock import time_left
from raftfleet.util.reasons import Cause, Reason
lazy from raftfleet.domain.values import GroupStatus, Port
lazy from raftfleet.journal import Recorder

from .capabilities.access import (
    Access,
    AccessError,
    Ack,
    Answer,
    CasMismatch,
    CompactedError,
    Node,
    Refused,
    StreamingAccess,
    Unknown,
    UnsentError,
    WriteOutcome,
)
from .capabilities.clients import (
    UNUSED_KEY,
    ClientCapability,
    Codec,
    FastWrites,
    LeaderlessWatches,
    Locks,
    Reads,
    Setup,
    Swaps,
    Watches,
    Writes,
)
from .capabilities.deployment import JOINS, MARKER, Artifact, Deploy, DeploymentCapability, Problem
from .capabilities.discovery import Discovery, DiscoveryCapability, RunningProcess
from .capabilities.guarantees import ExitTimes, GuaranteeCapability, Timings
from .capabilities.lifecycle import AfterStart, Durability, LifecycleCapability, RestartGuard
from .capabilities.logs import OUTPUT, LogCapability, Logs
from .capabilities.membership import Membership, MembershipCapability, Peers
from .capabilities.operations import MaintenanceOperation, OperationCapability, Switchover
from .capabilities.replicas import Digests, Listing, ReplicaCapability, Store, StoreDigest
from .capabilities.sessions import ClientSession, CounterName, Rejections, SessionCapability
from .capabilities.status import Leadership, SeenStatus, StatusCapability

__all__ = [
    "JOINS",
    "MARKER",
    "OUTPUT",
    "PARTS",
    "UNUSED_KEY",
    "Access",
    "AccessError",
    "Ack",
    "AfterStart",
    "Answer",
    "Artifact",
    "CasMismatch",
    "ClientSession",
    "Codec",
    "CompactedError",
    "CounterName",
    "Deploy",
    "Digests",
    "Discovery",
    "Durability",
    "ExitTimes",
    "FastWrites",
    "LeaderlessWatches",
    "Leadership",
    "Listing",
    "Locks",
    "Logs",
    "MaintenanceOperation",
    "Membership",
    "Node",
    "Peers",
    "Problem",
    "Reads",
    "Recording",
    "Refused",
    "Rejections",
    "RestartGuard",
    "RunningProcess",
    "SeenStatus",
    "Setup",
    "Store",
    "StoreDigest",
    "StreamingAccess",
    "Swaps",
    "Switchover",
    "System",
    "Timings",
    "Unknown",
    "UnsentError",
    "Watches",
    "WriteOutcome",
    "Writes",
    "needed",
]


class Recording(Protocol):
    """A drill that another tool recorded, loaded into memory for `raftfleet import`."""

    @property
    def id(self) -> str:
        """The id of the recorded drill."""
        ...

    def write_journal(self, recorder: Recorder) -> None:
        """Convert the recording to journal events and write them to ``recorder``."""
        ...


class System(
    StatusCapability,
    ClientCapability,
    ReplicaCapability,
    MembershipCapability,
    GuaranteeCapability,
    LogCapability,
    LifecycleCapability,
    DeploymentCapability,
    DiscoveryCapability,
    OperationCapability,
    SessionCapability,
    Protocol,
):
    """Base class for adapters, which connect raftfleet to a product such as etcd.

    A subclass must implement `ports` and `status`. Everything else is optional. Each base class
    holds the defaults of one capability, such as logs or deployment.

    Methods that take an `Access` call a node's API, and must finish all their requests within
    ``timeout`` seconds. All other methods are pure functions of their arguments. They are allowed
    to read files on the controller, but never contact a host. A single adapter instance serves all
    nodes and is called from several threads concurrently.
    """

    name: str
    groups: tuple[str, ...]
    """The Raft groups of a default installation, most important first.

    `status` returns the Raft groups that a running node really has.
    """
    variable_defaults: Mapping[str, object] | None = None
    """The product's inventory variables, each with its default.

    The adapter then receives no other variable with the product's prefix, because the user's roles
    use that prefix too, and raftfleet reports misspelt names. If this is None, all variables of a
    host are evaluated and passed to the adapter.
    """
    port_variables: tuple[str, ...] = ()
    """The inventory variables that set a node's ports. Errors about unreachable nodes name them."""
    secret_variables: tuple[str, ...] = ()
    """The inventory variables whose values are masked in all output, such as passwords.

    A key inside a variable is written with dots, as in ``toy_config.admin.password``.
    """
    access_hint: str = ""
    """A sentence for the user on what to check if a running node does not respond to requests."""
    inapplicable: tuple[str, ...] = ()
    """Optional components that do not apply to the product. Checks that need them are omitted.

    For example, `listing` does not apply if nodes never list keys from a cache.
    """
    why_lacking: Mapping[str, str] = frozendict()
    """Maps the name of each unimplemented optional component to an explanation for the user.

    The explanation for ``timing`` is also shown if that component exists but cannot determine a
    node's election timing.
    """

    def node_id(self, name: str, variables: Mapping[str, object]) -> str:
        """Return the id that the product uses for the node on this inventory host.

        Returns "" if the id cannot be derived and the inventory has to set ``raft_node_id``.
        """
        del name
        return str(variables.get("raft_node_id") or "")

    def ports(self, node: Node) -> Sequence[Port]:
        """Return all ports of the node, including those of sidecars such as a Redis Sentinel.

        A running node must listen on every returned port except the sidecar ports. A network
        partition blocks all returned ports.
        """
        ...

    def status(self, at: Access, *, timeout: float) -> Mapping[str, GroupStatus]:
        """Return the status of each Raft group as this node sees it, without asking its peers.

        The status must refer to nodes by the ids that `node_id` returns. Drills call this up to 50
        times per second for each node. They report a product bug if a log index decreases, or if
        ``last_applied`` exceeds ``last_log``. Raises `AccessError` if the node does not respond.
        """
        ...

    def check_allowed(self, at: Access, *, writes: bool, timeout: float) -> None:
        """Verify that the credentials permit a drill's requests, without changing anything.

        Write permission is checked only if ``writes`` is set. A denied request raises
        `AuthenticationError` or another `RaftfleetError`, with a hint. `AccessError` means that the
        check could not be completed. The default implementation reads the status and one key.
        """
        until = time.monotonic() + timeout
        self.status(at, timeout=timeout)
        if writes and self.writes:
            self.writes.read(at, [UNUSED_KEY], timeout=time_left(until))

    def check(self, nodes: Sequence[Node]) -> None:
        """Validate the settings of a cluster's nodes, and raise `UsageError` if they cannot work.

        This runs before any host is changed. Typical mistakes are unknown keys, wrong types, and a
        port or path used twice on one machine. The error should include the node, the key and the
        closest valid spelling (see `raftfleet.systems.setting_errors`). The default implementation
        accepts all settings.
        """
        del nodes

    def recording(self, folder: Path) -> Recording | None:
        """Load a drill that another tool recorded in ``folder``, for `raftfleet import`.

        Returns None if the directory holds no recording of this product. Raises
        `raftfleet.errors.SourceError` if the recording is corrupt.
        """
        del folder
        return None


PARTS = ("writes", "store", "digests", "listing", "peers", "membership", "logs", "timing", "deploy")
"""The optional adapter components that raftfleet lists as missing if they are not implemented."""


def needed[Part](part: Part | None, name: str, system: System) -> Part:
    """Return ``part``, an optional adapter component that a task requires.

    Raises `TaskError` if ``part`` is None, which means that the adapter does not implement it.
    """
    if part is None:
        raise TaskError(
            Reason(
                f"the adapter of {system.name} does not implement `{name}`, which this task needs",
                Cause.ADAPTER_INCOMPLETE,
            ),
            hint=f"remove the task, or add `{name}` to the adapter as docs/extending/write-an-adapter.md explains",
        )
    return part
