"""A client is left out by default while the audit reports that the configuration cannot serve it."""

from types import SimpleNamespace

import pytest

from raftfleet.audit import load_rules
from raftfleet.domain.audit import AuditFinding, Evidence
from raftfleet.features.messaging import run as messaging_run
from raftfleet.products import product_sections
from raftfleet.session import feature_run
from raftfleet.systems import system_named
from tests.features.endpoints.test_run import endpoints_of
from tests.features.messaging.test_run import messaging_of, session_with

FINDING = AuditFinding(
    rule="unreplicated-topics",
    kind="data",
    critical=False,
    nodes=("n1",),
    evidence=(Evidence(("n1",), "the default is 1"),),
    consequence="a topic is unavailable",
    fix="",
)
REASON = (
    "the default is 1, so a topic is unavailable. "
    "To run the client anyway, pass `--ignore-finding unreplicated-topics`"
)


@pytest.fixture
def audits(monkeypatch, tmp_path):
    """Make every audit report `FINDING`, and return the rules of each audit."""
    audited = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("raftfleet.products.robustmq.adapter.check_cluster", lambda _: None)
    monkeypatch.setattr(feature_run, "collect", lambda _, rules: audited.append([*rules.rules]))
    monkeypatch.setattr(feature_run, "evaluate", lambda *_: SimpleNamespace(findings=[FINDING]))
    return audited


def control_of(session):
    nodes = session.fleet.nodes
    cluster = SimpleNamespace(settings=SimpleNamespace(nodes=nodes), simulated=list)
    return SimpleNamespace(system=session.fleet.system, nodes=nodes, cluster=cluster)


@pytest.mark.parametrize(
    ("variables", "is_left_out"),
    [({}, True), ({"raft_ignore_findings": "unreplicated-topics"}, False)],
)
def test_the_standard_client_is_left_out_with_the_reason(audits, tmp_path, variables, is_left_out):
    client = {"address": "127.0.0.1:1"}
    with session_with(
        tmp_path, raft_system="robustmq", raft_standard_client=client, **variables
    ) as session:
        feature, control = endpoints_of(session), control_of(session)
        notes = [*feature.omissions(control)]
        if is_left_out:
            drill = SimpleNamespace(leaves="running", expects=(), writes=True)
            assert feature.join(control, drill)._start() == REASON
    assert [note.partition("because ")[2] for note in notes] == [REASON] * is_left_out
    assert audits == [["unreplicated-topics"]] * is_left_out


@pytest.mark.parametrize(
    ("variables", "running"),
    [({"all_messaging": True}, ["kafka"]), ({"raft_messaging_clients": "mqtt"}, ["mqtt"])],
)
@pytest.mark.usefixtures("audits")
def test_a_messaging_client_is_left_out_unless_it_was_requested(
    tmp_path, monkeypatch, variables, running
):
    monkeypatch.setattr(messaging_run, "DrillMessaging", lambda selection, *_: selection)
    with session_with(tmp_path, raft_system="robustmq", **variables) as session:
        selection = messaging_of(session).join(control_of(session), None)
    assert [workload.name for workload in selection.workloads] == running
    assert (REASON in [each.reason for each in selection.omitted]) == ("mqtt" not in running)


@pytest.mark.parametrize("product", product_sections("doomed_clients"))
def test_a_product_names_its_own_clients_and_rules(product):
    system = system_named(product)
    for client, names in product_sections("doomed_clients")[product].items():
        assert client in {"standard", *system.messaging}
        assert {*names} <= load_rules(system, ()).rules.keys()
