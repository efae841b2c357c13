"""Collects the evidence with which an apparent loss can be attributed to a client."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.state.deletions import (
    DeletionEvidence,
    Key,
    LoggedDeletion,
    ReplicaEvidence,
    ReplicatedLog,
)
from raftfleet.drills.plan.dry_run_cluster import is_predictable
from raftfleet.journal import events as ev
from raftfleet.journal.feature_events import ObjectsCreated
lazy from raftfleet.domain.state.user_data import DataObject, DataState, Usage

from .domain import apparent_losses
lazy from .reader import StateReader

__all__ = ["EvidenceCollector", "logged_deletions"]

_STRUCTURAL: Final = {"import_role", "import_tasks", "include_role", "include_tasks", "meta"}


class EvidenceCollector:
    """Tracks one drill's first writes, its faults and the user's tasks, and reads each replica."""

    _before: DataState

    def __init__(self, reader: StateReader) -> None:
        self._reader = reader
        self._creates: list[tuple[float, str, str]] = []
        self._markers: list[str] = []
        self._logged: set[LoggedDeletion] = set()
        self._has_begun = False
        self._user_tasks: dict[int, str] = {}
        self._commands: dict[str, None] = {}
        self._disturbed, self._restarted, self._ever_restarted = (set[str]() for _ in range(3))
        self._lost_earlier = defaultdict[str, set["Key"]](set)

    def note(self, event: ev.Event) -> None:
        """Process an event of the drill."""
        match event:
            case ev.WriteEnded(outcome="ok") if event.key == event.value:
                self.note_creation("key", event.key, event.sent)
            case ObjectsCreated():
                self.note_creation(event.prefix, event.prefix, event.since)
            case ev.NodeStopIntent() | ev.NodeExited() | ev.NodeStarted() | ev.NodeWiped():
                for nodes in (self._disturbed, self._restarted, self._ever_restarted):
                    nodes.add(event.node)
            case ev.FaultIntent():
                self._disturbed.update(event.targets)
            case ev.OperationBegan():
                self._disturbed.add(event.node)
            case _:
                self._note_command(event)

    def note_creation(self, source: str, name: str, sent: float) -> None:
        """Keep the name of an acknowledged test key or test object, which can serve as a marker."""
        if name and not self._has_begun:
            self._creates.append((sent, source, name))

    def _note_command(self, event: ev.Event) -> None:
        match event:
            case ev.TaskStarted():
                if not is_predictable(
                    {event.module.removeprefix("ansible.builtin.")} - _STRUCTURAL
                ):
                    self._user_tasks[event.task] = f"the drill's `{event.module}` task"
            case ev.TaskResult() if event.task in self._user_tasks and event.status != "skipped":
                self._commands[self._user_tasks[event.task]] = None
            case ev.UpgradeBegan():
                self._commands["the upgrade"] = None
            case ev.AfterStartEnded() if event.step != "unseal":
                self._commands[f"the step `{event.step}`"] = None

    @property
    def restarted(self) -> tuple[str, ...]:
        """The nodes that have stopped or started during the drill."""
        return tuple(sorted(self._ever_restarted))

    def user_commands(self) -> tuple[str, ...]:
        """Return the user's tasks and hooks that the drill has run."""
        hooks = self._reader.hooks(self._ever_restarted)
        return (*self._commands, *(hook for node in hooks for hook in hooks[node]))

    def begin(self, before: DataState, read_until: float) -> None:
        """Choose a marker of each source among the writes that followed the reading of ``before``."""
        self._before, self._has_begun = before, True
        first = {source: name for sent, source, name in self._creates[::-1] if sent >= read_until}
        self._markers = [first[source] for source in sorted(first, key="key".__ne__)]

    def verify_disturbed(self, state: DataState) -> None:
        """Compare the nodes of a finished step with ``state``, so that they can confirm later deletions."""
        if not self._markers or self._commands:
            return
        shared = apparent_losses(self._before, state)
        for node, data in self._reader.local_data({*self._disturbed}).items():
            if data.listed_by and data.failed_readings <= self._before.failed_readings:
                self._lost_earlier[node] |= apparent_losses(self._before, data) - shared
                self._disturbed.discard(node)
                self._restarted.discard(node)

    def collect(
        self, state: DataState, nodes: Collection[str], usage: Usage | None = None
    ) -> DeletionEvidence:
        """Return the evidence of these replicas about the apparent losses in ``state``."""
        marker = next(iter(self._markers), "")
        if not marker or self._commands:
            return DeletionEvidence(marker=marker, commands=(*self._commands,))
        logs, commands = self._reader.logs(nodes, self._markers, self._ever_restarted)
        losses, replicas = apparent_losses(self._before, state, usage), {}
        # A replica's small decrease does not confirm a large loss.
        small = losses - apparent_losses(self._before, state)
        earlier = {entry.key: entry for entry in self._before.objects}
        remaining = {entry.key for entry in state.objects}
        local_data = self._reader.local_data(logs)
        for node, replica in logs.items():
            local = {entry.key: entry for entry in local_data[node].objects}
            alike = {key for key in losses if (key in local) == (key in remaining)}
            lost = alike & apparent_losses(self._before, local_data[node])
            if small:
                lost |= alike & small & apparent_losses(self._before, local_data[node], usage)
            unproven = (alike - lost) & earlier.keys() & local.keys()
            consistent = (key for key in unproven if _agrees_with_loss(earlier[key], local[key]))
            replicas[node] = replace(
                replica,
                lost=tuple(sorted(lost)),
                consistent=tuple(sorted(consistent)),
                disturbed=node in self._disturbed,
                restarted=node in self._restarted,
                lost_earlier=tuple(sorted(self._lost_earlier[node] & losses)),
            )
        self._read_server_logs(replicas, losses)
        logged = tuple(sorted(self._logged))
        return DeletionEvidence(marker=marker, commands=commands, replicas=replicas, logged=logged)

    def _read_server_logs(self, replicas: Mapping[str, ReplicaEvidence], losses: set[Key]) -> None:
        """Keep the logged requests for these losses, because a rotation can remove their lines."""
        lost = [entry for entry in self._before.objects if entry.key in losses]
        for node, replica in replicas.items():
            if any(entry.kind in replica.log.deletion_lines for entry in lost):
                requests = logged_deletions(self._reader.server_log(node), replica.log)
                self._logged.update(r for r in requests if any(map(r.concerns, lost)))


def _agrees_with_loss(old: DataObject, new: DataObject) -> bool:
    """Return whether a replica's count is low, or a restart has replaced it with an older estimate.

    InnoDB saves its estimates only some seconds after a change.
    """
    half = (old.durable or 0) / 2
    if new.is_estimated and new.epoch not in old.by_epoch and (new.stored or 0) >= half > 0:
        return True
    return new.count is not None and new.count < half


def logged_deletions(text: str, log: ReplicatedLog) -> Iterator[LoggedDeletion]:
    """Yield the clients' deletions that a server log reports."""
    for kind, pattern in log.deletion_lines.items():
        for match in re.finditer(pattern, text):
            position = int(match.groupdict().get("position") or 0)
            yield from (LoggedDeletion(kind, name, position) for name in match["name"].split(", "))
