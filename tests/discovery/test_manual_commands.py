"""`init` repeats the start of a node that was started by hand, if that is safe.

The nodes are real processes of a small shell script, under a name that no other process has.
"""

import os
import secrets
import shlex
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.cluster import ExternalCommands, make_nodes, missing_privileges
from raftfleet.cluster.inspection.unsupervised import HostProcess, inspect_process
from raftfleet.cluster.supervisors.manual_start import Launch, ManualStart, OpenedFile
from raftfleet.discovery.manual_commands import ManualNode, has_copied_secret
from raftfleet.errors import TaskError
from raftfleet.systems import system_named
from raftfleet.testing.transport import FakeTransport
from raftfleet.transport import Command, Exited
from raftfleet.transport.local import LocalTransport
from tests.requirements import need

NOBODY = 65534


def shell(line: str) -> str:
    return subprocess.run(["sh", "-c", line], capture_output=True, text=True, check=False).stdout


class Host:
    """A directory with the binary ``db``, which is a shell that waits at a FIFO."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.name = folder, f"db{secrets.token_hex(4)}"
        self.db = folder / self.name
        shutil.copy("/bin/sh", self.db)
        os.mkfifo(folder / "fifo")
        (folder / "fifo").chmod(0o666)
        (folder / "serve").write_text(f"echo out; echo err >&2; read -r _ <>{folder}/fifo\n")
        self.serve = f"{self.db} {folder}/serve"

    def pids(self) -> set[str]:
        return {*shell(f"pgrep -x -r S {self.name}").split()}

    def start(self, line: str) -> str:
        """Run a command as an operator would, and return the PID of the node that it has started."""
        before = self.pids()
        command = ["setsid", "-f", "sh", "-c", line]
        quiet: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        environment = {"PATH": "/usr/bin:/bin"}
        subprocess.run(command, cwd=self.folder, env=environment, check=True, **quiet)
        for _ in range(2000):
            if new := self.pids() - before:
                return new.pop()
        raise AssertionError(f"`{line}` has started nothing")

    def kill(self, pid: str) -> None:
        os.kill(int(pid), signal.SIGKILL)
        assert any(pid not in self.pids() for _ in range(2000))

    def node(self, pid: str, product: str = "nats") -> ManualNode:
        transport = LocalTransport("n1")
        inspected = inspect_process(transport, pid)
        # Whatever adopts orphans on this machine stands for PID 1.
        last = next(at for at, other in enumerate(inspected.ancestors) if _adopts(other))
        inspected = replace(inspected, ancestors=inspected.ancestors[:last])
        return ManualNode(system_named(product), self.name, transport, inspected)

    def commands(self, pid: str, product: str = "nats", **variables: object) -> dict[str, str]:
        manual = self.node(pid, product)
        given = {"raft_service": "db", "raft_node_id": "1", **variables}
        return manual.commands(make_nodes(manual.system, {"n1": given})[0])

    def restarted(self, pid: str, product: str = "nats") -> str:
        commands = self.commands(pid, product)
        self.kill(pid)
        assert shell(commands["pid"]) == ""
        new = self.start(commands["start"])
        assert shell(commands["pid"]).strip() == new
        return new

    def script(self, path: str, text: str) -> None:
        (self.folder / path).parent.mkdir(exist_ok=True)
        (self.folder / path).write_text(f"#!/bin/sh\n{text}\n")
        (self.folder / path).chmod(0o755)


def _adopts(process: HostProcess) -> bool:
    pid = os.getpid()
    while pid and str(pid) != process.pid:
        pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    return bool(pid) or process.pid == "1"


def words(pid: str, file: str) -> list[str]:
    return Path(f"/proc/{pid}/{file}").read_text().removesuffix("\0").split("\0")


@pytest.fixture
def host() -> Iterator[Host]:
    need("ps")
    with tempfile.TemporaryDirectory() as name:  # other users cannot enter `tmp_path`
        Path(name).chmod(0o755)
        created = Host(Path(name).resolve())
        yield created
        for pid in created.pids():
            with suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)


def test_the_directory_environment_limits_logs_and_pid_file_are_kept(host: Host) -> None:
    line = f"TZ='a b' EDITOR=x nohup ./{host.name} serve '--conf=a b' >out 2>err & echo $! >db.pid"
    first = host.start(f"umask 027; ulimit -Sn 777; {line}")
    arguments = words(first, "cmdline")
    pid = host.restarted(first)
    assert words(pid, "cmdline") == arguments
    assert {"TZ=a b", "EDITOR=x"} & {*words(pid, "environ")} == {"TZ=a b"}
    launch = host.node(pid).inspected.launch
    assert (launch.folder, launch.umask, launch.open_files) == (str(host.folder), "0027", "777")
    files = [(host.folder / name).read_text() for name in ("out", "err", "db.pid")]
    assert files == ["out\nout\n", "err\nerr\n", f"{pid}\n"]


@pytest.mark.parametrize(
    "line", ["{0} zoo.cfg", "{0} --data=a/b/c/data", "ZOOPIDFILE=$PWD/a/b/c/data/pid.1 {0}"]
)
def test_a_pid_file_far_from_the_nodes_directory_is_updated(host: Host, line: str) -> None:
    file = host.folder / "a/b/c/data/pid.1"
    file.parent.mkdir(parents=True)
    (host.folder / "zoo.cfg").write_text(f"tickTime=2000\ndataDir={file.parent}\n")
    pid = host.restarted(host.start(f"{line.format(host.serve)} & echo $! >{file}"))
    assert file.read_text() == f"{pid}\n"


@pytest.mark.root
@pytest.mark.parametrize("user", [0, NOBODY])
def test_roots_pid_file_in_another_users_directory_is_replaced(host: Host, user: int) -> None:
    own, other = host.folder / "own", host.folder / "other"
    own.mkdir()
    other.mkdir()
    shutil.chown(own, NOBODY)
    switch = f"setpriv --reuid={user} --regid={user} --clear-groups"
    pid = host.restarted(host.start(f"{switch} {host.serve} & echo $! >own/pid"))
    assert (own / "pid").read_text() == f"{pid}\n"
    start = host.commands(pid)["start"]
    host.kill(pid)
    shutil.rmtree(own)
    own.symlink_to(other)
    assert host.start(start)
    assert not [*other.iterdir()]


def test_a_relative_path_still_resolves_after_the_node_has_changed_its_directory(
    host: Host,
) -> None:
    (host.folder / "moves").write_text(f"cd /; . {host.folder}/serve")
    assert host.restarted(host.start(f"{host.db} moves &"))


@pytest.mark.root
def test_the_user_is_kept_whoever_runs_the_command(host: Host) -> None:
    (host.folder / "log").touch()
    switch = f"setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups"
    pid = host.restarted(host.start(f"{switch} {host.serve} >>log 2>&1 &"))
    assert Path(f"/proc/{pid}").stat().st_uid == NOBODY
    assert (host.folder / "log").read_text() == "out\nerr\n" * 2
    start = host.commands(pid)["start"]
    host.kill(pid)
    assert host.start(f"{switch} sh -c {shlex.quote(start)}")


@pytest.mark.root
def test_root_does_not_write_a_file_that_the_node_can_replace(host: Host) -> None:
    (host.folder / "own").mkdir()
    shutil.chown(host.folder / "own", NOBODY)
    switch = f"setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups"
    pid = host.start(f"{switch} {host.serve} >own/log 2>&1 & echo $! >own/pid")
    start = host.commands(pid)["start"]
    host.kill(pid)
    (host.folder / "of-root").touch()
    for name in ("log", "pid"):
        (host.folder / "own" / name).unlink()
        (host.folder / "own" / name).symlink_to("../of-root")
    assert host.start(start)
    assert (host.folder / "of-root").read_text() == ""


@pytest.mark.parametrize("prefix", ["cd {folder};", "TMPDIR={folder}"])
def test_nodes_with_the_same_command_line_are_told_apart(host: Host, prefix: str) -> None:
    pids = []
    for folder in ("a", "b"):
        (host.folder / folder).mkdir()
        pids.append(host.start(f"{prefix.format(folder=folder)} {host.serve} &"))
    assert {pids[0], host.restarted(pids[1])} == host.pids()


def test_nodes_that_differ_only_in_non_ascii_characters_are_told_apart(host: Host) -> None:
    other = host.start(f"{host.serve} --data=/srv/jürg &")
    assert host.restarted(host.start(f"{host.serve} --data=/srv/jörg &")) != other


def test_identical_processes_are_refused(host: Host) -> None:
    host.start(f"{host.serve} &")
    with pytest.raises(TaskError, match="uniquely"):
        host.commands(host.start(f"{host.serve} &"))


def test_a_shell_that_only_waits_is_no_supervisor(host: Host) -> None:
    assert host.restarted(host.start(f"cd . && {host.serve}; true"))


@pytest.mark.parametrize(
    "line", ["sh -c 'while true; do {}; break; done'", "./loop", "timeout 60 {}"]
)
def test_a_parent_that_may_restart_the_node_is_refused(host: Host, line: str) -> None:
    host.script("loop", f"until false; do {host.serve}; break; done")
    with pytest.raises(TaskError, match="supervising"):
        host.commands(host.start(f"exec {line.format(host.serve)}"))


@pytest.mark.parametrize(
    "line",
    [
        "{} --password madeup",
        "{} --join db://user:madeup@n2",
        "{} '{{{{ lookup(1) }}}}'",
        "{} --pass -madeup",
        "{} --user shop on '>madeup'",
        "{} -dev-root-token-id=madeup",
        "{} --override ssl.key.password=madeup",
        "bash -c 'exec -a \"db *:6379\" {}'",
    ],
)
def test_no_secret_is_copied_and_no_command_is_guessed(host: Host, line: str) -> None:
    with pytest.raises(TaskError):
        host.commands(host.start(f"exec env {line.format(host.serve)}"))


@pytest.mark.parametrize(
    ("product", "variable"),
    [
        ("kafka", "KAFKA_OPTS=-Xmx1g -Djavax.net.ssl.keyStorePassword=madeup"),
        ("kafka", "KAFKA_OPTS=-Dsasl.jaas.config=Login required password='madeup';"),
        ("zookeeper", "SERVER_JVMFLAGS=-Dzookeeper.ssl.keyStore.password=madeup"),
        ("zookeeper", "JVMFLAGS=-Dzookeeper.DigestAuthenticationProvider.superDigest=a:madeup"),
        ("rabbitmq", "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+S 1 -setcookie madeup"),
        ("rabbitmq", 'RABBITMQ_SERVER_START_ARGS=-rabbit default_pass <<"madeup">>'),
        ("patroni", "PATRONI_CONFIGURATION={restapi: {authentication: {password: madeup}}}"),
        ("patroni", "WALG_LIBSODIUM_KEY=madeup"),
        ("vault", "VAULT_HSM_PIN=1234"),
        ("etcd", "https_proxy=ops:madeup@proxy:3128"),
    ],
)
def test_a_secret_is_refused_if_the_product_reads_it_and_otherwise_omitted(
    host: Host, product: str, variable: str
) -> None:
    pid = host.start(f"exec env {shlex.quote(variable)} {host.serve}")
    name, _, value = variable.partition("=")
    with pytest.raises(TaskError, match=f"`{name}` has a secret") as info:
        host.commands(pid, product)
    assert "madeup" not in str(info.value)
    if name == "KAFKA_OPTS":
        assert value not in host.commands(pid, "etcd")["start"]


def test_settings_that_only_resemble_secrets_are_kept(host: Host) -> None:
    flags = "JVMFLAGS=-Dssl.keyStore.passwordPath=/a -Djmxremote.authenticate=false -Dtls.key=/k"
    options = "--join https://secrets-1:8200 --peer token:2181 -cp lib/cookie-1.jar:lib/a.jar"
    pid = host.start(f"exec env '{flags}' {host.serve} {options}")
    assert flags in words(host.restarted(pid, "zookeeper"), "environ")


@pytest.mark.parametrize("line", ["server_name: $X", "include more.conf", "hook: {}/hook"])
def test_a_variable_that_the_configuration_refers_to_is_kept(host: Host, line: str) -> None:
    host.script("hook", "echo ${X}")
    (host.folder / "more.conf").write_text("server_name = $X\n")
    (host.folder / "n.conf").write_text(f"{line.format(host.folder)}\n# port: $Y\n")
    pid = host.restarted(host.start(f"X=n1 Y=1 {host.serve} -c n.conf &"))
    assert {"X=n1", "Y=1"} & {*words(pid, "environ")} == {"X=n1"}


@pytest.mark.parametrize("line", ["authorization { password: $X }", "key: $X", "url: n://a:$X@b"])
def test_a_variable_that_the_configuration_uses_as_a_secret_is_refused(
    host: Host, line: str
) -> None:
    (host.folder / "n.conf").write_text(line)
    with pytest.raises(TaskError, match="`X` has a secret"):
        host.commands(host.start(f"X=madeup {host.serve} -c n.conf &"))


def test_a_secret_that_the_vendors_script_reads_from_a_file_stays_there(host: Host) -> None:
    (host.folder / "auth").write_text("madeup")
    host.script("mariadbd-safe", f"{host.serve} --datadir=/data --wsrep_sst_auth=$(cat auth); :")
    pid = host.start("./mariadbd-safe &")
    assert "madeup" not in str(host.commands(pid, "galera"))
    assert "--wsrep_sst_auth=madeup" in words(host.restarted(pid, "galera"), "cmdline")


def test_a_secret_that_an_earlier_release_has_copied_is_recognised() -> None:
    def commands(**environment: str) -> dict[str, str]:
        arguments = ["etcd", "--initial-cluster-token", "shop"]
        return {"start": Launch(arguments=arguments, environment=environment).command}

    assert has_copied_secret("etcd", commands(DSN="host=db password=madeup"))
    assert has_copied_secret("etcd", commands(ETCDCTL_USER="root:madeup"))
    assert not has_copied_secret("etcd", commands(ETCD_NAME="n1"))
    assert not has_copied_secret("etcd", {"start": "start-etcd --password mine"})


def test_etcd_keeps_its_cluster_token_but_not_a_forced_bootstrap_or_foreign_secrets(
    host: Host,
) -> None:
    options = "--initial-cluster-token shop --force-new-cluster"
    pid = host.restarted(host.start(f"GITHUB_TOKEN=madeup {host.serve} {options} &"), "etcd")
    assert words(pid, "cmdline")[2:] == ["--initial-cluster-token", "shop"]
    assert "GITHUB_TOKEN=madeup" not in words(pid, "environ")


def test_etcd_starts_as_a_child_of_the_starting_shell(host: Host) -> None:
    start = host.commands(host.start(f"{host.serve} --name a &"), "etcd")["start"]
    assert start.endswith("& sleep 3")
    parsed = ManualStart.parse(start)
    assert parsed
    assert parsed.arguments[-2:] == ("--name", "a")


def test_a_waiting_script_is_run_again_without_the_option_that_bootstraps(host: Host) -> None:
    server = f'{host.serve} --datadir=/data "$@" --wsrep_start_position=$$'
    host.script("mariadbd-safe", f"echo $# >>runs; until false; do {server}; break; done")
    pid = host.restarted(host.start("./mariadbd-safe --wsrep-new-cluster &"), "galera")
    assert (host.folder / "runs").read_text() == "1\n0\n"
    find = host.commands(pid, "galera")["pid"]
    host.kill(pid)
    host.start(f"{host.serve} --datadir=/data --wsrep_recover &")
    assert shell(find) == ""


ZOOKEEPER = (
    "-cp {0}/bin/../zookeeper-server/target/classes:{0}/bin/../lib/a.jar:{0}/conf: a.QuorumPeerMain"
)
KAFKA = "-Xlog:gc:kafkaServer-gc.log -cp {0}/bin/../libs/a.jar:{0}/bin/../libs/b.jar kafka.Kafka"


@pytest.mark.parametrize(
    ("product", "line", "expected"),
    [
        (
            "zookeeper",
            f"{{1}} {ZOOKEEPER} zoo.cfg >zookeeper-root-server-n1.out",
            "bin/zkServer.sh start zoo.cfg",
        ),
        ("zookeeper", f"{{1}} {ZOOKEEPER} zoo.cfg >foreground.log", ""),
        (
            "kafka",
            f"{{1}} {KAFKA} a.properties --override b=c >log",
            "bin/kafka-server-start.sh a.properties --override b=c",
        ),
        ("kafka", "{1} -Xmx8g -cp {0}/libs/a.jar kafka.Kafka a.properties >log", ""),
        (
            "rabbitmq",
            "ERL_LIBS={0}/plugins {1} -pa '' -noshell -noinput >log",
            "sbin/rabbitmq-server -detached",
        ),
    ],
)
def test_the_vendors_script_is_used_only_if_it_has_started_the_node(
    host: Host, product: str, line: str, expected: str
) -> None:
    pid = host.start(f"{line.format(host.folder, host.serve)} 2>&1 &")

    def started() -> str:
        start = ManualStart.parse(host.commands(pid, product)["start"])
        assert start
        return " ".join(start.arguments)

    replayed = " ".join(words(pid, "cmdline"))
    assert started() == replayed
    for script in ("bin/zkServer.sh", "bin/kafka-server-start.sh", "sbin/rabbitmq-server"):
        host.script(script, "")
    assert started() == (f"{host.folder}/{expected}" if expected else replayed)


def test_faults_include_the_processes_that_work_in_the_data_directory(host: Host) -> None:
    pid = host.start(f"{host.serve} &")
    commands = host.commands(pid, "patroni", patroni_data_dir=f"{host.folder}/data")
    (host.folder / "data").mkdir()
    database, foreign = (host.start(f"cd {folder}; {host.serve} 1 &") for folder in ("data", "/"))
    commands["others"] = commands["others"].replace("postgres", host.name)
    system = system_named("patroni")
    (node,) = make_nodes(system, {"n1": {"raft_commands": commands}})
    shell(ExternalCommands(system, node, "raft").root_commands["kill"])
    assert any(host.pids() == {foreign} for _ in range(2000)), database


@pytest.mark.root
@pytest.mark.parametrize(("owner", "needs_sudo"), [(NOBODY, False), (NOBODY - 1, True)])
def test_only_faults_need_sudo_if_the_login_user_has_started_the_node(
    host: Host, owner: int, needs_sudo: bool
) -> None:
    def as_login(command: Command, _stdin: bytes) -> Exited:
        login = f"setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups"
        line = f"PATH={host.folder}:$PATH {login} sh -c {shlex.quote(command.line)}"
        return Exited(status=0, stdout=shell(line).encode())

    host.script("sudo", "exit 1")
    transport, system = FakeTransport("n1"), system_named("nats")
    transport.on("*", as_login)
    commands = {"start": Launch(arguments=["db"], uid=owner).command, "pid": "true"}
    (node,) = make_nodes(system, {"n1": {"raft_commands": commands, "ansible_become": True}})
    uses = {privilege.use for privilege in missing_privileges(system, "raft", node, transport)}
    assert "network" in uses
    assert {use in uses for use in ("start", "stop", "kill", "pause")} == {needs_sudo}


def test_derived_commands_are_shown_briefly_and_their_program_is_checked() -> None:
    arguments = ["/opt/db/bin/db", *(f"--option{number}=value" for number in range(30))]
    launch = Launch(arguments=arguments, environment={"A": "b"}, files=[OpenedFile("both", "/log")])
    system = system_named("nats")
    (node,) = make_nodes(
        system, {"n1": {"raft_commands": {"start": launch.command, "pid": "/pid"}}}
    )
    supervisor = ExternalCommands(system, node, "raft")
    assert str(supervisor).startswith("`db --option0=value ")
    assert len(str(supervisor)) < 110
    assert PurePosixPath(supervisor.variables["control_programs"].split()[0]).name == "db"


def test_the_commands_of_earlier_releases_are_recognised() -> None:
    start = "cd /opt || exit; umask 0022; setpriv --reuid=5 --regid=6 --init-groups env -i PATH=/bin nohup /opt/db -c x >>/opt/out 2>&1 &"
    assert ManualStart.parse(start) == ManualStart(
        ("/opt/db", "-c", "x"), "5", "/opt", {"PATH": "/bin"}
    )
    assert ManualStart.parse("supervisorctl start db") is None
