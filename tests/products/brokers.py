"""Helpers for the tests that follow the fixes for NATS, RabbitMQ, Kafka and Vault."""

from __future__ import annotations

import re
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from tests.e2e.by_hand.hosts import NEW_KEY, Hosts
from tests.e2e.test_heal import hosts_of
from tests.requirements import need, need_hosts

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.journal.audit import AuditFinding
    from tests.e2e.conftest import Fleet


def hosts_in(fleet: Fleet) -> Hosts:
    return Hosts(fleet, {host.name: host.address for host in hosts_of(fleet)})


def quoted(finding: AuditFinding, part: str, **placeholders: object) -> str:
    """Return the first command or setting in a fix that contains ``part``, with values filled in."""
    matches = [text for text in finding.fix.split("`")[1::2] if part in text]
    assert matches, finding.fix
    return re.sub(r"\w+", lambda word: str(placeholders.get(word[0], word[0])), matches[0])


def eventually(condition: Callable[[], object], seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.5)


@contextmanager
def certificate_for_new_hosts() -> Iterator[str]:
    """Yield a PEM file with a key and its certificate, which hosts created afterwards can read."""
    need_hosts()
    need("openssl")
    with TemporaryDirectory(prefix="raftfleet-tls-", dir="/var/cache") as directory:
        command = f"{NEW_KEY} -days 90 -subj /CN=test -keyout - -out -".split()
        path = Path(directory, "server.pem")
        path.write_bytes(subprocess.run(command, check=True, capture_output=True).stdout)
        path.parent.chmod(0o755)
        yield str(path)
