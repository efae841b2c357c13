"""The lines about clients in an audit or a plan."""

from unittest.mock import MagicMock
lazy from pathlib import Path

import pytest
import yaml

from raftfleet.features.clients import run
from raftfleet.features.clients.events import Client, ClientsFound
from raftfleet.project.fleet import offline_fleet
from raftfleet.project.options import RunOptions


@pytest.mark.parametrize(
    ("second_host", "variables", "labels"),
    [
        ("n2", {}, ["clients", "proxies"]),
        ("n2", {"raft_proxy_hosts": ["192.0.2.8"]}, ["clients"]),
        ("n2", {"raft_proxy_hosts": []}, ["clients"]),
        ("n1", {}, ["clients"]),
    ],
)
def test_the_host_of_a_client_can_have_a_proxy_that_was_not_examined(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    second_host: str,
    variables: dict[str, object],
    labels: list[str],
) -> None:
    second = {"ansible_host": second_host, "raft_port_offset": 1000, "etcd_home": "/opt/b"}
    group = {"hosts": {"n1": {}, "n2": second}, "vars": {"raft_system": "etcd", **variables}}
    (path := tmp_path / "hosts.yml").write_text(yaml.safe_dump({"raft": group}))
    context = MagicMock(fleet=offline_fleet(RunOptions(inventories=[path])))
    context.clock.wall.return_value = 0
    found = ClientsFound(clients=(Client(address="192.0.2.8", nodes=("n1",)),))
    monkeypatch.setattr(run, "Census", lambda *_: MagicMock(take=lambda **_: found))
    clients = run.ClientsRun(context)
    with clients.watching(MagicMock()):
        assert [*clients.observations()] == labels


def test_an_application_that_is_not_observed_keeps_the_whole_observation_period() -> None:
    assert run.ClientsRun(MagicMock()).join(MagicMock(), MagicMock()).has_own_timers
