"""`raftfleet.fabric_connection()`: a Fabric connection to a host of an inventory."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from raftfleet.errors import UsageError, nearest
from raftfleet.project.ansible_cfg import ansible_settings
from raftfleet.project.fleet import offline_fleet
from raftfleet.project.options import PROJECT, RunOptions
from raftfleet.project.passwords import read_passwords
from raftfleet.transport import fabric_connection as connections
from raftfleet.transport import options_from_variables

if TYPE_CHECKING:
    from collections.abc import Sequence

    import fabric

__all__ = ["fabric_connection"]


def fabric_connection(
    host: str,
    *,
    inventory: str | Path | Sequence[str | Path] = (),
    vault_password_file: str | Path | None = None,
    config: fabric.Config | None = None,
    **variables: Any,
) -> fabric.Connection:
    """Return a `fabric.Connection` to the host that has the name ``host`` in an inventory.

    The connection uses the same address, user, key, passwords, jump hosts and host key checking as
    a drill. It connects on first use, and the caller has to close it.

    ``vault_password_file`` is a file or script that provides the ansible-vault password. ``config``
    replaces Fabric's default configuration. Additional keyword arguments are extra variables as
    with `-e`, such as ``ansible_user="deploy"``. Raises `UsageError` if there is no such host.
    """
    paths = [inventory] if isinstance(inventory, str | Path) else inventory
    vault_files = [str(vault_password_file)] if vault_password_file else []
    options = RunOptions(
        inventories=[Path(path) for path in paths],
        extra_vars=variables,
        passwords=read_passwords(ansible_settings(), vault_password_files=vault_files),
    )
    fleet = offline_fleet(options)
    hosts = fleet.inventory.hosts
    if host not in hosts:
        close = nearest(host, hosts)
        raise UsageError(
            f"the inventory has no host {host!r}",
            hint=f"did you mean {close}?" if close else "`raftfleet inventory` lists the hosts",
        )
    known_hosts = PROJECT.absolute() / "known_hosts"
    settings = options_from_variables(
        host, fleet.variables(hosts[host]), project_known_hosts=known_hosts
    )
    return connections.fabric_connection(host, settings, config)
