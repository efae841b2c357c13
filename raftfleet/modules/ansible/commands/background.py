"""Starts async jobs (`async` with `poll: 0`) on a host and reads their results.

Each job has a directory under the user's home that holds its output. The exit status is written
last. A job that Ansible started has a status file in Ansible's own format instead.
"""

from __future__ import annotations

import json
import math
import re
import secrets
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import TaskError
from raftfleet.modules.on_host import word

if TYPE_CHECKING:
    from raftfleet.modules.on_host import OnHost

__all__ = ["TIMED_OUT", "forget", "look_at", "record_of_ansible", "start"]

_FOLDER: Final = "~/.raftfleet_async"
_NAME: Final = re.compile(r"[0-9a-f]{16}")
_FOLDER_OF_ANSIBLE: Final = "~/.ansible_async"
_NAME_OF_ANSIBLE: Final = re.compile(r"j?[0-9]+\.[0-9]+")
TIMED_OUT: Final = 124  # exit status of timeout(1)

# $1 is the command and $2 its timeout in seconds. The command keeps the task's normal umask.
_WRAPPER: Final = """
trap '' HUP
timeout "$2" /bin/sh -c "$1" <stdin >stdout 2>stderr
echo $? >status.new && mv status.new status
"""


def start(
    host: OnHost, line: str, seconds: float, *, stdin: bytes = b"", cwd: str | None = None
) -> dict[str, Any]:
    """Start a shell command in the background, and return the task values with its job ID."""
    job = secrets.token_hex(8)
    folder = f"{host.path(_FOLDER)}/{job}"
    inside = f"cd {word(cwd)} && {{ {line}\n}}" if cwd else line
    host.ask(
        f"(umask 077 && mkdir -p -- {word(folder)} && cat >{word(folder)}/stdin) && "
        f"cd {word(folder)} && {{ sh -c {quote(_WRAPPER)} sh {quote(inside)} {math.ceil(seconds)} "
        "</dev/null >/dev/null 2>&1 & }",
        "start the command",
        stdin=stdin,
    )
    return {"ansible_job_id": job, "started": True, "finished": False, "results_file": folder}


def look_at(host: OnHost, job: str) -> tuple[int, bytes, bytes] | None:
    """Return a job's exit status, stdout and stderr, or None if it is still running.

    Raise `LookupError` if the job does not exist.
    """
    folder = _folder(host, job)
    status = host.ask(
        f"[ -d {folder} ] || {{ echo none; exit; }}; cat {folder}/status 2>/dev/null || :",
        "look for the job",
    ).strip()
    if status == b"none":
        raise LookupError(job)
    if not status:
        return None
    out = host.ask(f"cat {folder}/stdout", "read its output")
    return int(status), out, host.ask(f"cat {folder}/stderr", "read its errors")


def record_of_ansible(host: OnHost, job: str) -> dict[str, Any] | None:
    """Return the status of a job that Ansible started, or None if the ID is not Ansible's.

    Raise `LookupError` if the job does not exist.
    """
    if not _NAME_OF_ANSIBLE.fullmatch(job):
        return None
    text = host.ask(f"cat {_folder(host, job)} 2>/dev/null || echo none", "read the job's record")
    if text.strip() == b"none":
        raise LookupError(job)
    try:
        found: dict[str, Any] = json.loads(text)
    except ValueError:  # Ansible is still writing the file
        return {"started": True, "finished": False}
    return found


def forget(host: OnHost, job: str) -> str:
    """Remove a job's files, and return their path."""
    folder = _folder(host, job)
    host.ask(f"rm -rf -- {folder}", "remove the job's folder")
    return folder


def _folder(host: OnHost, job: str) -> str:
    if _NAME_OF_ANSIBLE.fullmatch(job):
        return word(f"{host.path(_FOLDER_OF_ANSIBLE)}/{job}")
    if not _NAME.fullmatch(job):
        raise TaskError(
            f"{job!r} is not a job", hint="jid is the ansible_job_id that was registered"
        )
    return word(f"{host.path(_FOLDER)}/{job}")
