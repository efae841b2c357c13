"""A node that was started by hand: its setup while it is stopped, its build and its clean start."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from raftfleet.cluster.hosts.host_clocks import HostClocks
from raftfleet.cluster.inspection.builds import Builds
from raftfleet.cluster.inspection.discovery import find_setup, read_setup
from raftfleet.cluster.process.node_process import NodeProcess
from raftfleet.cluster.process.own_data import wipe_obstacle
from raftfleet.cluster.supervisors.manual_start import Launch, OpenedFile
from raftfleet.errors import NodeError
from raftfleet.journal.events import SettingsDiffer
from raftfleet.systems import system_named
from raftfleet.transport.transfer import file_digest
from tests.cluster.bench import TIMEOUT, Bench, until

SERVER_TOML = """
broker_id = 3
data_path = "./data"
[storage_runtime]
data_path = ["./engine"]
"""
OF_THE_USER = ("data/notes", "data/logs/server.log", "engine/notes", "engine/used/notes")
OF_THE_NODE = {
    "robustmq": ("data/_rocksdb/db", "data/_snapshot/1", "engine/s/0.msg", "engine/used/1.msg"),
    "etcd": ("data/member/db", "engine/0000-0000.wal"),
}
OPTIONS = {
    "robustmq": ("--conf", "server-3.toml"),
    "etcd": ("--name=n1", "--data-dir=data", "--wal-dir=engine"),
}


class Checkout:
    """A directory with a shell in place of the product's binary, and relative paths."""

    def __init__(self, bench: Bench, product: str, *more: str, opens: str = "") -> None:
        self.bench, self.system = bench, system_named(product)
        self.folder = folder = bench.folder / "my checkout"
        for name in (*OF_THE_USER, *OF_THE_NODE[product]):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).touch()
        (folder / "server-3.toml").write_text(SERVER_TOML)
        self.binary = Path(shutil.copy("/bin/sh", folder / "server"))
        script = (
            f"exec 3<{opens or OF_THE_NODE[product][0]}; touch up; while sleep 0.1 3<&-; do :; done"
        )
        launch = Launch(
            arguments=["./server", "-ec", script, "server", *OPTIONS[product], *more],
            folder=str(folder),
            environment={"PATH": "/usr/bin:/bin"},
            files=[OpenedFile("pid_file", str(pid := bench.folder / "pid"), by_root=True)],
        )
        shell = bench.shell()
        commands = {"raft_commands": {"start": launch.command, "pid": str(pid)}}
        self.variables = find_setup(self.system, "bench", "n1", commands, shell.transport)
        shell = structs.replace(shell, node=replace(shell.node, variables=self.variables))
        clocks = HostClocks(bench.recorder, bench.clock)
        self.process = NodeProcess(shell, self.system, bench.recorder, clocks)

    def start(self) -> None:
        (self.folder / "up").unlink(missing_ok=True)
        self.process.start()
        until((self.folder / "up").exists, "the start")

    def builds(self) -> Builds:
        return Builds(self.system, {"n1": self.process.shell}, self.bench.recorder)

    def files(self) -> set[str]:
        paths = (path for name in ("data", "engine") for path in (self.folder / name).rglob("*"))
        return {str(path.relative_to(self.folder)) for path in paths if path.is_file()}


def test_a_stopped_nodes_relative_paths_are_resolved_in_its_directory(bench: Bench) -> None:
    node = Checkout(bench, "robustmq")
    assert node.variables["raft_node_id"] == 3
    assert node.variables["robustmq_config"]["data_path"] == f"{node.folder}/data"
    setup = read_setup(node.system, node.process.shell, TIMEOUT)
    assert (setup.running, setup.unread) == (None, ())
    assert setup.planned.files == {"server-3.toml": SERVER_TOML}
    assert setup.planned.folder == str(node.folder)


@pytest.mark.parametrize("is_renamed", [False, True])
def test_a_replaced_binary_differs_until_the_node_restarts(bench: Bench, is_renamed: bool) -> None:
    node = Checkout(bench, "etcd")
    node.start()
    old, content = file_digest(node.binary), node.binary.read_bytes()
    node.binary.rename(node.folder / "old") if is_renamed else node.binary.unlink()
    shutil.copy("/bin/sh", node.binary)
    assert node.builds().differences() == [], "the same build"
    node.binary.write_bytes(content + b"\n")
    builds = node.builds()
    assert builds.differences() == [f"n1: {node.binary} was replaced after the node started"]
    builds.identify(warn=True)
    assert builds.checksums == {"n1": old}
    assert "`raftfleet down` and `raftfleet up`" in bench.only(SettingsDiffer).text
    node.process.stop("KILL", TIMEOUT)
    node.start()
    assert builds.differences() == []
    assert builds.checksums == {"n1": file_digest(node.binary)}


def test_an_interpreter_has_no_checksum_but_its_jars_are_compared(bench: Bench) -> None:
    node = Checkout(bench, "etcd", opens="server.jar")
    node.binary.rename(node.folder / "java")
    node.binary.symlink_to("java")
    (jar := node.folder / "server.jar").touch()
    node.start()
    builds = node.builds()
    assert (builds.differences(), builds.checksums) == ([], {})
    jar.unlink()
    assert builds.differences() == [f"n1: {jar} was replaced after the node started"]


@pytest.mark.parametrize("product", OF_THE_NODE)
def test_a_wipe_deletes_only_the_products_files(bench: Bench, product: str) -> None:
    node = Checkout(bench, product)
    node.start()
    node.process.check_wipe()
    with pytest.raises(NodeError, match="it still runs"):
        node.process.wipe()
    assert node.files() == {*OF_THE_USER, *OF_THE_NODE[product]}
    node.process.stop("KILL", TIMEOUT)
    assert node.process.wipe() == (f"{node.folder}/data", f"{node.folder}/engine")
    assert node.files() == {*OF_THE_USER}
    assert node.process.wipe() == ()


def assert_refused(node: Checkout, reason: str) -> None:
    before = node.files()
    for action in (node.process.check_wipe, node.process.wipe):
        with pytest.raises(NodeError, match=reason):
            action()
    assert node.files() == before


def test_data_that_another_process_uses_is_kept(bench: Bench) -> None:
    node = Checkout(bench, "etcd")
    with (node.folder / "data/member/db").open():
        assert_refused(node, "another process")


def test_data_that_the_running_node_does_not_use_is_kept(bench: Bench) -> None:
    node = Checkout(bench, "etcd", opens="data/notes")
    node.start()
    assert_refused(node, "no data files open|it still runs")


def test_data_behind_a_link_is_kept(bench: Bench) -> None:
    node = Checkout(bench, "robustmq")
    (node.folder / "engine/link").symlink_to("s")
    assert_refused(node, "symbolic link")


def test_directories_that_only_the_inventory_names_are_kept(bench: Bench) -> None:
    node = Checkout(bench, "robustmq")
    (node.folder / "server-3.toml").write_text(SERVER_TOML.replace("./data", "./moved"))
    assert_refused(node, "but its configuration has")
    (node.folder / "server-3.toml").unlink()
    assert_refused(node, "cannot read server-3.toml")


def test_a_member_that_could_not_bootstrap_keeps_its_data(bench: Bench) -> None:
    node = Checkout(bench, "etcd", "--initial-cluster-state", "existing")
    assert_refused(node, "initial-cluster-state existing")


def test_other_products_and_supervisors_are_never_wiped(bench: Bench) -> None:
    node = Checkout(bench, "etcd").process.shell.node
    assert "never emptied" in wipe_obstacle(system_named("nats"), node)
    own = replace(node, variables={"raft_commands": {"start": "true", "pid": "true"}})
    assert "never emptied" in wipe_obstacle(system_named("etcd"), own)
