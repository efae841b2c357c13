"""`drill --plan` shows every step of a drill without connecting to any host."""

import re
import socket
from random import Random
from types import SimpleNamespace
from typing import Any
lazy from pathlib import Path

import pytest

from raftfleet.cli import run
from raftfleet.commands.explore.sequence_playbook import playbook
from raftfleet.commands.explore.sequences import (
    KINDS,
    OPERATIONS,
    Limits,
    describe,
    random_sequence,
)
from raftfleet.drills.plan.dry_run import query_settings
from raftfleet.judge.report.text import cells
from raftfleet.project.shipped_drills import SEQUENCES, drills
from raftfleet.session import Session
from raftfleet.shipped import shipped

INVENTORY = """
all:
  vars: {robustmq_binary: simulator, robustmq_era: head, ansible_user: nobody}
  children:
    raft:
      hosts:
        n1: {ansible_host: 198.51.100.1, raft_node_id: 1}
        n2: {ansible_host: 198.51.100.2, raft_node_id: 2}
        n3: {ansible_host: 198.51.100.3, raft_node_id: 3}
"""


SKIPPED = {
    "lose-proxy": "Stop each proxy that has a standby, and start it again",
    "store-quorum-loss": "Stop a majority of the DCS members for 60 s",
    "replace-member": "Check that follower can be removed and added back",
    "member-change": "Check that follower can be removed and added back",
    "crash-process": "Kill a process of leader",
    "zone-loss": "Kill all nodes: zone of leader",
    "zone-partition": "Partition zone of leader",
    "lose-store": "Partition leader from the DCS",
    "store-outage": "Partition every node from the DCS for 60 s",
    "control-plane": "Kill the whole control plane on the host of leader",
    "switchover": "Transfer the leadership",
    "maintenance": "Run the maintenance commands",
}
"""Drills for other products, and what they skip here."""

DRILLS = sorted(drills().keys() - SKIPPED)

LACKS: dict[tuple[str, str], str] = {}
"""What the hosts say they lack; none is asked."""


@pytest.fixture
def hosts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "hosts.yml"
    path.write_text(INVENTORY)
    monkeypatch.setattr("raftfleet.session.preflight.unsupported_faults", lambda *_: LACKS)
    return path


def planned(
    hosts: Path, capsys: pytest.CaptureFixture[str], *words: str, code: int = 0
) -> list[list[str]]:
    """Return the columns of each step."""
    assert run(["drill", *words, "--plan", "-v", "-i", str(hosts)]) == code
    printed = capsys.readouterr().out
    assert "internal error" not in printed
    lines = [line for line in printed.splitlines() if re.match(r"^  \d+ +(all|n\d)", line)]
    return [re.split(r"  +", line.strip()) for line in lines]


@pytest.mark.parametrize("name", [*DRILLS, *SEQUENCES])
def test_every_drill_can_be_planned_and_leaves_nothing_behind(
    hosts: Path, capsys: pytest.CaptureFixture[str], name: str
) -> None:
    rows = planned(hosts, capsys, name)
    assert rows
    assert all(re.fullmatch(r"\d+ s", row[3]) for row in rows)
    assert not (hosts.parent / "runs").exists()


@pytest.mark.parametrize(("name", "task"), SKIPPED.items())
def test_a_drill_for_other_products_would_do_nothing(
    hosts: Path, capsys: pytest.CaptureFixture[str], name: str, task: str
) -> None:
    assert run(["drill", name, "--plan", "-i", str(hosts)]) == 6
    printed = " ".join(capsys.readouterr().out.split())
    assert f"it would skip '{task}', and be inconclusive" in printed


def test_a_dry_run_says_what_it_assumes(hosts: Path, capsys: pytest.CaptureFixture[str]) -> None:
    words = ["drill", "a-remove", "-e", "victim=leader", "--plan", "-v", "-i", str(hosts)]
    assert run(words) == 0
    printed = capsys.readouterr().out
    assert re.search(r"assumed: every node is up.* n1 is leader", printed)
    assert "until a new leader has replaced n1 (assumed: n2)" in printed
    assert "observed: " not in printed


def short(hosts: Path, capsys: pytest.CaptureFixture[str], *words: str) -> list[str]:
    """Return the lines of a short plan, which fits on the screen with the prompt."""
    assert run(["drill", *words, "--plan", "-i", str(hosts)]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert sum(max(1, -(-cells(line) // 80)) for line in lines) <= 23, lines
    return lines


def test_the_summary_shows_targets_timing_and_expected_outage(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = short(hosts, capsys, "a-remove", "-e", "victim=leader")
    assert lines[0] == "Plan: stop-node on cluster raft (robustmq; n1, n2, n3)"
    assert lines[1].startswith("risk      medium: stops one node")
    assert lines[3:5] == [
        "  2. Stop the leader n1 gracefully.",
        "  3. Wait for the failover, then start n1.",
    ]
    text = " ".join(" ".join(lines).split())
    # With this configuration an election takes up to 41 s, and a graceful exit up to 2 s.
    assert re.search(r"duration about \d+ s \(estimate\) impact .* 4\d s \(estimate\)", text)
    assert "the hosts undo the faults after 15 s" in text


def test_the_summary_shows_nodes_that_stay_down(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    printed = "\n".join(short(hosts, capsys, "c-shutdown"))
    assert "no quorum is left" in printed
    assert "stays down until raftfleet up" in printed
    assert "automatic" not in printed


@pytest.mark.parametrize("name", ["restart-stress", "quorum-loss"])
def test_the_plan_of_a_long_drill_fits_on_the_screen(
    hosts: Path, capsys: pytest.CaptureFixture[str], name: str
) -> None:
    more = (
        f"        n{n}: {{ansible_host: 198.51.100.{n}, raft_node_id: {n}}}\n" for n in range(4, 8)
    )
    hosts.write_text(INVENTORY + "".join(more))
    assert short(hosts, capsys, name)


@pytest.mark.parametrize("name", DRILLS)
def test_each_step_tells_host_command_undo_worst_case_and_quorum_margin(
    hosts: Path, capsys: pytest.CaptureFixture[str], name: str
) -> None:
    down: set[str] = set()
    acts = 0
    for _, host, does, worst, margin, undo in planned(hosts, capsys, name, "--rounds", "1"):
        if does.startswith("kill -"):
            down.add(host)
            acts += 1
            assert int(worst.removesuffix(" s")) >= 25
            stays = "stays down" if name == "c-shutdown" else f"{host} is started again at the end"
            assert stays in undo
        if "at the end, or by " in undo or undo == "none: its host boots again":
            acts += 1
        if does.startswith(
            ("pause", "partition", "block all", "drop all", "simulate a power loss")
        ) and not does.startswith("pause seconds="):
            down.add(host)
        if undo == "none: its host boots again":
            down.add(host)
        if does.startswith(("undo the ", "wait for the return without assistance")):
            down -= {*host.split(", ")}
        if does.startswith("cd /opt/robustmq && exec ./bin/broker-server"):
            down.discard(host)
        if does.startswith("write "):
            assert undo == "removed at the end, unless keep_data is set"
        if " times a second" in does:
            assert "at most 500 entries while a node is down" in does
        assert margin == f"{1 - len(down):+d}"
    assert acts
    assert down == ({"n1", "n2", "n3"} if name == "c-shutdown" else set())


def test_a_partitioned_node_is_not_started_again(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    actions = [step[2] for step in planned(hosts, capsys, "silent-host")]
    assert "undo the partition" in actions
    assert not [action for action in actions if "broker-server" in action]


def test_a_plan_queries_the_election_timing_if_the_inventory_omits_it(
    hosts: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: list[str] = []
    settings = SimpleNamespace(
        compare_running=lambda: asked.append("all"), missing_timing_hint="say robustmq_era"
    )
    cluster = SimpleNamespace(settings=settings)
    monkeypatch.setattr(Session, "control", lambda _: SimpleNamespace(cluster=cluster))
    words = ["drill", "crash", "--plan", "-i", str(hosts)]
    assert run(words) == 0
    assert asked == []
    assert "robustmq_era" not in capsys.readouterr().out
    real = "robustmq_binary: /srv/broker-server"
    hosts.write_text(INVENTORY.replace("robustmq_binary: simulator, robustmq_era: head", real))
    assert run(words) == 0
    assert asked == ["all"]
    printed = capsys.readouterr().out
    assert "warning: say robustmq_era" in printed
    assert "stall for about 45 s" in printed


def test_a_plan_reads_the_settings_of_externally_managed_nodes_once() -> None:
    responses = [("n1 differs",)]
    settings = SimpleNamespace(compare_running=responses.pop, missing_timing_hint="no timeouts")
    session: Any = SimpleNamespace(
        fleet=SimpleNamespace(externally_managed=True),
        control=lambda: SimpleNamespace(cluster=SimpleNamespace(settings=settings)),
    )
    assert query_settings(session) == ["n1 differs", "no timeouts"]


def test_a_plan_names_the_steps_that_a_host_cannot_do_and_what_to_install(
    hosts: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    lacks = {
        ("partition", name): f"{name}: its host lacks nft: apt-get install it"
        for name in ("n1", "n2")
    }
    monkeypatch.setattr("raftfleet.session.preflight.unsupported_faults", lambda *_: lacks)
    words = ["drill", "isolate-leader", "--plan", "-i", str(hosts)]
    assert run(words) == 6
    printed = " ".join(capsys.readouterr().out.split())
    assert re.search(r"warning: n1, n2: .*nft: apt-get install", printed)
    assert re.search(r"skip 'Partition leader from the other nodes'.* inconclusive", printed)
    assert run([*words, "-e", "victim=n3"]) == 0
    assert "it would skip" not in capsys.readouterr().out


def test_a_drill_that_heals_in_the_middle_can_be_planned(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (hosts.parent / "mine.yml").write_text(
        "- hosts: raft\n  gather_facts: false\n  drill: {id: mine, expects: [starts]}\n"
        "  tasks:\n    - raft_stop: {node: n2}\n    - raft_heal:\n"
    )
    rows = planned(hosts, capsys, "mine.yml")
    assert [(row[1], row[2][:4]) for row in rows[2:4]] == [("n2", "kill"), ("n2", "cd /")]


def test_a_plan_waits_for_the_new_leader_before_targeting_it(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    five = "".join(
        f"        n{n}: {{ansible_host: 198.51.100.{n}, raft_node_id: {n}}}\n" for n in (4, 5)
    )
    hosts.write_text(INVENTORY + five)
    (hosts.parent / "two.yml").write_text(
        "- hosts: raft\n  gather_facts: false\n  drill: {id: two, expects: [starts]}\n"
        "  tasks:\n    - raft_stop: {node: leader}\n    - raft_stop: {node: leader}\n"
    )
    rows = planned(hosts, capsys, "two.yml")
    assert [(row[1], row[2][:10]) for row in rows[2:5]] == [
        ("n1", "kill -INT "),
        ("all", "wait until"),
        ("n2", "kill -INT "),
    ]


def test_a_dry_run_shows_writes_past_the_entry_budget(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rows = planned(hosts, capsys, "snapshot-rejoin", "-e", "wiped=true", "-e", "count=900")
    acts = [(row[1], row[2]) for row in rows if re.match(r"kill|empty|write 9|cd", row[2])]
    assert [host for host, _ in acts] == ["n3", "n3", "n1, n2", "n3"]
    assert "marker file" in acts[1][1]
    assert acts[2][1] == "write 900 of kind create, past the entry budget"


@pytest.mark.parametrize(
    ("tasks", "refused"),
    [
        (
            "[{raft_stop: {node: follower}}, {raft_write: {count: 501}}]",
            "exceed `write_budget`, which allows only 500",
        ),
        ("[{raft_stop: {node: [n1, n2]}}]", "would cost the quorum"),
    ],
)
def test_a_dry_run_shows_what_the_drill_would_refuse(
    hosts: Path, capsys: pytest.CaptureFixture[str], tasks: str, refused: str
) -> None:
    play = hosts.parent / "greedy.yml"
    play.write_text(
        "- hosts: raft\n  gather_facts: false\n  drill: {id: greedy, expects: [writes-survive]}\n"
        f"  tasks: {tasks}\n"
    )
    assert run(["drill", str(play), "--plan", "-i", str(hosts)]) == 2
    assert refused in " ".join(capsys.readouterr().out.split())


def test_a_rolling_restart_stops_each_node_and_starts_it_before_the_next(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rows = planned(hosts, capsys, "d-rolling", "-e", "stop_grace=7")
    acts = [(row[1], row[3], row[4]) for row in rows if row[2].startswith("kill -INT")]
    assert acts == [("n1", "22 s", "+0"), ("n2", "22 s", "+0"), ("n3", "22 s", "+0")]
    starts = [row[1] for row in rows if "exec ./bin/broker-server" in row[2]]
    assert starts == ["n1", "n2", "n3"]


def test_rounds_are_planned_one_by_one(hosts: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = planned(hosts, capsys, "e-stress", "--rounds", "2")
    assert sum(row[2].startswith("kill") for row in rows) == 2 * 5


def test_a_dry_run_shows_shell_commands_and_runs_none(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    made = hosts.parent / "made"
    play = hosts.parent / "own.yml"
    play.write_text(
        "- hosts: raft\n  gather_facts: false\n  drill: {id: own, expects: [starts]}\n"
        f"  tasks:\n    - shell: touch {made}\n"
        "    - pause: {seconds: 90}\n"
    )
    rows = planned(hosts, capsys, str(play))
    assert any(f"touch {made}" in row[2] for row in rows)
    assert any(row[2].startswith("pause") and row[3] == "90 s" for row in rows)
    assert not made.exists()


def test_a_dry_run_shows_that_a_node_outside_of_the_limit_would_be_changed(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    planned(hosts, capsys, "d-rolling", "-l", "n2", code=2)
    assert run(["drill", "d-rolling", "--plan", "-i", str(hosts), "-l", "n2,n3"]) == 2
    assert re.search(
        r"would fail: raft_stop: .* n1, which `--limit` excludes",
        " ".join(capsys.readouterr().out.split()),
    )


@pytest.mark.parametrize(
    ("name", "changed"),
    [("start.yml", set()), ("stop.yml", {"n1", "n2", "n3"}), ("clean.yml", {"n1", "n2", "n3"})],
)
def test_playbooks_for_all_nodes_respect_the_limit(
    hosts: Path, capsys: pytest.CaptureFixture[str], name: str, changed: set[str]
) -> None:
    path = str(shipped("playbooks", name))
    whole = planned(hosts, capsys, path)
    limited = planned(hosts, capsys, path, "-l", "n2")
    assert {row[1] for row in limited} <= {"n2", "all"}
    assert {row[1] for row in whole} - {"all"} == changed  # all nodes of the plan are up


def test_a_dry_run_does_not_run_library_modules(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (hosts.parent / "library").mkdir()
    (hosts.parent / "library" / "look.py").write_text("raise SystemExit(1)\n")
    own = hosts.parent / "own.yml"
    own.write_text(
        "- {hosts: n1, drill: {id: own, expects: [starts]}, tasks: [{look: {text: a}}]}\n"
    )
    assert ["n1", "look text=a"] in [row[1:3] for row in planned(hosts, capsys, str(own))]


@pytest.mark.parametrize(
    "given",
    [
        '{"seed": 77, "kinds": ["pause", "partition", "partition-in", "partition-out", "kill"]}',
        "seed=77 kinds=pause,partition,partition-in,partition-out,kill",
    ],
)
def test_an_old_seed_with_its_kinds_repeats_its_mix(
    given: str, hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rows = planned(hosts, capsys, "mix", "-e", given)
    done = [f"{row[1]} {row[2].split()[0]}" for row in rows if row[1] != "all"]
    faults = [one for one in done if one.split()[1] not in {"undo", "cd"}]
    wanted = ["n2 partition", "n3 partition-out", "n2 pause", "n3 partition-in", "n1 kill"]
    assert faults == [*wanted, "n1 partition"]


def test_the_quorum_guard_lets_the_sequences_of_an_exploration_pass(hosts: Path) -> None:
    kinds = tuple(kind for kind in KINDS if kind not in {"lose store", "replace", *OPERATIONS})
    chance, limits = Random(1), Limits(3, 1, kinds, 500)
    for number in range(12):
        sequence = random_sequence(chance, limits)
        file = hosts.with_name(f"{number}.yml")
        file.write_text(playbook(sequence, {"id": "explore", "expects": ["writes-survive"]}))
        assert run(["drill", str(file), "--plan", "-i", str(hosts)]) == 0, describe(sequence)


@pytest.mark.parametrize("discards", [True, False])
def test_a_plan_warns_before_history_is_discarded(
    hosts: Path, capsys: pytest.CaptureFixture[str], discards: bool
) -> None:
    variables = ["-e", "raft_system=etcd", "-e", f"discard_history={discards}"]
    assert run(["drill", "switchover", "maintenance", "--plan", "-i", str(hosts), *variables]) == 0
    plan = " ".join(capsys.readouterr().out.split())
    assert "Transfer leadership" in plan
    assert "defragment" in plan
    assert ("`compact` irreversibly discards" in plan) is discards


@pytest.mark.needs("ssh")
def test_a_plan_names_the_pod_and_all_that_a_control_plane_loses(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    pod = ["-e", "raft_system=etcd", "-e", "raft_static_pod=/etc/kubernetes/manifests/etcd.yaml"]
    more = ["-e", "kubernetes_config=/etc/kubernetes/admin.conf"]
    with socket.socket() as closed:  # the plan for external nodes connects to their hosts
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        address = rf"127.0.0.1, ansible_port: {port}, raft_port_offset: \g<1>000"
        hosts.write_text(re.sub(r"198\.51\.100\.(\d)", address, INVENTORY))
        crash = planned(hosts, capsys, "crash", *pod)
        steps = planned(hosts, capsys, "control-plane", *pod, *more)
    assert any("kill the static pod of /etc/kubernetes/manifests/etcd.yaml" in s[2] for s in crash)
    assert any("kill the kubelet and all static pods of its host" in step[2] for step in steps)


@pytest.mark.parametrize(
    ("variables", "line"),
    [
        ([], "hash each node's data, if at most 100 MB (compare_data_max_size)"),
        (["-e", "compare_data_max_size=2GB"], "if at most 2 GB"),
        (["-e", "compare_data=false"], "do not hash the nodes' data"),
    ],
)
@pytest.mark.needs("ssh")
def test_a_plan_shows_whether_the_data_is_hashed(
    hosts: Path, capsys: pytest.CaptureFixture[str], variables: list[str], line: str
) -> None:
    etcd = ["-e", "raft_system=etcd", "-e", "raft_service=etcd"]
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = rf"127.0.0.1, ansible_port: {closed.getsockname()[1]}, raft_port_offset: \g<1>000"
        hosts.write_text(re.sub(r"198\.51\.100\.(\d)", address, INVENTORY))
        run(["drill", "crash", "--plan", "-i", str(hosts), *etcd, *variables])
    assert line in " ".join(capsys.readouterr().out.split())


def test_a_clean_build_check_kills_wipes_and_deploys(
    hosts: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rows = planned(hosts, capsys, "build-check", "--clean", "-e", "robustmq_binary=/bin/sh")
    actions = re.findall(r"KILL|INT|empty /|raft_install|raft_config", str(rows))
    assert [*dict.fromkeys(actions)] == ["KILL", "empty /", "raft_install", "raft_config", "INT"]
