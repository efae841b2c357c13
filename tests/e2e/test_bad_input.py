"""Errors for bad input fit on one screen and state the fix, and a second run recovers."""

import struct
from collections.abc import Iterator
lazy import subprocess
lazy from pathlib import Path

import pytest

from .conftest import REPOSITORY, Fleet, Output

pytestmark = pytest.mark.hosts

SCREEN = 40


def one_screen(output: Output) -> None:
    """Assert that the error fits on one screen and contains no traceback."""
    assert "Traceback" not in output.text
    lines = output.text.splitlines()
    first = next(i for i, line in enumerate(lines) if line.startswith(("error:", "fatal:")))
    assert len(lines) - first <= SCREEN, output.text


def inventory_with(fleet: Fleet, old: str, new: str) -> Path:
    text = fleet.inventory.read_text()
    assert old in text
    return fleet.write("changed.yml", text.replace(old, new, 1))


def variables(fleet: Fleet, *lines: str) -> Path:
    more = "".join(f"\n    {line}" for line in lines)
    return inventory_with(fleet, "ansible_user: root", f"ansible_user: root{more}")


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("robustmq_config: {grpc_port: often}", ("grpc_port", "often")),
        ("robustmq_config: {grpc_port: 1779}", ("1779", "grpc_port", "tcp_port")),
        ("robustmq_hoem: /opt/other", ("robustmq_hoem", "robustmq_home")),
        ("robustmq_exit_bound: soon", ("soon", "seconds")),
    ],
)
def test_a_wrong_setting_is_refused_before_a_host_is_touched(
    fleet: Fleet, line: str, words: tuple[str, ...]
) -> None:
    output = fleet.run("up", "-i", variables(fleet, line))
    one_screen(output)
    assert output.code == 5, output.text
    for word in words:
        assert word in output.text, output.text


def test_a_duplicate_key_is_shown_with_its_place(fleet: Fleet) -> None:
    """As in Ansible, it is a warning and the last value counts."""
    inventory = variables(fleet, "ansible_port: 2222", "ansible_port: 22")
    output = fleet.run("ping", "-i", inventory)
    assert output.code == 0, output.text
    assert "changed.yml:" in output.text, output.text
    assert "the key ansible_port appears twice" in output.text, output.text


def test_a_port_in_the_hosts_ephemeral_range_is_refused(fleet: Fleet) -> None:
    output = fleet.run("up", "-i", variables(fleet, "robustmq_config: {http_port: 58080}"))
    one_screen(output)
    assert output.code in {2, 5}, output.text
    assert "58080" in output.text, output.text
    assert "ephemeral" in output.text, output.text


def test_a_missing_binary_is_named(fleet: Fleet) -> None:
    output = fleet.run("up", "-i", fleet.inventory, "-e", "robustmq_binary=/nowhere/broker-server")
    one_screen(output)
    assert output.code == 5, output.text
    assert "/nowhere/broker-server" in output.text, output.text


def test_a_binary_for_another_architecture_is_refused(fleet: Fleet) -> None:
    # ELF64, little endian, executable, EM_AARCH64 = 183
    header = b"\x7fELF\x02\x01\x01" + bytes(9) + struct.pack("<HHI", 2, 183, 1) + bytes(40)
    binary = fleet.folder / "broker-server"
    binary.write_bytes(header)
    output = fleet.run("up", "-i", fleet.inventory, "-e", f"robustmq_binary={binary}")
    one_screen(output)
    assert output.code in {2, 5}, output.text
    assert "aarch64" in output.text, output.text
    assert "x86_64" in output.text, output.text


def test_a_changed_host_key_stops_everything(fleet: Fleet) -> None:
    listed = fleet.inventory.read_text()
    known = listed.split("UserKnownHostsFile=", 1)[1].split('"', 1)[0].strip()
    with open(known) as file:  # noqa: PTH123 - one line
        lines = file.read().splitlines()
    first, second = (line.split(" ", 1) for line in lines[:2])
    forged = fleet.write("known_hosts", "\n".join([f"{first[0]} {second[1]}", *lines[1:]]) + "\n")
    output = fleet.run("status", "-i", inventory_with(fleet, known, str(forged)))
    one_screen(output)
    assert output.code == 4, output.text
    assert "key" in output.text, output.text
    assert str(forged) in output.text, output.text


def test_a_wrong_ssh_key_is_named(fleet: Fleet, tmp_path: Path) -> None:
    key = tmp_path / "id_other"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    text = fleet.inventory.read_text()
    old = next(line for line in text.splitlines() if "private_key_file" in line)
    output = fleet.run(
        "status",
        "-i",
        inventory_with(fleet, old.strip(), f"ansible_ssh_private_key_file: {key}"),
    )
    one_screen(output)
    assert output.code == 4, output.text
    assert str(key) in output.text, output.text


def test_an_address_that_does_not_answer_is_unreachable(cluster: Fleet) -> None:
    text = cluster.inventory.read_text()
    address = next(
        line.split(":")[1].strip() for line in text.splitlines() if "ansible_host:" in line
    )
    dead = address.rsplit(".", 1)[0] + ".250"
    output = cluster.run(
        "status", "-i", inventory_with(cluster, f"ansible_host: {address}", f"ansible_host: {dead}")
    )
    one_screen(output)
    assert output.code == 4, output.text
    assert "n1" in output.text, output.text
    assert dead in output.text, output.text


@pytest.mark.release_check
def test_a_full_disk_is_named_and_a_second_run_repairs(fleet: Fleet) -> None:
    fleet.run("down", "-i", fleet.inventory)
    fill = (
        "rm -rf /opt/robustmq/bin; dd if=/dev/zero of=/opt/fill bs=1M count=4096 2>/dev/null; true"
    )
    fleet.run("sandbox", "ssh", "--name", fleet.name, "n2", fill)
    try:
        output = fleet.run("up", "-i", fleet.inventory)
        one_screen(output)
        assert output.code == 2, output.text
        assert "n2" in output.text, output.text
        assert "No space left" in output.text or "full" in output.text
    finally:
        fleet.run("sandbox", "ssh", "--name", fleet.name, "n2", "rm -f /opt/fill")
    assert fleet.run("up", "-i", fleet.inventory).code == 0


@pytest.fixture
def held_port(fleet: Fleet) -> Iterator[int]:
    """Another process on n1 holds a port that the node needs."""
    assert fleet.run("down", "-i", fleet.inventory).code == 0
    code = (
        "import os,socket,time; s=socket.socket(); s.setsockopt(1,2,1); s.bind(('',1883));"
        " s.listen(); open('/tmp/holder','w').write(str(os.getpid())); time.sleep(300)"
    )
    hold = f'setsid -f python3 -c "{code}" >/dev/null 2>&1; until [ -s /tmp/holder ]; do :; done'
    assert fleet.run("sandbox", "ssh", "--name", fleet.name, "n1", hold, timeout=20).code == 0
    yield 1883
    let_go = "kill $(cat /tmp/holder); rm /tmp/holder"
    fleet.run("sandbox", "ssh", "--name", fleet.name, "n1", let_go)
    fleet.up()


def test_a_port_in_use_is_refused_before_anything_is_changed(fleet: Fleet, held_port: int) -> None:
    output = fleet.run("up", "-i", fleet.inventory)
    one_screen(output)
    assert output.code == 2, output.text
    assert f"tcp {held_port}" in output.text, output.text
    assert "already in use" in output.text, output.text


def test_a_node_that_exits_immediately_has_its_last_log_lines_shown(
    fleet: Fleet, held_port: int
) -> None:
    output = fleet.run("play", REPOSITORY / "playbooks" / "start.yml", "-i", fleet.inventory)
    one_screen(output)
    assert output.code == 2, output.text
    assert "n1" in output.text, output.text
    assert "Address already in use" in output.text, output.text
    assert str(held_port) in output.text, output.text
