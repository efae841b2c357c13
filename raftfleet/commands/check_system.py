"""Tests a YAML system description (`systems/NAME.yml`) against a running cluster."""

from collections.abc import Iterator
from secrets import token_hex

from raftfleet.drills.preflight.privileges import privileges_missing_for
from raftfleet.errors import RaftfleetError, SourceError, UsageError
from raftfleet.inventory import mark_of
from raftfleet.systems.described import Described
from raftfleet.systems.described.trial import (
    TrialResult,
    try_after_start,
    try_logs,
    try_settings,
    try_status,
    try_timing,
    try_writes,
)
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.session.session import Session

__all__ = ["check_system"]


def check_system(session: Session, name: str) -> Iterator[TrialResult]:
    """Test a product's YAML description on the running cluster, and yield a result per section.

    The description, `systems/NAME.yml`, tells raftfleet how to query and write to the product. Keys
    that the test writes are deleted afterwards. Raises `UsageError` if the inventory selects a
    product other than ``name``, or if the product has a Python adapter instead of a description.
    """
    control = session.control()
    system = control.system
    if system.name != name:
        raise UsageError(
            f"cannot check {name}: the inventory's raft_system is {system.name}, not {name}",
            hint=f"set raft_system: {name} in the inventory, or pass -e raft_system={name}",
        )
    if not isinstance(system, Described):
        raise UsageError(
            "`check-system` tests only products that a systems/NAME.yml file defines, "
            f"but {name} is implemented as a Python adapter",
            hint="docs/extending/write-an-adapter.md explains how to test an adapter",
        )
    missing = [
        privilege for privilege in privileges_missing_for(control, ()) if privilege.use == "ask"
    ]
    for privilege in missing:
        yield TrialResult("hosts", problem=SourceError(str(privilege), None, hint=privilege.hint))
    if not missing:
        yield from _parts(system, control.cluster)


def _parts(system: Described, cluster: Cluster) -> Iterator[TrialResult]:
    accesses = {name: cluster.access(name) for name in cluster.names}
    yield from try_status(system, accesses)
    yield from try_settings(system, accesses)
    if system.writes:
        yield from try_writes(system, accesses, f"raftfleet-check-{token_hex(4)}")
    if system.logs:
        for name in cluster.names:
            yield _log_of(system, cluster, name)
    for name in cluster.names:
        where = ", ".join(cluster.data_folders(name))
        where = where or "an unknown directory: set `data` in the description"
        yield TrialResult("data", f"{name} keeps its data in {where}")
    cluster.settings.compare()
    yield from try_after_start(system, cluster.settings.nodes[0])
    yield from try_timing(system, cluster.settings.nodes[0])


def _log_of(system: Described, cluster: Cluster, name: str) -> TrialResult:
    try:
        return try_logs(system, name, cluster.latest_log(name))
    except RaftfleetError as error:
        files = system.description.logs.files if system.description.logs else ("",)
        text = f"{name}: its log cannot be read: {error.message}"
        return TrialResult("logs", problem=SourceError(text, mark_of(files[0]), hint=error.hint))
