"""RobustMQ's audit rules, on the simulator as raftfleet deploys it."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.test_existing_cluster import on
from tests.products.audited_hosts import audit

if TYPE_CHECKING:
    from tests.e2e.conftest import Fleet

pytestmark = pytest.mark.hosts

FILE = "/opt/robustmq/config/server.toml"
EDITS = "s,^grpc_port,grpc_prot,; s,key.pem,renewed.pem,; s,data/meta,data/other,"


def test_an_edited_configuration_is_found(cluster: Fleet) -> None:
    healthy = audit(cluster)
    assert healthy.findings == ()
    # The simulator belongs to no release.
    assert {entry.reason for entry in healthy.unchecked} <= {"the node reports no version"}
    on(cluster, "n2", f"sed -i.good '{EDITS}' {FILE}")
    try:
        findings = findings_of(audit(cluster))
    finally:
        on(cluster, "n2", f"mv {FILE}.good {FILE}")
    assert findings["unknown-setting"].items == ("grpc_prot",)
    assert findings["missing-file"].items[0].endswith("/renewed.pem")
    assert findings["pending-changes"].items == ("broker_network.tls_key", "data_path")
    assert findings["data-path-changed"].nodes == ("n2",)
