"""Vault with TLS, a token and a Shamir seal, set up by its role and checked with its own CLI."""

from __future__ import annotations

import gzip
import json
import signal
import threading
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.conftest import Fleet, only_in_soak
from tests.e2e.operations import maintain, switch_over
from tests.e2e.test_deploy import changed
from tests.e2e.test_existing_cluster import on
from tests.products.vault.cluster import active_node, cli, vault_fleet

from .audit_proofs.sql import check_sound
from .unassisted.helpers import fails

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

WARNING = "a host restarts its node but does not run the step `unseal`"


@pytest.fixture(scope="module")
def vault(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with vault_fleet(tmp_path_factory.mktemp("vault")) as fleet:
        yield fleet


def credentials(vault: Fleet) -> dict[str, Any]:
    saved: dict[str, Any] = json.loads((vault.folder / "init.json").read_text())
    return saved


@contextmanager
def secrets_stay_hidden(vault: Fleet) -> Iterator[None]:
    """Check that no key share or token appears in a command line or in a file of a run."""
    saved = credentials(vault)
    secrets = [text.encode() for text in (saved["root_token"], *saved["keys_base64"])]
    command_lines: set[bytes] = set()
    done = threading.Event()

    def sample() -> None:
        while not done.wait(0.1):
            for path in Path("/proc").glob("[0-9]*/cmdline"):
                with suppress(OSError):
                    command_lines.add(path.read_bytes())

    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        yield
    finally:
        done.set()
        sampler.join()
    assert any(b"vault\0server" in line for line in command_lines)
    texts = {"a command line": b"\n".join(command_lines)}
    for path in filter(Path.is_file, vault.runs.rglob("*")):
        data = path.read_bytes()
        texts[str(path)] = gzip.decompress(data) if path.suffix == ".gz" else data
    assert [place for place, text in texts.items() if any(s in text for s in secrets)] == []


def test_the_audit_finds_no_critical_weakness(vault: Fleet) -> None:
    check_sound(vault, "vault")


@pytest.mark.parametrize("drill", ["crash", "a-remove", "isolate-leader", "d-rolling"])
@only_in_soak
def test_drills_agree_with_the_cli(vault: Fleet, drill: str) -> None:
    token = credentials(vault)["root_token"]
    before = active_node(vault, token)
    with secrets_stay_hidden(vault):
        options = ["-e", "keep_data=true"] + ["-e", "victim=leader"] * (drill != "d-rolling")
        output = vault.run("drill", drill, "-i", vault.inventory, *options, timeout=400)
    assert output.code == 0, output.text
    summary = vault.summary()
    assert summary["failovers"][0]["victim"] == before != summary["failovers"][0]["new_leader"]
    assert summary["failovers"][-1]["new_leader"] == active_node(vault, token)
    assert cli(vault, before, "list cubbyhole", token)
    assert "not read: followers forward reads to the leader" in output.unwrapped
    assert (WARNING in output.unwrapped) == (drill != "isolate-leader")


@only_in_soak
def test_switchover_and_maintenance_need_their_capabilities(vault: Fleet) -> None:
    token = credentials(vault)["root_token"]
    with secrets_stay_hidden(vault):
        assert switch_over(vault)["new_leader"] == active_node(vault, token)
        assert maintain(vault) == ["snapshot"]
    limited = cli(vault, active_node(vault, token), "token create -policy=default", token)
    options = ("-e", f"vault_token={limited['auth']['client_token']}")
    listed = vault.run("drill", "--list", "-i", vault.inventory, *options)
    assert "`sudo` on sys/step-down" in listed.unwrapped
    assert "`read` on sys/storage/raft/snapshot" in listed.unwrapped


@only_in_soak
def test_a_node_with_unseal_keys_does_not_return_by_itself(vault: Fleet) -> None:
    repairs = fails(vault, "crash-restart", "-e", "victim=n2", cause="sealed", timeout=15)
    assert repairs == ["ran the step `unseal` on n2"]
    assert fails(vault, "reboot", "-e", "victim=n2", cause="sealed", timeout=10) == repairs


def test_a_second_up_changes_nothing(vault: Fleet) -> None:
    output = vault.run("up", "-i", vault.inventory)
    assert output.code == 0, output.text
    assert changed(output.text) == {"n1": 0, "n2": 0, "n3": 0}, output.text


def test_a_sealed_node_is_reported_and_healed(vault: Fleet) -> None:
    on(vault, "n2", "systemctl reset-failed vault && systemctl restart vault")
    output = vault.run("status", "-i", vault.inventory)
    assert output.code == 2, output.text
    assert "n2 is not ready, because it is sealed" in output.unwrapped
    output = vault.run("drill", "crash", "-i", vault.inventory)
    assert output.code == 2, output.text  # the quorum guard refuses to stop a second node
    assert "n2 is not ready, because it is sealed" in output.unwrapped
    with secrets_stay_hidden(vault):
        output = vault.run("heal", "-i", vault.inventory)
    assert output.code == 0, output.text
    assert not cli(vault, "n2", "status")["sealed"]


def test_no_node_is_stopped_without_enough_key_shares(vault: Fleet) -> None:
    vault.up()
    process = on(vault, "n1", "systemctl show --property=MainPID vault")
    options = ("-e", "victim=n1", "-e", '{"vault_unseal_keys": []}')
    output = vault.run("drill", "crash", "-i", vault.inventory, *options)
    assert output.code not in {0, 3}, output.text
    assert "Vault needs 2 key shares, and `vault_unseal_keys` has 0" in output.unwrapped
    assert on(vault, "n1", "systemctl show --property=MainPID vault") == process


@only_in_soak
def test_heal_unseals_a_node_that_its_host_restarted(vault: Fleet) -> None:
    vault.up()
    with vault.start("drill", "crash", "-i", vault.inventory, "-e", "victim=leader") as drill:
        assert drill.stdout is not None
        victim = next(line.split()[0] for line in drill.stdout if " exited with " in line)
        drill.send_signal(signal.SIGKILL)
    on(vault, victim, "timeout 90 sh -c 'until systemctl is-active vault; do sleep 0.5; done'")
    assert cli(vault, victim, "status")["sealed"]
    output = vault.run("heal", "-i", vault.inventory)
    assert output.code == 0, output.text
    assert not cli(vault, victim, "status")["sealed"]
