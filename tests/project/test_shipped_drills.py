"""Looking up the built-in drills, and the sequence of `drill full`."""

import re
from pathlib import Path

import pytest
import yaml

from raftfleet.cli import run
from raftfleet.domain.check_names import SAFETY, canonical_names
from raftfleet.domain.drill_names import listed_name
from raftfleet.errors import UsageError
from raftfleet.project.shipped_drills import drills, full_run, playbook_of, risks, steps_of
from raftfleet.session.playbooks import check_syntax
from raftfleet.shipped import shipped

NAMED = {
    "a-remove", "b-rejoin", "c-shutdown", "crash", "d-rolling", "e-stress", "f-state-machine",
    "fast-restart", "freeze-leader", "isolate-follower", "isolate-leader", "one-way-partition",
    "flapping-link", "mix", "quorum-loss", "snapshot-rejoin",
}  # fmt: skip


def test_every_playbook_with_a_drill_is_listed_with_a_description() -> None:
    known = drills()
    assert known.keys() >= NAMED
    assert not {"start", "clean", "deploy"} & known.keys()
    assert all(line and not line.startswith("#") for line in known.values())


@pytest.mark.parametrize("path", sorted(shipped("playbooks").glob("*.yml")), ids=lambda p: p.stem)
def test_every_playbook_that_ships_is_read_without_a_warning(
    path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    check_syntax([path])
    assert capsys.readouterr().err == ""


def test_a_full_run_is_a_b_d_e_c_f_and_starts_what_c_left_down() -> None:
    steps = full_run(rounds=2)
    assert [step.path.stem for step in steps] == [
        "a-remove", "a-remove", "b-rejoin", "d-rolling", "e-stress", "c-shutdown", "start",
        "f-state-machine",
    ]  # fmt: skip
    assert [step.extra_vars["victim"] for step in steps[:2]] == ["follower", "leader"]
    assert {step.path.stem for step in steps if "rounds" in step.extra_vars} == {
        "e-stress",
        "f-state-machine",
    }


@pytest.mark.parametrize("clean", [False, True])
def test_the_build_check_drills_no_replica_that_a_snapshot_has_damaged(clean) -> None:
    names = [step.path.stem for step in steps_of(["build-check"], None, clean=clean)]
    assert names[names.index("snapshot-rejoin") + 1 :][:1] == ["clean"] * clean
    assert ("clean" in names) == clean


def test_the_build_check_observes_once_and_keeps_the_variables_of_the_user() -> None:
    steps = steps_of(["build-check"], None, clean=False)
    assert sum(step.extra_vars.get("raft_observation_period", 0) for step in steps) == 30
    assert steps[-1].extra_vars["snapshots"] == 1
    lenient = steps_of(["build-check"], None, clean=False, given={"also_expects": ""})
    assert "also_expects" not in lenient[-1].extra_vars


def test_the_cluster_is_wiped_only_with_clean() -> None:
    assert next(step.path.stem for step in steps_of(["full"], None, clean=False)) == "start"
    assert [step.path.stem for step in steps_of(["crash"], 3, clean=False)] == ["crash"]
    begun = steps_of(["crash"], None, clean=True)
    assert [step.path.stem for step in begun] == ["clean", "start", "crash"]


def test_an_unknown_drill_is_refused_with_the_nearest_name() -> None:
    with pytest.raises(UsageError) as refused:
        playbook_of("e-stres")
    assert "restart-stress" in str(refused.value)
    assert playbook_of("own/drill.yml") == Path("own/drill.yml")


def test_the_list_has_every_drill_under_its_kind_of_fault_in_80_columns(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["drill", "--list"]) == 0
    printed = capsys.readouterr().out
    listed = re.findall(r"^  (\S+)", printed, re.MULTILINE)
    assert sorted(listed) == sorted([*map(listed_name, drills()), "full", "build-check"])
    summaries = re.findall(r"^  \S+ +(?:low|medium|high) +(.+)", printed, re.MULTILINE)
    assert len({*summaries}) == len(listed)
    assert len(printed.splitlines()) < len(listed) + 15
    assert max(map(len, printed.splitlines())) <= 80


@pytest.mark.parametrize("details", ["", "#\n#   -e victim=n1   target node\n"])
def test_a_description_is_the_whole_first_paragraph_of_the_header(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, details: str
) -> None:
    header = f"# Kill a node\n# and restart it.\n{details}"
    (tmp_path / "wrapped.yml").write_text(f"{header}- hosts: raft\n  drill:\n# A later comment.\n")
    monkeypatch.setattr("raftfleet.project.shipped_drills.shipped", lambda _: tmp_path)
    assert drills() == {"wrapped": "Kill a node and restart it."}


def test_every_drill_declares_a_risk_that_agrees_with_its_permissions() -> None:
    declared = risks()
    for name in drills():
        text = playbook_of(name).read_text()
        assert len(str(declared[name])) <= 70, "it has to fit on one line"
        if re.search(r"opt_in:|allow_quorum_loss: true", text):
            assert declared[name].is_high, name


@pytest.mark.parametrize(
    ("guess", "name"),
    [
        ("kill-leader", "crash"),
        ("crash-leader", "crash"),
        ("stop-leader", "stop-node"),
        ("partition-leader", "isolate-leader"),
        ("maintainance", "maintenance"),
    ],
)
def test_a_suggestion_has_the_same_action_and_states_its_risk(guess: str, name: str) -> None:
    with pytest.raises(UsageError) as raised:
        playbook_of(guess)
    assert f"did you mean {name}?" in raised.value.hint
    assert str(risks()[playbook_of(name).stem]) in raised.value.hint


def test_the_suffix_of_a_playbook_can_be_upper_case() -> None:
    assert playbook_of("mine.YML").name == "mine.YML"


def test_wiping_a_part_of_a_cluster_is_refused(tmp_path: Path) -> None:
    hosts = tmp_path / "hosts.yml"
    hosts.write_text("raft: {hosts: {n1: {}}}\n")
    code = run(["drill", "crash", "-i", str(hosts), "--clean", "-l", "n1"])
    assert code == 5


@pytest.mark.parametrize("name", drills())
def test_every_drill_uses_the_standard_checks_and_keeps_the_safety_checks(name: str) -> None:
    (play,) = yaml.safe_load(playbook_of(name).read_text(encoding="utf-8"))
    assert "standard" in play["drill"].get("expects", ["standard"])
    assert not {*canonical_names(play["drill"].get("disables", ()))} & {*SAFETY}
