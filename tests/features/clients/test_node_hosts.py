"""The clients that run on the nodes' hosts, or that connect to a proxy there."""

import pytest

from raftfleet.cluster.related.client_path import Proxy
from raftfleet.features.clients.result import ApplicationClients
from raftfleet.features.clients.settings import Settings
from raftfleet.judge.verdict import Severity
from tests.features.clients.test_drill import APP, World, outcomes, severities

POOLERS = [Proxy("PgBouncer", node, "", 6432, "/pooler.log") for node in ("n1", "n2")]
THROUGH_POOLER = f"{APP} 127.0.0.1 6432"
DENIED = "pooler error: SASL authentication failed"


def test_a_pinned_writer_on_the_host_of_a_node_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.writers["local:shop.py"] = lambda: ["n1"]
    assert outcomes(world.crash()) == {"local:shop.py@n1": "rejected"}


def test_a_local_client_is_accepted_on_all_hosts_or_on_one() -> None:
    settings = Settings(accepted={"local:shop.py": "all", "local:job.py@n1": "one"})
    clients = ("local:shop.py@n2", "local:job.py@n1", "local:job.py@n2")
    assert [settings.reason_to_accept(client, "") for client in clients] == ["all", "one", ""]


def test_a_reader_of_its_own_hosts_node_is_not_pinned(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.readers["local:agent"] = lambda: ["n1"]
    drill = world.crash()
    assert (outcomes(drill), severities(drill)) == ({"local:agent@n1": "connected"}, [])


def test_an_exporter_is_no_client(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.readers["local:exporter"] = lambda: ["n1"]
    world.let(0.25)
    world.readers.clear()
    assert outcomes(world.crash()) == {}


def test_the_client_of_a_proxy_is_not_a_client_of_that_hosts_node(monkeypatch) -> None:
    world = World(monkeypatch, proxies=POOLERS)
    world.readers[THROUGH_POOLER] = lambda: ["n1"]
    world.hidden["shop"] = lambda: 1
    drill = world.crash(lambda: world.writers.update({"192.0.2.9": lambda: ["n1"]}))
    (fate,) = drill.features[ApplicationClients].fates
    assert (fate.client.description, fate.outcome) == ("app1 through PgBouncer", "connected")
    assert severities(drill) == [Severity.WARNING]  # about the late writer


@pytest.mark.parametrize(
    ("before", "severity"), [([], Severity.VIOLATION), ([DENIED], Severity.GAP)]
)
def test_a_failure_quotes_a_new_error_of_the_pooler(monkeypatch, before, severity) -> None:
    world = World(monkeypatch, proxies=POOLERS[1:])
    world.hidden["shop"], world.pooler_log = lambda: int(not world.is_out(999)), [*before]
    drill = world.crash(lambda: world.pooler_log.append(DENIED))
    quotation = "PgBouncer on n2 rejects it: SASL authentication failed"
    assert severities(drill) == [severity]
    assert any(quotation in finding.message for finding in drill.findings) == (not before)
