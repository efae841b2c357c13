"""Test hosts built from Linux namespaces, each with its own sshd, address, disk and clocks.

``up`` creates the hosts and ``down`` removes them. Either can be killed at any point, and a later
``down`` still removes everything. Hosts outlive the process that created them. They share only the
kernel and the operating system's files with this machine. Their monotonic and boot clocks are
months ahead of this machine's, which exposes code that mixes up clocks. They are not permitted to
set the wall clock.

When root runs ``up``, hosts are created directly on this machine. For an unprivileged user they are
created inside a user namespace (a "rootless" sandbox), and a process must call ``join`` to reach
them.

The hosts are for testing and are not a security boundary. Do not install or upgrade packages on
this machine while hosts are up, because overlayfs behaviour is undefined when a lower layer
changes.
"""

from __future__ import annotations

from raftfleet.sandbox.create import running, up
from raftfleet.sandbox.lookup import exists, join, load, names
from raftfleet.sandbox.model import Init, Sandbox, SandboxHost
from raftfleet.sandbox.remove import Removed, down

__all__ = [
    "Init",
    "Removed",
    "Sandbox",
    "SandboxHost",
    "down",
    "exists",
    "join",
    "load",
    "names",
    "running",
    "up",
]
