"""Determines the settings that nodes run with, from their last deployment and their own reports."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from raftfleet.journal.events import SettingsDiffer
from raftfleet.systems.protocol import AccessError, UnsentError

from .concurrently import on_each
from .start_script import Deployed, describe_differences, differences

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.journal import Recorder
    from raftfleet.journal.values import Timing
    from raftfleet.systems.protocol import Access, Node, System

    from .host_shell import HostShell
    from .logs import NodeLogs

__all__ = ["NodeSettings", "timing_unsaid", "wait_timeout"]

_TIMEOUT = 5.0
_ELECTIONS = 3
_SLACK = 15.0
_AT_LEAST = 60.0


def wait_timeout(timing: Timing | None) -> float:
    """Return the default timeout of waits in seconds: a few elections, and some slack."""
    reaction = timing.predict(_ELECTIONS, survivors_behind=True, silent=True).hi if timing else 0.0
    return max(_AT_LEAST, reaction + _SLACK)


class NodeSettings:
    """The effective settings of a cluster's nodes, which `compare` reads from hosts and nodes.

    ``nodes`` are the nodes with these settings applied. ``wait_timeout`` is the default timeout of
    waits in seconds, derived from the election timing.
    """

    def __init__(
        self,
        system: System,
        nodes: Sequence[Node],
        shells: Mapping[str, HostShell],
        accesses: Mapping[str, Access],
        logs: Mapping[str, NodeLogs],
        recorder: Recorder,
    ) -> None:
        self._system = system
        self._inventory = self.nodes = tuple(nodes)
        self._names = tuple(shells)
        self._shells = shells
        self._accesses = accesses
        self._logs = logs
        self._recorder = recorder
        self.wait_timeout = wait_timeout(self.timing)

    @property
    def timing(self) -> Timing | None:
        """The election timing of the cluster, or None if it is unknown."""
        timing = self._system.timing
        return timing.elections(self.nodes[0]) if timing else None

    @property
    def timing_unsaid(self) -> str:
        """Advice on configuring the election timing if it is unknown, otherwise ""."""
        return timing_unsaid(self._system, self.nodes[0])

    def compare(self) -> tuple[str, ...]:
        """Read the effective settings, then record and return their differences from the inventory.

        Nodes restart with their deployed settings, so these determine the timing. Settings that
        running
        nodes report fill in values that the inventory omits. Unresponsive nodes are skipped.
        """
        return (*self._compare_deployed(), *self.compare_running())

    def compare_running(self) -> tuple[str, ...]:
        """Like `compare`, but only with the settings that running nodes report."""
        texts = tuple(self._compare_running())
        self.wait_timeout = wait_timeout(self.timing)
        return texts

    def as_running(self, name: str) -> Node:
        """Return a node completed with the settings that it reports now, if it responds."""
        told: Mapping[str, object] = {}
        with suppress(AccessError):
            told = self._system.own_settings(self._accesses[name], timeout=_TIMEOUT)
        node = next(one for one in self.nodes if one.name == name)
        return replace(node, variables={**told, **node.variables})

    def _compare_deployed(self) -> Iterator[str]:
        """Read the settings with which the hosts start the nodes, and yield the differences."""
        found: dict[str, Deployed] = {}

        def read(name: str) -> None:
            if there := Deployed.on(self._shells[name], self._system, self._inventory):
                found[name] = there

        on_each(self._names, read)
        differing = {name: found[name].differences for name in self._names if name in found}
        yield from self._differ(differing, "`raftfleet up` to apply it")
        deploy = self._system.deploy
        self.nodes = tuple(
            deploy.as_started(node, found[node.name].environment)
            if deploy and node.name in found
            else node
            for node in self._inventory
        )

    def _compare_running(self) -> Iterator[str]:
        """Query the running nodes for their settings, and yield the differences."""
        told: dict[str, Mapping[str, object]] = {}
        errors: dict[str, str] = {}

        def ask(name: str) -> None:
            try:
                told[name] = self._system.own_settings(self._accesses[name], timeout=_TIMEOUT)
            except UnsentError:
                pass
            except AccessError as error:
                errors[name] = str(error)

        on_each(self._names, ask)
        found = {
            node.name: _contradictions(node, told.get(node.name, {})) for node in self._inventory
        }
        yield from self._differ(found, "the drill goes by the inventory, unless it leaves that out")
        if errors and not told:
            first = min(errors)
            yield self._say(
                f"no node tells its settings, so defaults count ({first}: {errors[first]})"
            )
        others = next(iter(told.values()), {})  # assume that silent nodes have the same settings
        self.nodes = tuple(
            replace(node, variables={**told.get(node.name, others), **node.variables})
            for node in self.nodes
        )
        for node in self.nodes:
            self._logs[node.name].node = node
        if told and (text := self.timing_unsaid):
            yield self._say(text)

    def _differ(self, found: Mapping[str, Sequence[str]], advice: str) -> Iterator[str]:
        """Record and yield a message for each difference in ``by_node``."""
        for names, text in describe_differences(found, advice):
            yield self._say(text, names)

    def _say(self, text: str, names: tuple[str, ...] = ()) -> str:
        self._recorder.record(SettingsDiffer(nodes=names or self._names, text=text))
        return text


def timing_unsaid(system: System, node: Node) -> str:
    """Return advice on configuring the election timing, if the system needs it and it is unknown."""
    if system.timing is None or system.timing.elections(node) is not None:
        return ""
    return system.why_lacking.get("timing", "")


def _contradictions(node: Node, told: Mapping[str, object]) -> tuple[str, ...]:
    """Describe the settings for which the node reports a different value than the inventory."""
    both = told.keys() & node.variables.keys()
    runs_with, says = (
        {name: _written(one[name]) for name in both} for one in (told, node.variables)
    )
    return tuple(differences(runs_with, says))


def _written(value: object) -> str:
    """Format a value as it would appear in an inventory, for example 2.0 as 2."""
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)
