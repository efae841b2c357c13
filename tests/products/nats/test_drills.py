"""NATS JetStream of Debian's package, set up by its role and drilled by its description."""

from __future__ import annotations

import asyncio
import json
import shutil
import socket
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, cast

import pytest
from nats import connect
from nats.js.errors import APIError

from raftfleet.features.messaging import events as messaging_events
from raftfleet.inventory import load_inventory
from raftfleet.journal import read_journal
from tests.audit.helpers import stored_audits
from tests.e2e.clean_drills import check_clean_drills
from tests.e2e.client_loop import NatsServer
from tests.e2e.conftest import Fleet, only_in_soak, shipped_fleet
from tests.e2e.many_kills import check_many_kills
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_planted_defects import violated
from tests.published.releases import go_installed
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.hosts

FAILOVERS = 10
RESTART_ALL = """
- hosts: raft
  gather_facts: false
  drill: {id: restart-all, expects: [writes-survive], allow_quorum_loss: true, watch: 0.5}
  tasks:
    - raft_write: {kind: create, count: 3}
    - raft_stop: {node: all}
    - raft_start: {node: all}
    - raft_wait: {for: converged}
"""
NO_FAULT = """
- hosts: raft
  gather_facts: false
  drill: {id: no-fault, expects: [terms-monotonic], watch: 0.5}
  tasks: []
"""
CRASH_FOLLOWER = """
- hosts: n1
  gather_facts: false
  tasks:
    - raft_stop: {node: follower, signal: KILL}
    - raft_start:
    - raft_wait: {for: converged}
"""


@pytest.fixture
def nats(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """A new cluster for each test: a crash can leave version 2.9.10 with diverged replicas."""
    need("nats-server")
    with shipped_fleet(tmp_path_factory.mktemp("nats"), "nats") as made:
        yield made


def asked(nats: Fleet, subject: str, question: str = "") -> dict[str, object]:
    """Send a request to the JetStream API and return the response."""
    (host, *_) = load_inventory([nats.inventory]).select("raft")
    lines = (
        "CONNECT {}",
        "SUB answer 1",
        f"PUB $JS.API.{subject} answer {len(question)}",
        question,
        "",
    )
    with socket.create_connection((str(host.variables["ansible_host"]), 4222), 5) as connection:
        connection.sendall("\r\n".join(lines).encode())
        with connection.makefile() as stream:
            answer = next(line for line in stream if line.startswith("{"))
    response: dict[str, object] = json.loads(answer)
    assert "error" not in response, answer
    return response


def violations_of(nats: Fleet, drill: str) -> list[dict[str, Any]]:
    """Run a drill, and return its violations other than a known race.

    Version 2.9.10 sometimes lets two clients replace the same revision of a key (nats-server#4320).
    """
    output = nats.run("drill", drill, "-i", nats.inventory, "-e", "victim=leader")
    assert output.code in {0, 3}, output.text
    return [
        finding
        for finding in nats.summary()["findings"]
        if finding["severity"] == "violation" and finding["check"] != "reads-and-writes-in-order"
    ]


def check_that_messages_are_delivered_and_their_streams_removed(nats: Fleet) -> None:
    drill = nats.write("no-fault.yml", NO_FAULT)
    output = nats.run("drill", "--messaging", drill, "-i", nats.inventory)
    assert output.code == 0, output.text
    journal = read_journal(nats.runs / "latest")
    assert [drain.outcome for drain in journal.of(messaging_events.DrainEnded)] == ["complete"]
    assert len({receipt.partition for receipt in journal.of(messaging_events.MessageReceived)}) == 3
    assert [event.reason for event in journal.of(messaging_events.MessagingRemoved)] == [""]


def check_that_the_audit_is_clean(nats: Fleet) -> None:
    output = nats.run("audit", "-i", nats.inventory, "--json", nats.folder / "audit.json")
    audit = stored_audits(nats.folder / "audit.json")["nats"]
    assert (output.code, audit.unchecked) == (0, ()), output.text
    assert len(audit.findings) <= 3, output.text


def make_a_replica_diverge(nats: Fleet) -> None:
    """Crash a follower after a rejected write, which version 2.9.10 then replays incorrectly."""
    (host, *_) = load_inventory([nats.inventory]).select("raft")

    async def write() -> None:
        connection = await connect(f"nats://{host.variables['ansible_host']}")
        jetstream, only_new = connection.jetstream(), {"Nats-Expected-Last-Subject-Sequence": "0"}
        await jetstream.publish("raftfleet.a")
        with pytest.raises(APIError):
            await jetstream.publish("raftfleet.a", headers=only_new)
        for number in range(5):
            await jetstream.publish(f"raftfleet.{number}")
        await connection.close()

    asyncio.run(write())
    playbook = nats.write("crash.yml", CRASH_FOLLOWER)
    output = nats.run("play", playbook, "-i", nats.inventory)
    assert output.code == 0, output.text
    asked(nats, "STREAM.PURGE.raftfleet", '{"filter": "raftfleet.*"}')


@only_in_soak
def test_a_diverged_stream_does_not_block_drills(nats: Fleet) -> None:
    if "v2.9.10" not in on(nats, "n1", "nats-server -v"):
        pytest.skip("this needs a defect of NATS 2.9.10")
    config = {**cast("Any", asked(nats, "STREAM.INFO.raftfleet")["config"]), "description": "ours"}
    asked(nats, "STREAM.UPDATE.raftfleet", json.dumps(config))
    make_a_replica_diverge(nats)
    assert "not in agreement" in nats.run("status", "-i", nats.inventory).text
    output = nats.run("drill", nats.write("no-fault.yml", NO_FAULT), "-i", nats.inventory)
    assert output.code == 0, output.text
    assert "recreated the stream `raftfleet`" in output.text
    assert "not in agreement" not in nats.run("status", "-i", nats.inventory).text
    assert asked(nats, "STREAM.INFO.raftfleet")["config"] == config


@pytest.mark.parametrize("drill", ["a-remove", pytest.param("d-rolling", marks=only_in_soak)])
def test_graceful_stops_lose_nothing(nats: Fleet, drill: str) -> None:
    check_that_the_audit_is_clean(nats)
    check_that_messages_are_delivered_and_their_streams_removed(nats)
    assert violations_of(nats, drill) == []
    assert nats.summary()["failovers"]


@only_in_soak
def test_clean_drills_with_messages_raise_no_false_alarm(tmp_path: Path) -> None:
    """Debian's 2.9.10 fails these drills, because the replicas of its key-value stream diverge."""
    need("nats-server")
    if shutil.which("go") is None:
        pytest.skip("install Go, which builds NATS 2.10")
    server = go_installed("github.com/nats-io/nats-server/v2", "v2.10.29")
    with shipped_fleet(tmp_path, "nats", server_program=str(server)) as nats:
        check_clean_drills(nats, "--messaging")


@only_in_soak
def test_the_stream_leader_steps_down_in_a_switchover(nats: Fleet) -> None:
    assert violations_of(nats, "switchover") == []
    (drilled,) = nats.summary()["drills"]
    assert drilled["evidence"]["switchovers"] == 1
    assert [change["cause"] for change in nats.summary()["failovers"]] == ["switchover"]


@pytest.mark.parametrize("drill", ["member-change", "replace-member"])
@only_in_soak
def test_a_server_is_removed_from_the_stream_and_added_back(nats: Fleet, drill: str) -> None:
    assert violations_of(nats, drill) == []
    (drilled,) = nats.summary()["drills"]
    assert drilled["evidence"]["members_replaced"] == 1
    assert nats.summary()["failovers"]
    stream: Any = asked(nats, "STREAM.INFO.raftfleet")
    assert (stream["config"]["num_replicas"], len(stream["cluster"]["replicas"])) == (3, 2)


@pytest.mark.parametrize("drill", ["crash", "freeze-leader", "isolate-leader"])
@only_in_soak
def test_only_the_old_leader_is_missing_writes(nats: Fleet, drill: str) -> None:
    """In 2.9.10 the old leader keeps unreplicated messages whose sequence numbers were reused."""
    violations = violations_of(nats, drill)
    judged = nats.summary()
    assert {finding["node"] for finding in violations} <= {
        failover["victim"] for failover in judged["failovers"]
    }
    if drill == "isolate-leader" and "v2.9.10" in on(nats, "n1", "nats-server --version"):
        assert "stores-equal" in {finding["check"] for finding in violations}


@only_in_soak
def test_failover_times_agree_with_an_independent_client(nats: Fleet) -> None:
    check_many_kills(nats, partial(NatsServer, numbers=count(1)), FAILOVERS)


@only_in_soak
def test_a_stream_in_memory_loses_writes_when_all_servers_restart(nats: Fleet) -> None:
    drill = nats.write("restart-all.yml", RESTART_ALL)
    output = nats.run("drill", drill, "-i", nats.inventory)
    assert output.code == 0, output.text
    made = asked(nats, "STREAM.INFO.raftfleet")["config"]
    assert isinstance(made, dict)
    asked(nats, "STREAM.DELETE.raftfleet")
    asked(nats, "STREAM.CREATE.raftfleet", json.dumps(made | {"storage": "memory"}))
    assert violated(nats, str(drill)) == {"writes-survive"}
