"""The base class for controlling externally managed nodes: units, containers and static pods."""

from collections.abc import Iterator, Mapping
from functools import cached_property
from pathlib import Path
from shlex import quote
from typing import ClassVar

from raftfleet.cluster.hosts.pace import START_TIMEOUT, configured_seconds
from raftfleet.inventory.booleans import as_boolean
from raftfleet.transport.sudo import ROOT_IF_PERMITTED
from raftfleet.util.record import Record
lazy from raftfleet.systems.protocol import Node, System

__all__ = ["ExternalSupervisor", "OutputLine", "by_sudo", "user_with_sudo"]

_COMMON = "".join(
    Path(__file__).with_name(name).read_text(encoding="utf-8")
    for name in ("unit_stamp.sh", "external.sh")
)


_WITH_CAPABILITY = (
    "setpriv --reuid $(id -un) --regid $(id -gn) --init-groups "
    "--inh-caps +$right --ambient-caps +$right --"
)
"""The sudo command prefix that runs a command as the login user with one extra Linux capability."""


class OutputLine(Record, frozen=True):
    """A line of a node's stdout or stderr.

    ``time`` (Unix time), ``level`` and ``target`` (the logging component) come from the service
    that captured the line, such as journald.
    """

    time: float
    level: str
    target: str
    text: str


def by_sudo(variables: Mapping[str, object]) -> bool:
    """Return whether commands that need root run through sudo (`ansible_become`)."""
    become = variables.get("ansible_become")
    return bool(as_boolean(become))


def user_with_sudo(variables: Mapping[str, object]) -> str | None:
    """Return the `become` user for a script that needs root for some of its commands.

    If sudo permits all commands, the whole script runs as root. All faults are then available, and
    the host can undo them without the controller and without storing a password. Otherwise the
    script runs as the login user and calls `sudo -n` itself.
    """
    return ROOT_IF_PERMITTED if by_sudo(variables) else None


class ExternalSupervisor:
    """Stops and starts an externally managed node, for example with `systemctl` or `podman`.

    The node's setup is never changed. raftfleet's scripts run as the login user. Only individual
    commands run through sudo (``ansible_become``), so that a sudoers file can list them.
    `cluster/inspection/privileges.py` checks that they are permitted. If sudo permits all commands, the scripts
    run as root instead.

    Attributes:
        variable: The inventory variable that selects this supervisor.
        root_commands: The shell commands for ``start``, ``stop``, ``kill``, ``pause`` and
            ``resume``. The shell functions run them as ``$start_command`` and so on.
        only_root: Whether these commands always need root, even without ``ansible_become``.
        output_file: The file that receives the node's output, if any.
        keeps_output: Whether the supervisor captures the node's output.
        takes_signal: Whether a graceful stop sends the signal that a task requests.
        no_output: The hint to show if the output cannot be read.
        starts_within: The seconds that the node's process can take to appear after a start. A
            longer `raft_start_timeout` replaces it, for example for a recovery in `ExecStartPre=`.
    """

    externally_managed = True
    only_root = False
    root_commands: Mapping[str, str] = frozendict()
    no_output = "docs/guides/privileges.md lists the required privileges"
    keeps_records = False
    keeps_output = True
    takes_signal = False
    starts_within = 8.0
    variable: ClassVar[str]
    functions: str

    def __init__(self, system: System, node: Node, cluster: str, root: str = "") -> None:
        del cluster, root
        self.output_file = str(node.variables.get("raft_output_file") or "")
        self.functions = _COMMON + type(self).functions
        self.starts_within = max(self.starts_within, configured_seconds(node, START_TIMEOUT))
        self.variables: Mapping[str, str] = {
            "by_sudo": "yes" if by_sudo(node.variables) else "",
            "by_right": _WITH_CAPABILITY,
            "start_wait": str(round(self.starts_within * 100)),
        }
        self._system, self._node = system, node

    @cached_property
    def fault_commands(self) -> Mapping[str, str]:
        """The command patterns that sudo has to allow for fault injection, keyed by purpose.

        For example, ``network`` is for network faults, and ``fill`` is for filling a disk. The
        commands for further data directories have keys such as ``fill.1``.
        """
        capabilities = {"network": "net_admin", "load": "sys_nice", "trace": "sys_ptrace"}
        if self._system.processes[1:]:
            capabilities["process"] = "kill"
        commands = {
            use: _WITH_CAPABILITY.replace("$right", capability) + r" \*"
            for use, capability in capabilities.items()
        }
        main = self._system.data_folder(self._node)
        data = [main, *self._system.other_data_folders(self._node)] if main else []
        disks = "one_per_disk " + quote("\n".join(data))
        for number in range(len(data)):
            # A directory on the file system of an earlier one repeats a command that is listed already.
            directory = (
                f'"$({disks} | head -n {number + 1} | tail -n 1)"' if number else quote(main)
            )
            file, suffix = (
                f'"$(on_host {directory})/raftfleet-full-disk"',
                f".{number}" * bool(number),
            )
            commands |= {
                f"hold{suffix}": f"tee -a {file}",
                f"fill{suffix}": rf"fallocate {file} -l \*",  # sudo-rs accepts * only as the last word
                f"free{suffix}": f"rm -f {file}",
            }
        return commands

    def planned(self, use: str) -> str:
        """Return the text that `--plan` shows for stopping, killing or starting the node."""
        return self.root_commands.get(use, f"{use} {self}")

    def output_lines(self, printed: str) -> Iterator[OutputLine]:
        """Parse the node's stdout and stderr, as journald or a container runtime captured them."""
        raise NotImplementedError
