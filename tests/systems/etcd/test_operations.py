"""An etcd snapshot counts only if it is complete, and maintenance is skipped where it cannot run."""

from __future__ import annotations

import hashlib
import json
from base64 import b64encode
from typing import TYPE_CHECKING

import pytest

from raftfleet.systems import AccessError, Ack, Refused, system_named
from raftfleet.systems.protocol import Answer
from raftfleet.testing.recorded_access import RecordedAccess
from tests.systems.described.examples import node

if TYPE_CHECKING:
    from raftfleet.systems.protocol import MaintenanceOperation


@pytest.fixture
def snapshot() -> MaintenanceOperation:
    return next(each for each in system_named("etcd").maintenance if each.name == "snapshot")


def responding(path: str, *messages: object, status: int = 200, **variables: str) -> RecordedAccess:
    answer = Answer(status, {}, "\n".join(map(json.dumps, messages)).encode())
    return RecordedAccess(node("n1", **variables), {("client", f"/v3/{path}"): answer})


def chunk(blob: bytes) -> dict[str, object]:
    return {"result": {"blob": b64encode(blob).decode()}}


def test_a_snapshot_is_verified_against_its_checksum(snapshot: MaintenanceOperation) -> None:
    path, checksum = "maintenance/snapshot", chunk(hashlib.sha256(b"ab").digest())
    assert snapshot.run(responding(path, chunk(b"a"), chunk(b"b"), checksum), timeout=30) == Ack()
    assert isinstance(snapshot.run(responding(path, chunk(b"a"), checksum), timeout=30), Refused)
    with pytest.raises(AccessError, match="disk error"):
        snapshot.run(responding(path, chunk(b"a"), {"error": "disk error"}), timeout=30)


def test_a_large_snapshot_is_not_downloaded(snapshot: MaintenanceOperation) -> None:
    at = responding("maintenance/status", {"dbSize": "41000000"})
    assert "up to 40 MB" in snapshot.why_unavailable(at, timeout=30)


def test_a_user_without_the_root_role_runs_no_operation() -> None:
    etcd, denied = system_named("etcd"), {"message": "etcdserver: permission denied"}
    at = responding("auth/role/list", denied, status=403, etcd_user="drills")
    assert etcd.switchover
    for command in (etcd.switchover, *etcd.maintenance):
        assert "does not have the role `root`" in command.why_unavailable(at, timeout=30)
