"""`raftfleet init`: discovers a running cluster and writes its inventory."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import UsageError
from raftfleet.redaction import is_secret_name

from .options import shared_options
from .password_options import password_arguments

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.discovery.attach import Attached
    from raftfleet.discovery.cluster import FoundCluster

    from .options import SharedOptions


@click.command("init")
@click.argument("hosts", nargs=-1, metavar="[HOST]...")
@shared_options
@click.option(
    "-o",
    "--output",
    type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
    help="File to create, or - for standard output. "
    "[default: hosts.yml, or raftfleet.yml next to the inventory]",
)
def command(shared: SharedOptions, hosts: tuple[str, ...], output: Path | None) -> int:
    """Discover the cluster that runs on the given hosts, and write an inventory for drills.

    HOST is an ssh destination: a name from ~/.ssh/config, an address, user@host or host:port.

    With -i, HOST is a host pattern of that inventory (default: all). Only the variables that the
    inventory is missing are written, to a new file next to it.

    The inventory is written only if it works: init logs in to every node's host, reads every node's
    status and checks write access. Otherwise it names the cause and the variable to set.

    Variables from -e are written too, except for secrets. Nothing is changed on the hosts, and no
    file is overwritten.
    """
    from raftfleet.discovery.attach import attach

    options = shared.for_session("init", localhost=True, keep=False, read_only=True)
    if hosts and not shared.inventories:
        options.inventories = ()  # also ignore the default inventory from ansible.cfg
    elif not options.inventories:
        raise UsageError(
            "no hosts were given",
            hint="name the cluster's hosts, as in `raftfleet init node1 node2 node3`, or pass -i INVENTORY",
        )
    path = output or _default_output(options.inventories)
    if path.exists():
        raise UsageError(
            f"{path} already exists and is not overwritten", hint="choose another file with -o FILE"
        )
    attached = attach(options, hosts, path, shared.connection_variables())
    if str(path) == "-":
        click.echo(attached.text, nl=False)
        return 0
    if attached.text:
        _write(attached.text, path)
    _show(attached, path, [name for name in options.extra_vars if is_secret_name(name)])
    return 0


def _write(text: str, path: Path) -> None:
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except OSError as error:
        raise UsageError(
            f"cannot write {path}: {error.strerror}", hint="choose another file with -o FILE"
        ) from error


def _default_output(inventories: Sequence[Path]) -> Path:
    """Return the path of the new inventory, for when `-o` is not given.

    Without existing inventories, the path is `hosts.yml`. Otherwise it is `raftfleet.yml` in the
    directory of the last inventory.
    """
    if not inventories:
        return Path("hosts.yml")
    last = inventories[-1]
    return (last if last.is_dir() else last.parent) / "raftfleet.yml"


def _show(attached: Attached, path: Path, secrets: Sequence[str]) -> None:
    from raftfleet.cluster.sudoers import sudoers_text

    cluster = attached.cluster
    _show_nodes(cluster)
    if attached.store.cluster:
        _show_nodes(attached.store.cluster)
    for error in cluster.silent:
        click.echo(f"warning: {error.message}")
    if cluster.without:
        click.echo(f"no node runs on {', '.join(cluster.without)}")
    click.echo(attached.checked)
    click.echo(f"wrote {path}" if attached.text else "your inventory is already complete")
    if attached.store.advice:
        click.echo(attached.store.advice)
    if secrets:
        click.echo(
            f"secrets are not written: pass {', '.join(secrets)} with -e again, or set them in "
            f"{path.parent / 'group_vars/all.yml'}"
        )
    if lines := sudoers_text(attached.missing, broad=False):
        click.echo("sudo does not allow every drill yet. Add to /etc/sudoers.d/raftfleet:")
        for line in lines:
            click.echo(f"  {line}")
    for hint in dict.fromkeys(
        privilege.hint for privilege in attached.missing if privilege.use == "read"
    ):
        click.echo(f"the nodes' logs cannot be read yet: {hint}")
    words = " ".join([attached.options, *map(shlex.quote, password_arguments())])
    click.echo(f"next: raftfleet drill crash -e victim=leader --plan {words}")


def _show_nodes(cluster: FoundCluster) -> None:
    for node in cluster.nodes:
        click.echo(f"{node.name}: {cluster.system.name} {node.node.identity.id}, {node.runs}")
