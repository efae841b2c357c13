"""Deletes the data of a node that was started by hand, for a clean start of its cluster.

Its directories have no marker file, and can hold the user's other files. Only the entries that the
product creates are deleted, as the node's user, in the directories that its configuration names.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import msgspec

from raftfleet.cluster.hosts.host_shell import HostShell, plain
from raftfleet.cluster.supervisors import ExternalCommands, external_supervisor
from raftfleet.errors import NodeError
from raftfleet.products import product_sections
lazy from raftfleet.cluster.inspection.discovery import read_setup
lazy from raftfleet.systems.protocol import Node, System

__all__ = ["own_data_patterns", "wipe_obstacle", "wipe_own_data"]

_TIMEOUT: Final = 120.0


class _CleanStart(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The section `clean_start` of a product's `product.yml`.

    Attributes:
        data: Globs for the product's entries in the main data directory.
        other_data: Globs for its entries in the other data directories.
        obstacle: A pattern for a setting with which an empty node cannot form a new cluster, or
            that moves its data elsewhere. Its group is quoted in the error.
    """

    data: tuple[str, ...] = ()
    other_data: tuple[str, ...] = ()
    obstacle: str = "(?!)"


def wipe_obstacle(system: System, node: Node) -> str:
    """Return why raftfleet never deletes an externally managed node's data, or "" if it can."""
    supervisor = external_supervisor(system, node, "")
    if supervisor is None:
        return ""
    if not (isinstance(supervisor, ExternalCommands) and supervisor.manual):
        return f"{node.name} is externally managed ({supervisor}), so its data is never emptied"
    if not _clean_start(system).data:
        return f"raftfleet cannot form a new {system.name} cluster, so the data of {node.name} is never emptied"
    return ""


def own_data_patterns(system: System, node: Node) -> list[str]:
    """Return the globs for everything that `wipe_own_data` deletes."""
    product, (main, *others) = _clean_start(system), _directories(system, node)
    patterns = [f"{main}/{entry}" for entry in product.data]
    return patterns + [f"{other}/{entry}" for other in others for entry in product.other_data]


def wipe_own_data(system: System, shell: HostShell, *, check: bool) -> tuple[str, ...]:
    """Delete a stopped node's data, and return the directories that had some.

    Raises `NodeError` and deletes nothing unless the data is evidently the node's own. With
    ``check``, it only does that test, and the node can be running.
    """
    node, product = shell.node, _clean_start(system)
    if obstacle := wipe_obstacle(system, node):
        raise NodeError(obstacle)
    directories = _directories(system, node)
    _require_configured(system, shell, directories)
    reply = (shell.ask if check else shell.change)(
        "wipe_own.sh",
        *directories,
        timeout=_TIMEOUT,
        data=" ".join(product.data),
        other_data=" ".join(product.other_data),
        deletes="" if check else "yes",
    )
    if "refused" in reply:
        raise _refusal(node, reply.last("refused"), "delete the data yourself, or omit --clean")
    return tuple(dict.fromkeys(reply.all("wiped")))


def _require_configured(system: System, shell: HostShell, directories: Sequence[str]) -> None:
    """Raise `NodeError` unless the node's next start uses these directories, and can form a cluster."""
    node, setup = shell.node, read_setup(system, shell, _TIMEOUT)
    process = setup.planned
    if setup.unread or not system.discovery:
        reason = f"cannot read {', '.join(setup.unread) or 'its configuration'}"
        raise _refusal(node, reason, "make the file readable for the login user")
    variables = {**node.variables, **system.discovery.variables(process)}
    configured = _directories(system, replace(node, variables=variables))
    if configured != directories:
        reason = f"the inventory has the data directories {', '.join(directories)}, but its configuration has {', '.join(configured)}"
        raise _refusal(node, reason, "run `raftfleet init` again")
    environment = map("=".join, process.environment.items())
    settings = "\n".join([*process.arguments, *environment, *process.files.values()])
    if match := re.search(_clean_start(system).obstacle, settings):
        reason = f"a clean start is not possible with `{' '.join(match[1].split())}`"
        raise _refusal(
            node, reason, "start it without that setting, and run `raftfleet init` again"
        )


def _clean_start(system: System) -> _CleanStart:
    return msgspec.convert(product_sections("clean_start").get(system.name, {}), _CleanStart)


def _directories(system: System, node: Node) -> list[str]:
    return [system.data_folder(node), *system.other_data_folders(node)]


def _refusal(node: Node, reason: str, hint: str) -> NodeError:
    return NodeError(f"{node.name} was not wiped: {plain(reason)}", hint=hint)
