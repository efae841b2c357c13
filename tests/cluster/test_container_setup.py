"""Tests deriving a node's variables from the output of `container inspect`."""

from __future__ import annotations

import json
from typing import Any

import pytest

from raftfleet.cluster.inspection.container_setup import ContainerSetup
from raftfleet.errors import UsageError
from raftfleet.journal.values import Port

PORTS = (Port("client", 2379), Port("peer", 2380))


def container(ports: dict[str, Any] | None, mode: str = "bridge") -> ContainerSetup:
    inspection = {
        "Path": "etcd",
        "Args": ["--name", "e1"],
        "Config": {"Env": ["ETCD_X=a=b", "PATH=/bin"]},
        "HostConfig": {"NetworkMode": mode},
        "NetworkSettings": {"Ports": ports},
    }
    return ContainerSetup.of(json.dumps([inspection]))


def at(address: str, number: int) -> list[dict[str, str]]:
    return [{"HostIp": address, "HostPort": str(number)}]


def test_the_command_line_and_environment_are_those_of_the_next_start() -> None:
    setup = container({})
    assert setup.arguments == ["etcd", "--name", "e1"]
    assert setup.environment == {"ETCD_X": "a=b", "PATH": "/bin"}


def test_published_ports_are_where_the_node_is_reached() -> None:
    everywhere = container({"2379/tcp": at("0.0.0.0", 12379), "2380/tcp": None})
    assert everywhere.api_variables("n1", PORTS) == {
        "api_ports": {"client": 12379},
        "api_via": "direct",
        "api_address": "",
    }
    inside = container({"2379/tcp": at("127.0.0.1", 2379)})
    assert inside.api_variables("n1", PORTS)["api_via"] == "ssh"
    setup = container({"2379/tcp": at("10.0.0.7", 2379)})
    assert setup.api_variables("n1", PORTS)["api_address"] == "10.0.0.7"


def test_host_networking_needs_no_overrides() -> None:
    assert container({}, mode="host").api_variables("n1", PORTS) == {}


def test_unpublished_ports_require_api_address() -> None:
    with pytest.raises(UsageError, match="publishes none of the ports 2379") as asked:
        container({"2379/tcp": None}).api_variables("n1", PORTS)
    assert "api_address" in str(asked.value.hint)
