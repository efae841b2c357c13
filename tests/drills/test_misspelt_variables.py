"""Misspelt drill variables are rejected, and variables that a file could read are accepted."""

import re
from types import SimpleNamespace
lazy from pathlib import Path

import pytest

from raftfleet.drills.misspelt_variables import refuse_misspelt
from raftfleet.errors import UsageError
from raftfleet.shipped import shipped
lazy from raftfleet.testing.project import FleetProject
lazy from tests.testing.test_project import Make

HOSTS = """
    raft:
      vars: {robustmq_binary: simulator, api_address: 127.0.0.1, own: "{{ victims | default('') }}"}
      hosts:
        n1: {ansible_host: 127.0.0.1, raft_node_id: 1, raft_address: node-1}
        n2: {ansible_host: 127.0.0.2, raft_node_id: 2, raft_address: node-2}
        n3: {ansible_host: 127.0.0.3, raft_node_id: 3, raft_address: node-3}
"""
OWN = """
    - hosts: raft
      vars: {victim: follower, round_1: short, group: g}
      drill: {id: own, expects: [leader-moves]}
      tasks:
        - raft_stop: {node: "{{ victim }}"}
"""


@pytest.fixture
def project(fleet_project: Make) -> FleetProject:
    return fleet_project({"hosts.yml": HOSTS, "own.yml": OWN})


def plan(project: FleetProject, *words: str | Path) -> tuple[int, str]:
    ran = project.run("drill", *words, "--plan")
    return ran.code, ran.out + ran.err


@pytest.mark.parametrize(
    ("drill", "given", "close"),
    [
        ("a-remove", "vitcim=leader", "victim"),
        ("a-remove", "stop_sginal=TERM", "stop_signal"),
        ("d-rolling", "keep_dta=true", "keep_data"),
        ("d-rolling", "ruonds=2", "rounds"),
        ("own.yml", "vitcim=leader", "victim"),
        ("full", "max_falover=10s", "max_failover"),
    ],
)
def test_a_misspelt_variable_is_refused_with_the_nearest(
    project: FleetProject, drill: str, given: str, close: str
) -> None:
    code, output = plan(project, drill, "-e", given)
    assert code == 5, output
    assert f"nothing in this drill reads the variable `{given.partition('=')[0]}`\n" in output
    assert f"did you mean {close}?" in output


@pytest.mark.parametrize("drill", ["d-rolling", "c-shutdown"])
def test_a_misspelt_variable_of_another_drill_is_refused_too(
    project: FleetProject, drill: str
) -> None:
    code, output = plan(project, drill, "-e", "vitcim=leader")
    assert code == 5, output
    assert "nothing in this drill reads the variable `vitcim`\n" in output
    assert "hint: the drill's variables are " in output
    assert "`stop_grace`, `stop_signal`" in output


def test_a_drill_without_variables_says_so() -> None:
    playbook = SimpleNamespace(plays=[], directory=shipped("playbooks"))
    with pytest.raises(UsageError) as refused:
        list(refuse_misspelt({"vitcim": "n1"}, [playbook], system="etcd", folders=[], others=[]))
    assert refused.value.hint.startswith("the drill has no variables of its own")


@pytest.mark.parametrize("name", ["victim", "colour", "signal", "raft_stop_signal"])
def test_a_variable_that_no_built_in_drill_of_the_run_reads_is_refused(
    project: FleetProject, name: str
) -> None:
    code, output = plan(project, "d-rolling", "-e", f"{name}=x")
    assert code == 5, output
    assert f"nothing in this drill reads the variable `{name}`" in output


@pytest.mark.parametrize(
    "given", ["victims=all", "etcd_user=x", "n=1 rounds='{{ n }}'", "allow_quorum_loss=true"]
)
def test_a_built_in_drill_accepts_variables_with_other_readers(
    project: FleetProject, given: str
) -> None:
    code, output = plan(project, "d-rolling", "--fail-fast", "--no-audit", "-e", given)
    assert code == 0, output


@pytest.mark.parametrize("words", ["full -e victim=n2", "d-rolling --rounds 2 -e rounds=3"])
def test_a_variable_that_the_run_overrides_is_refused(project: FleetProject, words: str) -> None:
    code, output = plan(project, *words.split())
    assert code == 5, output
    assert "would have no effect, because this run sets it to " in output


def test_a_variable_of_another_drill_in_a_file_gets_a_warning(project: FleetProject) -> None:
    project.write("shared.yml", "{victim: leader, colour: red}")
    code, output = plan(project, "d-rolling", "-e", "@shared.yml")
    assert code == 0, output
    assert re.search(r"warning: .*nothing .*reads `victim`; the drill's variables", output)


def test_drills_that_run_together_need_not_all_read_a_variable(project: FleetProject) -> None:
    code, output = plan(project, "a-remove", "d-rolling", "-e", "victim=leader")
    assert code == 0, output


def test_a_misspelt_variable_is_refused_before_any_host_is_touched(
    project: FleetProject,
) -> None:
    fakes = [project.fake(name) for name in ("n1", "n2", "n3")]
    assert project.run("drill", "a-remove", "-e", "vitcim=leader").code == 5
    assert [call.name for fake in fakes for call in fake.calls if call.name != "close"] == []


@pytest.mark.parametrize(
    ("given", "files"),
    [
        ("victims=all", {}),  # the inventory reads it
        ("raft_group=raft", {}),  # raftfleet itself reads it
        ("colour=red", {}),  # unused, but not similar to a known name
        ("victim_2=n1", {"templates/motd": "{{ victim_2 }}"}),
        ("round_2=long", {"more.yml": "- debug: {msg: \"{{ vars['round_' ~ n] }}\"}"}),
    ],
)
def test_a_variable_that_a_file_mentions_is_accepted(
    project: FleetProject, given: str, files: dict[str, str]
) -> None:
    for name, text in files.items():
        project.write(name, text)
    code, output = plan(project, "own.yml", "-e", given)
    assert code == 0, output
    assert "nothing in this drill reads" not in output


def with_variable(project: FleetProject, assignment: str) -> None:
    project.write("hosts.yml", HOSTS.replace("vars: {", f"vars: {{{assignment}, "))


@pytest.mark.parametrize("name", ["max_failvoer", "max_falover", "max_outages", "max_outag"])
def test_a_misspelt_limit_in_the_inventory_is_refused_with_its_place(
    project: FleetProject, name: str
) -> None:
    with_variable(project, f"{name}: 5s")
    code, output = plan(project, "crash")
    assert code == 5, output
    assert f"nothing reads the variable `{name}`" in output
    assert "hosts.yml:2:" in output


def test_other_misspelt_settings_in_the_inventory_get_one_warning(project: FleetProject) -> None:
    with_variable(project, "raft_servce: etcd, keep_dta: true, max_failures: 3")
    code, output = plan(project, "crash")
    assert code == 0, output
    assert output.count("`raft_servce`; did you mean raft_service?") == 1
    assert output.count("`keep_dta`; did you mean keep_data?") == 1
    assert "max_failures" not in output


def test_an_inventory_variable_that_a_template_reads_is_accepted(project: FleetProject) -> None:
    with_variable(project, "max_failovers: 3")
    assert plan(project, "own.yml")[0] == 5, "its definition does not count as a use"
    project.write("templates/pool.conf.j2", "limit={{ max_failovers }}")
    code, output = plan(project, "own.yml")
    assert code == 0, output
    assert "max_failovers" not in output


def test_a_misspelt_raft_group_option_does_not_drill_the_default_group(
    project: FleetProject,
) -> None:
    code, output = plan(project, "crash", "-e", "raft_gruop=store")
    assert code == 5, output
    assert "did you mean raft_group?" in output


@pytest.mark.parametrize(
    "command",
    [
        "drill crash",
        "drill crash --plan",
        "drill own.yml --plan --live",
        "drill crash --repeat 2",
        "up",
        "down",
        "status",
        "heal",
        "explore -i hosts.yml",
    ],
)
def test_an_unknown_raft_group_is_refused_with_the_nearest(
    project: FleetProject, command: str
) -> None:
    ran = project.run(*command.split(), "-e", "raft_group=rfat").check(5)
    assert "did you mean -e raft_group=raft?" in ran.err


def test_a_misspelt_variable_in_a_file_is_a_warning(project: FleetProject) -> None:
    project.write("common.txt", "vitcim: leader\n")
    code, output = plan(project, "own.yml", "-e", "@common.txt")
    assert code == 0, output
    assert re.search(r"warning: common\.txt:1:1: .*vitcim`; did you mean", output)


def test_a_misnamed_limit_gets_one_warning_wherever_it_is_set(project: FleetProject) -> None:
    with_variable(project, "raft_max_failover: 1s")
    project.write("host_vars/n3.yml", "# MAX_OUTAGE is our RTO\nMAX_OUTAGE: 1s")
    project.write("own.yml", OWN.replace("vars: {", "vars: {maxDataLoss: 0, "))
    project.write("extra.yml", "db_max_latency: 1s")
    project.write("earlier.json", '["`raft_max_failover` sets no limit and is ignored"]')
    code, output = plan(project, "own.yml", "crash", "-e", "raft_max_exit=1s", "-e", "@extra.yml")
    assert code == 0, output
    assert sorted(re.findall(r"`(\w+)`.*did you mean (\w+)", output)) == [
        ("MAX_OUTAGE", "max_outage"),
        ("db_max_latency", "max_latency"),
        ("maxDataLoss", "max_data_loss"),
        ("raft_max_exit", "max_exit"),
        ("raft_max_failover", "max_failover"),
    ]
    assert "Limits" not in output


def test_a_prefixed_limit_that_the_users_files_read_is_accepted(project: FleetProject) -> None:
    with_variable(project, 'db_max_outage: 9s, max_outage: "{{ db_max_outage }}", lb_max_exit: 1')
    project.write("roles/lb/templates/lb.cfg.j2", "grace {{ lb_max_exit }}")
    _, output = plan(project, "crash", "--max-data-loss", "10 writes")
    assert "did you mean" not in output
    assert "limits    max_outage 9 s, max_data_loss 10 writes" in output


def test_the_plan_shows_the_limits_of_each_drill(project: FleetProject) -> None:
    project.write("own.yml", OWN.replace("id: own", "id: own, limits: {exit: 2s}"))
    assert "own: max_exit 2 s" in plan(project, "own.yml", "crash")[1]
    assert "limit: max_exit 2 s (the drill allows 2 s)" in plan(project, "own.yml", "-v")[1]
