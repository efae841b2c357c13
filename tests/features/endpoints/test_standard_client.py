"""The standard client is derived from the nodes, leads the verdict, and never prevents a drill."""

import sys
import threading
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest
import yaml
from msgspec import structs

from raftfleet.errors import UsageError
from raftfleet.features.endpoints import events as ev
from raftfleet.features.endpoints.result import Endpoints
from raftfleet.features.endpoints.workload import standard_traffic
from raftfleet.features.endpoints.workload.connection import Connection
from raftfleet.features.endpoints.workload.standard_traffic import StandardTraffic
from raftfleet.journal import Journal, Recorder, read_journal
from raftfleet.journal.events import DrillStarted
from raftfleet.judge.report import junit_xml
from raftfleet.judge.verdict import Severity, judge
from raftfleet.project.audit_settings import application_hosts
from raftfleet.session import RunOptions, Session
from raftfleet.systems.client import StandardSettings
from raftfleet.testing.journal import Story
from raftfleet.util import redaction
from raftfleet.util.clock import SystemClock
from raftfleet.workload import Refused, Unknown
from raftfleet.workload.connection import Connector
from tests.compatibility.surface import RUN
from tests.features.endpoints.story import BOTH, ERROR, EndpointStory
from tests.features.endpoints.test_checks import rows
from tests.features.endpoints.test_run import endpoints_of
from tests.features.endpoints.test_traffic import PATIENT, Fake, Server, endpoint_of

ADVICE = "It waited for the old leader"


@pytest.fixture
def configured(tmp_path, monkeypatch):
    """Return a function that returns the feature for an inventory, and its nodes. It contacts none."""
    monkeypatch.setattr(redaction, "_concealed", set())
    monkeypatch.chdir(tmp_path)

    def load(system, **variables):
        hosts = {f"n{n}": {"ansible_host": f"127.0.0.{n}", "raft_node_id": n} for n in (1, 2)}
        variables = {"raft_system": system, "raft_standard_client": True, **variables}
        path = tmp_path / "hosts.yml"
        path.write_text(yaml.safe_dump({"raft": {"hosts": hosts, "vars": variables}}))
        with Session(RunOptions(name="test", inventories=[path], keep=False)) as session:
            return endpoints_of(session), session.fleet.nodes

    return load


@pytest.mark.parametrize(
    ("system", "variables", "address", "options"),
    [
        ("galera", {"galera_port": 1}, "A1:1,A2:1", {}),
        ("nats", {}, "A1:4222,A2:4222", {}),
        ("patroni", {}, "postgresql://A1:5432,A2:5432/?target_session_attrs=read-write", {}),
        ("redis", {"redis_sentinels": ["::1"]}, "redis+sentinel://[::1]:26379/mymaster", {}),
        ("vault", {"vault_token": "made-up", "vault_test_path": "kv"}, "A1:8200,A2:8200/kv", {"token": "made-up"}),
        ("zookeeper", {}, "A1:2181,A2:2181", {}),
    ],
)  # fmt: skip
def test_the_address_and_the_login_come_from_the_nodes(
    configured, system, variables, address, options
):
    feature, nodes = configured(system, **variables)
    endpoint = feature.standard_client().endpoint(nodes, "n2")
    target = endpoint.client(endpoint.target).target
    assert (target.address, target.options) == (address.replace("A", "127.0.0."), options)
    assert target.standard.first[0] == "127.0.0.2"


def test_init_names_everything_that_is_missing(configured, monkeypatch):
    monkeypatch.setitem(sys.modules, "psycopg", None)
    feature, nodes = configured("patroni")
    feature.check()
    (note,) = feature.omissions(SimpleNamespace(nodes=nodes))
    assert "pip install 'raftfleet[postgresql]'" in note
    assert "`raft_standard_client: {options: {user: USER, password: PASSWORD" in note
    assert "{via: HOST}" in note
    assert not feature.standard_client().is_configured(nodes)


@pytest.mark.parametrize(("via", "is_configured"), [("ssh", True), ("direct", False)])
def test_loopback_addresses_on_one_host_need_only_a_tunnel(configured, via, is_configured):
    feature, nodes = configured("zookeeper", raft_address="127.0.0.1", raft_client_via=via)
    assert not feature.standard_client().is_configured(nodes)
    assert feature.standard_client().is_configured(nodes[:1]) == is_configured


@pytest.mark.parametrize("value", ["maybe", {"timeot": 1}, {"options": {"usr": "u"}}, {"via": "x"}])
def test_invalid_settings_are_rejected(configured, value):
    feature, _ = configured("redis", raft_standard_client=value)
    with pytest.raises(UsageError):
        feature.check()


def test_an_inventory_without_the_variable_has_no_standard_client(configured):
    assert configured("redis", raft_standard_client=None)[0].standard_client() is None


def test_the_audit_probes_client_addresses_from_its_via_host(configured):
    feature, _ = configured("redis", raft_standard_client={"via": "n2"})
    assert [host.name for host in application_hosts(feature.run.fleet)] == ["n2"]


@contextmanager
def running(client, server, **settings):
    recorder, endpoint = Recorder(None, SystemClock()), endpoint_of(client, server)
    target = replace(endpoint.target, standard=StandardSettings())
    endpoint = replace(endpoint, target=target, **settings)
    through = StandardTraffic(
        endpoint, recorder, SystemClock(), prefix="p-", wait_timeout=PATIENT, stop=threading.Event()
    )
    try:
        yield through, recorder
    finally:
        through.close(keep_data=False)
    assert not server.data


def test_the_client_is_kept_after_an_error():
    failures, server = [], Server()

    class Reconnecting(Fake):
        def write(self, key, value):
            return failures.pop() if failures else super().write(key, value)

    with running(Reconnecting, server) as (through, _):
        assert through.begin() is None
        through.set_paused(True)
        opened, failures[:] = server.opened, [Unknown("timed out")]
        through.set_paused(False)
        through.await_write("", count().__next__, required=True)
        assert (failures, server.opened) == ([], opened)


def test_the_set_up_can_take_longer_than_a_write():
    created = threading.Event()

    class Slow(Fake):
        def set_up(self):
            threading.Timer(0.1, created.set).start()
            created.wait(PATIENT)

    target = replace(endpoint_of(Slow, Server()).target, standard=StandardSettings())
    with closing(Connection(target, Connector(Slow, print))) as connection:
        connection.open()
        connection.target = replace(target, timeout=0.001)
        connection.set_up()
        assert created.is_set()


def test_a_denied_write_ends_the_start():
    class Denied(Fake):
        def write(self, *_):
            return Refused("denied")

    with running(Denied, Server()) as (through, _):
        assert through.begin() == "denied"


@pytest.mark.parametrize(
    ("progress", "required", "expected"), [(1, True, (1, 0)), (1, False, (0, 1)), (0, True, (0, 0))]
)
def test_the_client_is_blamed_only_while_the_nodes_accept_writes(progress, required, expected):
    with running(Fake, server := Server(), recovery_timeout=0.02) as (through, recorder):
        assert through.begin() is None
        through.set_paused(True)
        server.term += 1
        through.set_paused(False)
        through.await_write("n1", count(step=progress).__next__, required=required)
    journal = recorder.journal()
    assert (len(journal.of(ev.EndpointAwaited)), len(journal.of(ev.EndpointStalled))) == expected


def test_a_client_that_is_known_to_stay_after_an_error_is_not_awaited(monkeypatch):
    monkeypatch.setattr(standard_traffic, "_REPEATS_FOR", 0.0)
    with running(Fake, server := Server(), stays_after="read-only") as (through, recorder):
        assert through.begin() is None
        through.set_paused(True)
        server.term += 1
        through.set_paused(False)
        through.await_write("n1", count().__next__, required=False)
    assert recorder.journal().of(ev.EndpointStalled)
    assert len(recorder.journal().of(ev.EndpointWrite)) < 1000  # 100 per second, for three timeouts


def test_lost_writes_are_not_awaited_on_nodes_that_have_caught_up():
    reads = []

    class Counting(Fake):
        def read(self, keys):
            reads.append(keys)
            return super().read(keys)

    with running(Counting, server := Server()) as (through, recorder):
        assert through.begin() is None
        through.set_paused(True)
        lost, _ = server.data.popitem()
        through.read_back()
    assert recorder.journal().of(ev.EndpointReadBack)[0].missing == (lost,)
    assert sum(lost in keys for keys in reads) == 2


def started(**budget):
    story = Story().running().drill("writes-survive", budget=budget)
    return EndpointStory(story, standard=True, advice=(("timed out", "-"), ("read-only", ADVICE)))


def test_the_verdict_leads_with_the_outage_of_the_client_and_explains_it():
    lines = rows(started().run(5, *BOTH).wait().end())
    assert lines["outage"].startswith("5.0-5.1 s for the standard client; ")
    assert lines["client"] == f"{ADVICE}. Its error: {ERROR}"


@pytest.mark.parametrize("failing", [(), BOTH])
def test_a_long_outage_or_a_missing_recovery_fails(ask, failing):
    story = started() if failing else started(outage=3)
    (finding,) = ask("endpoints", story.run(5, *BOTH).wait(*failing).end())
    assert (finding.severity, finding.hint) == (Severity.VIOLATION, ADVICE)


@pytest.mark.parametrize(("error", "hints"), [(ERROR, [ADVICE]), ("another error", [])])
def test_the_report_states_how_the_client_differs_from_the_library(ask, error, hints):
    story = Story().running().drill("writes-survive")
    client = EndpointStory(story, standard=True, assumes="it retries", caveats=((error, ADVICE),))
    journal = client.run(5, *BOTH).wait().end()
    assert [finding.hint for finding in ask("endpoints", journal)] == hints
    assert rows(journal)["assumes"] == "it retries"


def test_a_client_that_stays_on_a_partitioned_node_is_a_warning(ask):
    journal = started().run(5, *BOTH).record(ev.EndpointStalled, without="n1").wait().end()
    assert [finding.severity for finding in ask("endpoints", journal)] == [Severity.WARNING]
    assert "recovery during a lasting fault" in rows(journal)["unknown"]


@pytest.mark.parametrize(("limit", "verdict"), [(60, Severity.GAP), (3, Severity.VIOLATION)])
def test_an_outage_that_only_the_undo_ended_meets_no_limit(ask, limit, verdict):
    story = started(outage=limit).run(5, *BOTH).record(ev.EndpointStalled, without="n1")
    journal = story.wait().end()
    assert {f.severity for f in ask("endpoints", journal)} == {Severity.WARNING, verdict}


def test_a_skipped_client_is_named_and_not_judged(ask):
    journal = started(outage=1).run(2, *BOTH).record(ev.EndpointSkipped, reason="no login").end()
    assert ask("endpoints", journal) == []
    assert judge(journal).drills[0].features[Endpoints].clients == ()
    assert "the standard client (no login)" in rows(journal)["unknown"]


@pytest.mark.parametrize(
    ("skip", "outcome"),
    [
        ({"reason": "refused", "configured": True}, "could not be checked"),
        ({"reason": "no login", "configured": False}, "met on the nodes"),
        ({"reason": "its library is missing"}, "could not be checked"),
        ({"reason": "its library is missing; it needs a login"}, "met on the nodes"),
    ],
)
def test_an_outage_limit_needs_the_configured_client(skip, outcome):
    events = list(read_journal(RUN).events)
    (drill,) = (event for event in events if isinstance(event, DrillStarted))
    at = events.index(drill)
    events[at : at + 1] = [
        structs.replace(drill, budget={"outage": 60}, stated={"outage": "60s"}),
        ev.EndpointSkipped(t=drill.t, endpoint="client", **skip),
    ]
    journal = Journal(
        tuple(structs.replace(e, seq=seq) for seq, e in enumerate(events, events[0].seq))
    )
    assert rows(journal)["limits"] == f"max_outage 60 s {outcome}"
    assert (judge(journal).verdict == "pass") == outcome.startswith("met")
    assert ('errors="0"' in junit_xml(journal).splitlines()[1]) == outcome.startswith("met")


def test_a_publisher_gets_the_brokers_and_their_login(configured, monkeypatch):
    # Several hosts with loopback addresses would be rejected.
    monkeypatch.setattr("raftfleet.products.robustmq.adapter.check_cluster", lambda _: None)
    config = {"mqtt_runtime": {"auth": {"default_user": "app"}}}
    feature, (n1, n2) = configured("robustmq", robustmq_config=config)
    n1 = replace(n1, variables={**n1.variables, "robustmq_config": {"roles": ["meta", "engine"]}})
    client = feature.standard_client()
    endpoint = client.endpoint([n1, n2], "n1")
    target = endpoint.client(endpoint.target).target
    assert (target.address, target.options["user"]) == ("127.0.0.2:1883", "app")
    assert endpoint.write_only
    assert client.obstacle([n1]) == "no node has the port `mqtt`"
    monkeypatch.setitem(sys.modules, "paho.mqtt", None)
    for module in ("standard_client", "mqtt_client"):
        monkeypatch.delitem(sys.modules, f"raftfleet.products.robustmq.{module}")
    assert "raftfleet[mqtt]" in client.obstacle([n2])


def test_the_losses_of_a_publisher_are_unknown_and_no_limit_applies_to_them(ask):
    story = Story().running().drill("writes-survive", budget={"data_loss": 1})
    EndpointStory(story, standard=True, write_only=True).wait().writers(ev.EndpointWriterStopped)
    journal = story.end().journal()
    assert ask("endpoints", journal) == []
    assert "loss of the standard client's messages" in {
        c.subject for c in judge(journal).drills[0].claims
    }


@pytest.mark.parametrize(
    ("variables", "host", "is_tunnelled"),
    [
        ({"api_via": "ssh", "api_address": "fd00::1"}, "fd00::1", True),
        ({"api_via": "ssh", "api_address": "::1", "raft_client_via": "direct"}, "127.0.0.1", False),
        ({"raft_client_address": "db", "api_address": "api", "raft_client_via": "ssh"}, "db", True),
    ],
)
def test_the_client_uses_the_data_network(configured, variables, host, is_tunnelled):
    feature, nodes = configured("zookeeper", **variables)
    endpoint = feature.standard_client().endpoint(nodes)
    assert (endpoint.target.standard.first[0], bool(endpoint.transport)) == (host, is_tunnelled)
