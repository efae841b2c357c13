"""`raftfleet init`: the inventory of a cluster that runs already."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import UsageError

from .options import shared_options

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.discovery.attach import Attached
    from raftfleet.discovery.cluster import FoundCluster

    from .options import SharedOptions


@click.command("init")
@click.argument("hosts", nargs=-1, metavar="[HOST]...")
@shared_options
@click.option(
    *("-o", "--output"),
    type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
    help="The new file; - prints it. [default: hosts.yml, or raftfleet.yml beside the inventory]",
)
def command(shared: SharedOptions, hosts: tuple[str, ...], output: Path | None) -> int:
    """Find the cluster that runs on these hosts, and write an inventory to drill it with.

    A HOST is what you would give to ssh: a name of ~/.ssh/config, an address, user@host, host:port.
    With -i it is a pattern of that inventory (by default all its hosts), and only what is missing
    there is written, into a new file beside it. So is what -e says, except secrets. Nothing is
    changed on the hosts, and no file is overwritten.
    """
    from raftfleet.discovery.attach import attach

    options = shared.for_session("init", localhost=True, keep=False, read_only=True)
    if hosts and not shared.inventories:
        options.inventories = ()  # not that of ansible.cfg either
    elif not options.inventories:
        raise UsageError(
            "on which hosts does the cluster run?",
            hint="raftfleet init node1 node2 node3, or -i INVENTORY",
        )
    path = output or _beside(options.inventories)
    if path.exists():
        raise UsageError(f"{path} exists already; it is not overwritten", hint="-o ANOTHER-FILE")
    attached = attach(options, hosts, path, shared.connection_variables())
    if str(path) == "-":
        click.echo(attached.text, nl=False)
        return 0
    if attached.text:
        _write(attached.text, path)
    _show(attached, path)
    return 0


def _write(text: str, path: Path) -> None:
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except OSError as error:
        raise UsageError(f"cannot write {path}: {error.strerror}") from error


def _beside(inventories: Sequence[Path]) -> Path:
    """Return where the new file goes: into a folder of inventories, or beside one that is a file."""
    if not inventories:
        return Path("hosts.yml")
    last = inventories[-1]
    return (last if last.is_dir() else last.parent) / "raftfleet.yml"


def _show(attached: Attached, path: Path) -> None:
    from raftfleet.cluster.sudoers import sudoers_text

    cluster = attached.cluster
    _show_nodes(cluster)
    if attached.store.cluster:
        _show_nodes(attached.store.cluster)
    for error in cluster.silent:
        click.echo(f"warning: {error.message}")
    if cluster.without:
        click.echo(f"no node runs on {', '.join(cluster.without)}")
    click.echo(f"wrote {path}" if attached.text else "your inventory says all that is needed")
    if attached.store.advice:
        click.echo(attached.store.advice)
    for refused in attached.refused:
        click.echo(f"in the way: {refused}")
    if lines := sudoers_text(attached.missing, broad=False):
        click.echo("sudo does not allow every drill yet. Add to /etc/sudoers.d/raftfleet:")
        for line in lines:
            click.echo(f"  {line}")
    for hint in dict.fromkeys(one.hint for one in attached.missing if one.use == "read"):
        click.echo(f"what the nodes print cannot be read yet: {hint}")
    click.echo(f"next: raftfleet drill crash -e victim=leader --plan {attached.options}")


def _show_nodes(cluster: FoundCluster) -> None:
    for one in cluster.nodes:
        click.echo(f"{one.name}: {cluster.system.name} {one.node.identity.id}, {one.runs}")
        if one.silence:
            click.echo(
                f"warning: {one.name} did not say to which cluster it belongs: {one.silence}"
            )
