"""Finds the node processes on a host and the units, containers or pods that run them."""

from __future__ import annotations

import re
from pathlib import PurePosixPath
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import UnreachableError
from raftfleet.record import Record
from raftfleet.transport.protocol import Command, Exited

from .host_shell import Reply, host_script, plain
from .supervisors import ExternalContainer, ExternalPod, ExternalUnit
from .supervisors.external_container import UNIT_OF_CONTAINER
from .supervisors.external_pod import IN_MANIFEST

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from raftfleet.transport.protocol import Transport

__all__ = ["RunningNode", "running_nodes"]

_TIMEOUT: Final = 20.0
_UNIT: Final = re.compile(r"/([\w@:.\\-]+\.service)(?:/|$)")
_CONTAINER: Final = re.compile(r"(?:libpod-(?:payload-)?|docker[-/])([0-9a-f]{64})")


class RunningNode(Record, frozen=True):
    """A node process that was discovered on a host.

    ``variables`` are the inventory variables that name its systemd unit, container or pod. If none
    of these was identified, ``place`` describes where the process runs. ``name`` distinguishes the
    node from other nodes on the host.
    """

    program: str
    name: str
    variables: Mapping[str, Any]
    place: str


def running_nodes(transport: Transport, programs: Iterable[str]) -> tuple[RunningNode, ...]:
    """Find the nodes on a host by looking for processes of the binaries named in ``programs``.

    Processes in the same systemd unit or container count as one node. Raises `UnreachableError` if
    the host does not respond.
    """
    names = f"set -- {' '.join(map(quote, programs))}"
    script = "\n".join([names, IN_MANIFEST, UNIT_OF_CONTAINER, host_script("running.sh")])
    outcome = transport.run(Command(script, label="running.sh"), timeout=_TIMEOUT)
    if not isinstance(outcome, Exited):
        raise UnreachableError(
            f"{transport.host}: could not list the running processes: the command did not finish",
            hint="check the SSH connection to the host, and try again",
        )
    reply = Reply.of(outcome)
    nodes: dict[str, RunningNode] = {}
    for line in reply.all("process"):
        pid, _, program = line.partition(" ")
        groups = [
            cgroup.partition(" ")[2]
            for cgroup in reply.all("cgroup")
            if cgroup.startswith(f"{pid} ")
        ]
        node = _node(pid, plain(program), groups, reply)
        nodes.setdefault(node.name, node)
    return tuple(nodes.values())


def _node(pid: str, program: str, groups: Iterable[str], reply: Reply) -> RunningNode:
    names = {id_: (how, name) for how, id_, name in map(str.split, reply.all("container"))}
    runners = dict(line.split(" ", 1) for line in reply.all("runner"))
    become = {} if "root" in reply else {"ansible_become": True}
    for its_pid, manifest in (pod.split(" ", 1) for pod in reply.all("pod")):
        if its_pid == pid:
            name = PurePosixPath(manifest).stem
            return RunningNode(program, name, {ExternalPod.variable: manifest, **become}, "")
    for group in groups:
        container, unit = _CONTAINER.search(group), _UNIT.search(group)
        if container and container[1] in names:
            how, name = names[container[1]]
            needed: dict[str, Any] = become if how == "sudo" else {}
            if runner := runners.get(container[1]):
                needed = {ExternalUnit.variable: runner, **become}
            return RunningNode(program, name, {ExternalContainer.variable: name, **needed}, "")
        if container:
            return RunningNode(program, pid, {}, f"in the container {container[1][:12]}")
        if unit and "/user.slice/" not in group and f"{pid} {pid}" in reply.all("main"):
            name = unit[1].removesuffix(".service")
            return RunningNode(program, name, {ExternalUnit.variable: unit[1], **become}, "")
    return RunningNode(program, pid, {}, "outside any systemd unit or container")
