"""`init` repeats the start of a background process only if that is safe."""

from __future__ import annotations

import subprocess
import tempfile
from base64 import b64encode
from pathlib import Path

import pytest

from raftfleet.cluster import unsupervised_commands
from raftfleet.errors import TaskError
from raftfleet.testing.transport import FakeTransport
from raftfleet.transport import Exited


def commands(
    arguments: str = "/opt/db|--conf=a b.toml",
    environment: str = "PATH=/bin|PWD=/opt|SSH_AUTH_SOCK=/tmp/x|DB_MODE=fast",
    parent: str = "1 systemd",
    matches: str = "7",
    more: tuple[str, ...] = (),
) -> dict[str, str]:
    def encoded(words: str) -> str:
        return b64encode(f"{words}|".replace("|", "\0").encode()).decode()

    lines = [f"parent {parent}", "folder /opt", "files 4096", "output /opt/out", "owner 5 6", *more]
    lines += [f"arguments {encoded(arguments)}", f"environment {encoded(environment)}"]
    transport = FakeTransport("n1")
    transport.on("pid=7*", Exited(status=0, stdout="\n".join(lines).encode()))
    transport.on("pgrep *", Exited(status=0, stdout=matches.encode()))
    return unsupervised_commands(transport, "7")


def test_the_directory_user_environment_and_output_are_kept() -> None:
    assert commands() == {
        "start": "cd /opt || exit; ulimit -Sn 4096; setpriv --reuid=5 --regid=6 --init-groups "
        "env -i PATH=/bin PWD=/opt DB_MODE=fast nohup /opt/db '--conf=a b.toml' >>/opt/out 2>&1 &",
        "pid": r"pgrep -oxf '/opt/db --conf=a b\.toml'",
    }


@pytest.mark.root
def test_root_does_not_open_an_output_that_the_node_can_replace() -> None:
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        directory.chmod(0o777)
        (directory / "of-root").touch()
        (directory / "link").symlink_to("of-root")
        for output in ("link", "log"):
            more = (f"folder {name}", f"output {name}/{output}", "owner 65534 65534", "untrusted x")
            start = commands(f"sh|-c|echo line; touch ran-{output}", more=more)["start"]
            subprocess.run(["sh", "-c", f"{start} wait"], check=True)
            assert (directory / f"ran-{output}").exists()
        assert (directory / "of-root").read_text() == ""
        assert (directory / "log").read_text() == "line\n"


@pytest.mark.parametrize(
    "process",
    [
        {"parent": "90 supervisord"},
        {"parent": "1 supervisord"},
        {"arguments": "db *:6379"},
        {"arguments": "db|--password|madeup"},
        {"arguments": "db|--join|db://user:madeup@n2"},
        {"arguments": "db|{{ lookup('env', 'HOME') }}"},
        {"environment": "PATH=/bin|DB_TOKEN=madeup"},
        {"environment": ""},
        {"matches": "7\n8"},
    ],
)
def test_no_commands_are_guessed(process: dict[str, str]) -> None:
    with pytest.raises(TaskError):
        commands(**process)
