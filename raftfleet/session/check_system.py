"""Try a system's description on its running cluster, part by part."""

from __future__ import annotations

from secrets import token_hex
from typing import TYPE_CHECKING

from raftfleet.errors import RaftfleetError, SourceError, UsageError
from raftfleet.inventory import mark_of
from raftfleet.systems.described import Described
from raftfleet.systems.described.trial import (
    Tried,
    try_logs,
    try_settings,
    try_status,
    try_timing,
    try_writes,
)

from .privileges import rights_lacking

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.cluster import Cluster

    from .session import Session

__all__ = ["check_system"]


def check_system(session: Session, name: str) -> Iterator[Tried]:
    """Yield what comes of each part; keys that are written for that are removed again.

    Raises `UsageError` when the inventory's system is another one, or has no description, and the
    errors of the description itself.
    """
    control = session.control()
    system = control.system
    if system.name != name:
        raise UsageError(
            f"the inventory says that its nodes are {system.name}, not {name}",
            hint=f"raft_system: {name} in the inventory says so, or -e raft_system={name}",
        )
    if not isinstance(system, Described):
        raise UsageError(
            f"{name} has an adapter in Python, and no description that could be tried",
            hint="docs/adding-a-system.md says how adapters are tested",
        )
    lacking = [one for one in rights_lacking(control, ()) if one.use == "ask"]
    for one in lacking:
        yield Tried("hosts", problem=SourceError(str(one), None, hint=one.hint))
    if not lacking:
        yield from _parts(system, control.cluster)


def _parts(system: Described, cluster: Cluster) -> Iterator[Tried]:
    accesses = {name: cluster.access(name) for name in cluster.names}
    yield from try_status(system, accesses)
    yield from try_settings(system, accesses)
    if system.writes:
        yield from try_writes(system, accesses, f"raftfleet-check-{token_hex(4)}")
    if system.logs:
        for name in cluster.names:
            yield _log_of(system, cluster, name)
    for name in cluster.names:
        where = cluster.data_folder(name) or "a folder that nothing tells: `data` would name it"
        yield Tried("data", f"{name} keeps its data in {where}")
    cluster.settings.compare()
    yield from try_timing(system, cluster.settings.nodes[0])


def _log_of(system: Described, cluster: Cluster, name: str) -> Tried:
    try:
        return try_logs(system, name, cluster.latest_log(name))
    except RaftfleetError as error:
        files = system.description.logs.files if system.description.logs else ("",)
        text = f"{name}: its log cannot be read: {error.message}"
        return Tried("logs", problem=SourceError(text, mark_of(files[0]), hint=error.hint))
