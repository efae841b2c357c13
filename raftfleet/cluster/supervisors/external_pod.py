"""Runs a node as a static pod of the kubelet, with ``raft_static_pod: MANIFEST`` in the inventory.

The kubelet starts again whatever ends, for as long as the pod's manifest lies in its folder. So a node
that is to stay down has its manifest taken aside, by a rename: it comes back as it was. That needs
root, and so do the certificates of such nodes.
"""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import datetime
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Final

from raftfleet.errors import UsageError

from .external import ExternalSupervisor, OutputLine

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.systems.protocol import Node, System

__all__ = ["IN_MANIFEST", "ExternalPod"]

_HERE: Final = Path(__file__)
_PATH: Final = re.compile(r"(/[\w@+:-][\w@+:.-]*){3,}", re.ASCII)
_AS_ROOT: Final = r"/bin/sh -c \*"
IN_MANIFEST: Final = _HERE.with_name("in_manifest.sh").read_text(encoding="utf-8")
"""The shell function that tells whether a process is the one of a manifest."""


class ExternalPod(ExternalSupervisor):
    """The static pod of a node, by the path of its manifest."""

    variable = "raft_static_pod"
    only_root = True
    no_output = "log in as root, or let sudo allow everything"
    starts_within = 60.0  # after crashes the kubelet waits before it starts a container again
    functions = IN_MANIFEST + _HERE.with_suffix(".sh").read_text(encoding="utf-8")

    def __init__(self, system: System, node: Node, cluster: str, root: str = "") -> None:
        super().__init__(system, node, cluster, root)
        self.manifest = str(node.variables[self.variable])
        if not _PATH.fullmatch(self.manifest):
            raise UsageError(
                f"{node.name}: {self.variable} wants the path of a manifest, not {self.manifest!r}",
                hint="for example /etc/kubernetes/manifests/NAME.yaml",
            )
        path = PurePosixPath(self.manifest)
        uses = ("start", "stop", "kill", "pause", "resume")
        self.root_commands = dict.fromkeys(uses, _AS_ROOT)
        self.variables = {
            **self.variables,
            "manifest": self.manifest,
            "aside": str(path.parents[1] / f"raftfleet-{path.name}"),
            "move_manifest": _HERE.with_name("move_manifest.sh").read_text(encoding="utf-8"),
            "programs": "|".join(system.discovery.programs) if system.discovery else "",
            "pause_command": "/bin/sh -c 'kill -STOP $0' $life_pid",
            "resume_command": "/bin/sh -c 'kill -CONT $0' $life_pid",
        }

    def planned(self, use: str) -> str:
        """Return which pod it is: root's shell does several things for each."""
        return f"{use} {self}"

    def output_lines(self, printed: str) -> Iterator[OutputLine]:
        """Read the lines of a container's log: time, stream, F or P for a part of a line, and text."""
        found, begun = {}, ""
        for line in printed.splitlines():
            stamp, _, rest = line.partition(" ")
            _, _, rest = rest.partition(" ")
            tag, _, text = rest.partition(" ")
            begun += text
            if tag.startswith("P"):
                continue
            with suppress(ValueError):
                time = datetime.fromisoformat(stamp).timestamp()
                found[stamp, begun] = OutputLine(time, "INFO", "", begun)
            begun = ""
        yield from sorted(found.values(), key=lambda one: one.time)

    def __str__(self) -> str:
        return f"the static pod of {self.manifest}"
