"""`raftfleet sandbox`: hosts made of namespaces on this machine."""

from __future__ import annotations

import os
import time

import click

from .completion import sandbox_names

NAME = click.option(
    "--name",
    default="raftfleet",
    show_default=True,
    help="The sandbox's name.",
    shell_complete=sandbox_names,
)


@click.group("sandbox")
def command() -> None:
    """Hosts made of namespaces on this machine, each with its own sshd and its own clocks.

    As root they are on the machine itself, as another user inside a user namespace, where the
    machine allows that. Several sandboxes can exist at the same time, under different names.
    """


@command.command()
@click.option("-n", "--hosts", default=3, show_default=True, help="How many hosts.")
@click.option(
    "--disk-mb", default=512, show_default=True, help="The size of each disk of a host, in MB."
)
@click.option(
    "--init",
    type=click.Choice(["plain", "systemd"]),
    default="plain",
    show_default=True,
    help="The first process of each host; systemd needs root.",
)
@NAME
def up(hosts: int, disk_mb: int, init: str, name: str) -> None:
    """Make hosts n1, n2, ... and wait until each one's sshd answers."""
    from raftfleet import sandbox

    began = time.monotonic()
    made = sandbox.up(name, hosts, disk_mb=disk_mb, init=sandbox.Init(init))
    for host in made.hosts:
        click.echo(f"{host.name}  {host.address}")
    click.echo(f"sandbox {name}: {hosts} hosts up in {time.monotonic() - began:.2f} s")
    if not made.can_lose_power:
        why = (
            "that takes root" if made.rootless else "this machine gives them no disks (loop, ext4)"
        )
        click.echo(f"no drill can cut their power: {why}")


@command.command()
@NAME
def down(name: str) -> None:
    """Remove a sandbox completely, also what a killed command left of it."""
    from raftfleet import sandbox

    click.echo(f"sandbox {name}: removed {sandbox.down(name)}")


@command.command("list")
def list_() -> None:
    """List the sandboxes and their hosts."""
    from raftfleet import sandbox
    from raftfleet.errors import SandboxError

    names = sandbox.names()
    for name in names:
        try:
            hosts = sandbox.load(name).hosts
        except SandboxError as error:
            click.echo(f"{error.message}; {error.hint}")
        else:
            click.echo(f"{name}: {', '.join(f'{host.name} {host.address}' for host in hosts)}")
    if not names:
        click.echo("no sandbox is up")


@command.command(context_settings={"ignore_unknown_options": True})
@NAME
@click.argument("host")
@click.argument("words", nargs=-1, type=click.UNPROCESSED, metavar="[CMD]...")
def ssh(name: str, host: str, words: tuple[str, ...]) -> None:
    """Open a shell on a host, or run CMD there."""
    from raftfleet import sandbox

    made = sandbox.load(name)
    argv = made.ssh_argv(host, words)
    sandbox.join([made.join_variables])
    os.execvp(argv[0], argv)  # noqa: S606 - ssh takes over this terminal


@command.command()
@NAME
def inventory(name: str) -> None:
    """Print the inventory of a sandbox, for -i."""
    from raftfleet import sandbox

    click.echo(sandbox.load(name).inventory(), nl=False)
