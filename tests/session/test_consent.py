"""The rule of consent: which commands need `--allow`, and which clusters forbid faults."""

import os
import pty
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Timer
from typing import Any
lazy from pathlib import Path

import pytest
import yaml

import raftfleet
from raftfleet.cluster.consent import Disruption
from raftfleet.errors import ConsentError, SourceError, UsageError
from raftfleet.project.shipped_drills import steps_of
from raftfleet.session import RunOptions, Session
from raftfleet.systems import system_named
from raftfleet.testing.project import FleetProject

ATTACHED = {"raft_system": "etcd", "raft_service": "etcd", "raft_audit": False}
FORBIDS = {"raft_forbid_faults": True}


def group(prefix: str, first_address: int = 1, **variables: object) -> dict[str, object]:
    hosts = {
        f"{prefix}{number + 1}": {"ansible_host": f"127.0.0.{first_address + number}"}
        for number in range(3)
    }
    return {"vars": ATTACHED | {"raft_cluster": prefix} | variables, "hosts": hosts}


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FleetProject:
    """A project with one attached cluster `n`, and fake hosts for all clusters of these tests."""
    made = FleetProject(tmp_path, {"hosts.yml": {"raft": group("n")}})
    for prefix in ("n", "prod", "dcs"):
        for number in (1, 2, 3):
            made.fake(f"{prefix}{number}")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("raftfleet.products.etcd.adapter.check_addresses", lambda _: None)
    monkeypatch.setattr("raftfleet.session.connections.Connections.connect", connect(made))
    for check in ("require_privileges", "check_faults"):
        monkeypatch.setattr(f"raftfleet.session.preflight.Preflight.{check}", lambda *_: None)
    return made


def connect(project: FleetProject) -> object:
    return lambda _connections, host, *_, **__: project.fakes[host.name]


def refusal(project: FleetProject, *drills: str, **options: Any) -> ConsentError | None:
    """Return the error with which the drills would be refused before their start."""
    given = RunOptions(
        inventories=[project.folder / "hosts.yml"], keep=False, transports=project.fakes, **options
    )
    with Session(given) as session:
        try:
            session.obtain_consent(session.prepare(steps_of(drills, None, clean=False)))
        except ConsentError as error:
            return error
    return None


def risks(project: FleetProject, *drills: str, **options: Any) -> str:
    error = refusal(project, *drills, **options)
    return ",".join(error.risks) or "forbidden" if error else ""


def own_drill(project: FleetProject, *tasks: str, **drill: object) -> str:
    play = {"hosts": "{{ raft_group | default('raft') }}", "gather_facts": False}
    play |= {"drill": {"id": "own", **drill}, "tasks": [*map(yaml.safe_load, tasks)]}
    return str(project.write("own.yml", [play]))


@pytest.mark.parametrize(
    ("drills", "variables", "needed"),
    [
        ("crash d-rolling isolate-leader hanging-disk switchover", {}, ""),
        ("c-shutdown", {}, "break-quorum"),
        ("crash-new-leader", {}, "break-quorum"),
        ("crash maintenance", {}, "damage-data"),
        ("maintenance", {"discard_history": False}, ""),
        ("power-loss-all", {}, "break-quorum,damage-data"),
        ("disk-errors", {}, "damage-data"),
        ("rolling-reboot", {}, "reset-hosts"),
        ("crash-restart", {}, ""),
        ("crash-restart", {"allow_data_loss": True}, "damage-data"),
        ("host-loss", {"allow_quorum_loss": True}, ""),
        ("mix", {"minutes": 2}, ""),
        ("mix", {"kinds": "kill,power"}, "damage-data"),
    ],
)
def test_the_risks_follow_from_the_faults(
    project: FleetProject, drills: str, variables: dict[str, object], needed: str
) -> None:
    assert risks(project, *drills.split(), extra_vars=variables) == needed
    if needed:
        assert risks(project, *drills.split(), extra_vars=variables, allow=[needed]) == ""


@pytest.mark.parametrize("drill", ["snapshot-rejoin", "crash-in-snapshot"])
def test_a_snapshot_needs_consent_if_it_is_known_to_lose_data(
    project: FleetProject, monkeypatch: pytest.MonkeyPatch, drill: str
) -> None:
    assert risks(project, drill, extra_vars={"count": 6500}) == ""
    monkeypatch.setattr(type(system_named("etcd", ())), "snapshots_lose_data", True)
    assert risks(project, drill, extra_vars={"count": 6500}) == "damage-data"
    assert system_named("robustmq", ()).snapshots_lose_data


def test_one_risk_does_not_cover_another(project: FleetProject) -> None:
    assert risks(project, "power-loss-all", allow=["damage-data", "wipe-data"]) == "break-quorum"


@pytest.mark.parametrize("deployed", [{"raft_service": None}, {"raft_role": "etcd"}])
def test_a_cluster_that_raftfleet_deployed_needs_no_consent(
    project: FleetProject, deployed: dict[str, object]
) -> None:
    project.write("hosts.yml", {"raft": group("n", **deployed)})
    assert risks(project, "c-shutdown") == ""


@pytest.mark.parametrize(
    ("tasks", "drill", "needed"),
    [
        (["raft_kill: {node: leader}"], {"allow_quorum_loss": True}, ""),
        (["raft_pause: {node: all}"], {"allow_quorum_loss": True}, "break-quorum"),
        (["{raft_reboot: {node: n1}, when: false}"], {}, ""),
        (["command: 'true'", "raft_power_off: {node: n2}"], {}, "damage-data"),
        (["command: systemctl stop etcd"], {"allow_quorum_loss": True}, "break-quorum"),
        (["command: ./wipe"], {"suite": {"opt_in": ["wipe-data"]}}, "wipe-data"),
    ],
)
def test_a_users_drill_follows_the_same_rule(
    project: FleetProject, tasks: list[str], drill: dict[str, object], needed: str
) -> None:
    assert risks(project, own_drill(project, *tasks, **drill)) == needed


def test_the_refusal_has_the_command_to_repeat(project: FleetProject) -> None:
    ran = project.run(
        "drill", "crash", "c-shutdown", "-e", "etcd_password=hunter2 write_rate=5"
    ).check(2)
    text = ran.out + ran.err
    assert "on the cluster n without consent" in " ".join(text.split())
    (command,) = (line.strip() for line in text.splitlines() if "--allow" in line)
    assert command.startswith("raftfleet drill crash c-shutdown -e ")
    assert command.endswith(" -i hosts.yml --runs runs --allow break-quorum")
    assert "hunter2" not in text
    assert not [event for event in ran.events if type(event).__name__ == "DrillStarted"]


@contextmanager
def terminal(monkeypatch: pytest.MonkeyPatch, answer: bytes) -> Iterator[None]:
    """Connect stdin and stderr to a terminal, which receives the answer once it shows a question."""
    master, slave = pty.openpty()

    def reply() -> None:
        shown = b""
        while b"Type yes" not in shown:
            shown += os.read(master, 1000)
        assert b"On the cluster n (n1, n2, n3)" in shown
        os.write(master, answer)

    with open(slave, "w") as stream, monkeypatch.context() as patch:  # noqa: PTH123
        patch.setattr(sys, "stdin", stream)
        patch.setattr(sys, "stderr", stream)
        patch.setattr("termios.tcflush", lambda *_: None)  # the reply follows without a delay
        (replying := Timer(0, reply)).start()
        yield
        replying.join()
    os.close(master)


@pytest.mark.parametrize(("answer", "needed"), [(b"yes\n", ""), (b"\n", "break-quorum")])
def test_a_user_at_a_terminal_is_asked_once(
    project: FleetProject, monkeypatch: pytest.MonkeyPatch, answer: bytes, needed: str
) -> None:
    options = {"command_line": ["drill"], "consented": set()}
    with terminal(monkeypatch, answer):
        assert risks(project, "c-shutdown", **options) == needed
    assert risks(project, "c-shutdown", **options) == needed
    assert risks(project, "reboot", **options) == "reset-hosts"


def test_the_python_api_takes_the_risks_as_an_argument(project: FleetProject) -> None:
    with pytest.raises(ConsentError, match="add break-quorum to `allow`"):
        raftfleet.drill("c-shutdown", inventory=project.folder / "hosts.yml", allow="wipe-data")
    with pytest.raises(UsageError, match="did you mean break-quorum"):
        raftfleet.drill("c-shutdown", inventory="hosts.yml", allow=["brake-quorum"])


@pytest.mark.parametrize(
    ("variables", "allow", "message"),
    [
        ({}, [], "set `allow: [break-quorum]` in the schedule"),
        ({}, ["break-quorum"], ""),
        (FORBIDS, ["all"], "forbids all faults"),
    ],
)
def test_serve_rejects_a_schedule_that_would_be_refused(
    project: FleetProject, variables: dict[str, object], allow: list[str], message: str
) -> None:
    project.write("hosts.yml", {"raft": group("n", **variables)})
    schedule = {"drill": "quorum-loss", "every": "6h"} | ({"allow": allow} if allow else {})
    project.write("config/serve.yml", {"drills": [schedule]})
    assert message in project.run("serve", "--plan", "-i", "hosts.yml").check(5 * bool(message)).err


def test_validate_refuses_a_named_drill_before_it_starts_a_worker(
    project: FleetProject, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("raftfleet.commands.validate.workers.Workers.start", pytest.fail)
    ran = project.run("validate", "-i", "hosts.yml", "--drill", "quorum-loss").check(2)
    assert "validate -i hosts.yml --drill quorum-loss --allow break-quorum" in ran.err


# --- a cluster that forbids faults ---------------------------------------------------------------


@pytest.mark.parametrize("value", [True, "yes", "{{ stage == 'production' }}"])
def test_nothing_on_the_command_line_lifts_the_prohibition(
    project: FleetProject, value: object
) -> None:
    project.write("hosts.yml", {"raft": group("n", raft_forbid_faults=value, stage="production")})
    variables = {"raft_forbid_faults": False, "stage": "test"}
    error = refusal(project, "a-remove", allow=["all"], extra_vars=variables)
    assert "the cluster n forbids all faults" in str(error)


def test_a_value_that_is_no_boolean_is_an_error(project: FleetProject) -> None:
    project.write("hosts.yml", {"raft": group("n", raft_forbid_faults="ture")})
    with pytest.raises(SourceError, match="must be true or false"):
        refusal(project, "crash")


@pytest.mark.parametrize("selected", ["n", "subset"])
def test_the_project_file_can_forbid_faults(project: FleetProject, selected: str) -> None:
    hosts = group("n")["hosts"]
    project.write("own.yml", {"db": {"hosts": hosts}, "subset": {"hosts": {"n1": {}, "n2": {}}}})
    entry = {"product": "etcd", "group": "db", "vars": {"raft_service": "etcd", **FORBIDS}}
    project.write("hosts.yml", {"raftfleet": 1, "inventory": "own.yml", "clusters": {"n": entry}})
    variables = {"raft_group": selected, **ATTACHED}
    assert risks(project, "crash", extra_vars=variables) == "forbidden"


@pytest.mark.parametrize(
    ("task", "first_address", "needed"),
    [
        ("raft_kill: {node: n1}", 1, ""),
        ("raft_kill: {node: host of n1}", 1, "forbidden"),
        ("raft_kill: {node: prod1}", 4, "forbidden"),
        ("raft_reboot: {node: n1}", 1, "forbidden"),
        ("raft_reboot: {node: n1}", 2, ""),
        ("raft_cpu_load: {node: n1}", 1, "forbidden"),
    ],
)
def test_a_fault_on_a_shared_host_is_forbidden_too(
    project: FleetProject, task: str, first_address: int, needed: str
) -> None:
    production = group("prod", first_address, raft_service="etcd-prod", **FORBIDS)
    project.write("hosts.yml", {"raft": group("n"), "prod": production})
    assert risks(project, own_drill(project, task), cluster="n", allow=["all"]) == needed


def test_the_dcs_of_a_protected_cluster_is_protected(project: FleetProject) -> None:
    patroni = {"raft_system": "patroni", "raft_service": "patroni", "store_group": "dcs"}
    groups = {"n": group("n", **patroni), "prod": group("prod", 4, **patroni, **FORBIDS)}
    project.write("hosts.yml", groups | {"dcs": group("dcs", 7)})
    assert risks(project, "a-remove", cluster="dcs") == "forbidden"
    assert risks(project, "store-quorum-loss", cluster="n", allow=["all"]) == "forbidden"
    assert risks(project, "crash", cluster="n") == ""


def test_a_deployed_dcs_needs_consent_for_the_attached_cluster_that_uses_it(
    project: FleetProject,
) -> None:
    patroni = group("n", raft_system="patroni", raft_service="patroni", store_group="dcs")
    project.write("hosts.yml", {"n": patroni, "dcs": group("dcs", 7, raft_service=None)})
    assert "on the cluster n" in str(refusal(project, "quorum-loss", cluster="dcs"))


def test_the_control_of_a_session_enforces_the_rule(project: FleetProject) -> None:
    with Session(RunOptions(inventories=[project.folder / "hosts.yml"], keep=False)) as session:
        session.control().consent.require(Disruption("kill n1", ("n1",)))
        with pytest.raises(ConsentError, match="refusing to wipe n1"):
            session.control().consent.require(Disruption("wipe n1", ("n1",), "wipe-data"))
