"""What the supervisors of nodes that others deployed have in common."""

from __future__ import annotations

from functools import cached_property
from pathlib import Path
from shlex import quote
from types import MappingProxyType
from typing import TYPE_CHECKING, ClassVar

from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from raftfleet.systems.protocol import Node, System

__all__ = ["ExternalSupervisor", "OutputLine", "by_sudo"]

_COMMON = "".join(
    Path(__file__).with_name(name).read_text(encoding="utf-8")
    for name in ("unit_stamp.sh", "external.sh")
)


_BY_RIGHT = (
    "setpriv --reuid $(id -un) --regid $(id -gn) --init-groups "
    "--inh-caps +$right --ambient-caps +$right --"
)
"""Runs any command as the login user with one more capability; see `cluster/sudoers.py` for what that grants."""


class OutputLine(Record, frozen=True):
    """A line that a node printed.

    ``time`` (Unix time), ``level`` and ``target`` (the part of the program) are its supervisor's.
    """

    time: float
    level: str
    target: str
    text: str


def by_sudo(variables: Mapping[str, object]) -> bool:
    """Whether what needs root is run by sudo."""
    become = variables.get("ansible_become")
    return become is True or str(become).lower() in {"yes", "true", "1", "on"}


class ExternalSupervisor:
    """A node that others deployed: it is stopped and started by their means, and never changed.

    Our scripts run as the login user. Only what needs it is run by sudo (``ansible_become``), one
    command at a time, so that sudoers can list these commands. ``variable`` is the inventory
    variable that makes a node one of this kind.

    ``root_commands`` are these commands: what each is for (``start``, ``stop``, ``kill``, ``pause``,
    ``resume``) -> a shell line. The functions run them as ``$start_command`` and so on.
    `fault_commands` are those of faults that are the same for all. `cluster/privileges.py` asks sudo about
    both. ``only_root``: without ansible_become nobody else can run them either.

    ``output_file`` is where the node's output goes, if that is a file. ``no_output`` is what to do
    when the output cannot be read. Without ``keeps_output`` only such a file shows it. ``starts_within``
    is how many seconds may pass until its process is there.
    """

    foreign = True
    only_root = False
    root_commands: Mapping[str, str] = MappingProxyType({})
    no_output = "docs/attach.md says which right is needed"
    keeps_records = False
    keeps_output = True
    starts_within = 8.0
    variable: ClassVar[str]
    functions: str

    def __init__(self, system: System, node: Node, cluster: str, root: str = "") -> None:
        del cluster, root
        self.output_file = str(node.variables.get("raft_output_file") or "")
        self.functions = _COMMON + type(self).functions
        self.variables: Mapping[str, str] = {
            "by_sudo": "yes" if by_sudo(node.variables) else "",
            "by_right": _BY_RIGHT,
            "start_wait": str(round(self.starts_within * 100)),
        }
        self._system, self._node = system, node

    @cached_property
    def fault_commands(self) -> Mapping[str, str]:
        """The commands of faults; only a node whose setup is known has them."""
        rights = {"network": "net_admin", "load": "sys_nice", "trace": "sys_ptrace"}
        if self._system.processes[1:]:
            rights["process"] = "kill"
        found = {use: _BY_RIGHT.replace("$right", one) + r" \*" for use, one in rights.items()}
        if data := self._system.data_folder(self._node):
            file = f'"$(on_host {quote(data)})/raftfleet-full-disk"'
            found |= {
                "hold": f"tee -a {file}",
                "fill": rf"fallocate {file} -l \*",  # sudo-rs accepts * only as the last word
                "free": f"rm -f {file}",
            }
        return found

    def planned(self, use: str) -> str:
        """Return what a plan says of how the node is stopped, killed or started."""
        return self.root_commands.get(use, f"{use} {self}")

    def output_lines(self, printed: str) -> Iterator[OutputLine]:
        """Read what ``print_output`` printed on the host."""
        raise NotImplementedError
