"""Sandbox clusters of RabbitMQ from conda-forge, and command lines for RabbitMQ's own tools."""

from __future__ import annotations

from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from tests.conda_forge import from_conda_forge
from tests.e2e.conftest import shipped_fleet
from tests.requirements import need_hosts

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.conftest import Fleet

VERSION = "4.2.5"
_CACHE = Path("/var/cache/raftfleet-tests")
"""Sandbox hosts see this directory of the machine, but not the usual cache in the home directory."""


def rabbitmq_prefix(version: str = VERSION) -> str:
    """Return the directory with RabbitMQ and Erlang. Skip the test if they are unavailable."""
    need_hosts()
    name, package = f"rabbitmq-{version}", f"rabbitmq-server={version}"
    return str(from_conda_forge(name, package, program="rabbitmq-server", cache=_CACHE).parents[1])


@contextmanager
def rabbitmq_fleet(folder: Path, *options: str, **variables: object) -> Iterator[Fleet]:
    """Run three nodes with the bundled sandbox inventory, whose variables can be overridden."""
    variables = {"rabbitmq_prefix": rabbitmq_prefix(), **variables}
    with shipped_fleet(folder, "rabbitmq", *options, systemd=True, **variables) as fleet:
        yield fleet


def command_line(command: str) -> str:
    """Return the shell command that runs a CLI tool, such as `rabbitmqctl status`, on a host."""
    prefix = rabbitmq_prefix()
    return (
        f"HOME=/var/lib/rabbitmq PATH={prefix}/lib/rabbitmq/sbin:{prefix}/bin:$PATH LANG=C.UTF-8 "
        f"RABBITMQ_CONF_ENV_FILE=/etc/rabbitmq/rabbitmq-env.conf {command}"
    )
