"""`raftfleet init`: discovers a running cluster and writes its inventory."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from raftfleet.errors import ExitCode, UsageError
from raftfleet.util.redaction import escape_controls, is_secret_name

from .caller import Caller
from .options import shared_options

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.commands.init.attach import ClusterInitResult, EnvironmentInitResult
    from raftfleet.commands.init.cluster import FoundCluster
    from raftfleet.project.options import RunOptions

    from .options import SharedOptions


@click.command("init")
@click.argument("hosts", nargs=-1, metavar="[HOST]...")
@shared_options
@click.option(
    "-o",
    "--output",
    type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
    help="File to create, or - for standard output. "
    "[default: hosts.yml, or raftfleet.yml next to the inventory, or .raftfleet.yml in an inventory directory]",
)
@click.option(
    "--member-names",
    is_flag=True,
    help="Name the nodes as their product does, if it has names for them. [default: as their hosts]",
)
@click.option(
    "--add",
    is_flag=True,
    help="Add the nodes on the given ssh destinations to the cluster in an existing inventory file.",
)
def command(
    shared: SharedOptions,
    hosts: tuple[str, ...],
    output: Path | None,
    *,
    member_names: bool,
    add: bool,
) -> int:
    """Discover the clusters that run on the given hosts, and write an inventory for drills.

    HOST is an ssh destination: a name from ~/.ssh/config, an address, user@host or host:port.

    With -i, HOST is a host pattern of that inventory (default: all). Without -i, it can be a group
    of the inventory in ansible.cfg. Only the variables that the inventory is missing are written, to
    a new file next to it. Later commands read that file together with the inventory, and Ansible
    does not.

    The inventory is written only if it works: init logs in to every node's host, reads every node's
    status and checks write access. Otherwise it names the cause and the variable to set.

    If the hosts run several clusters, each gets its own inventory group, and --cluster selects one.
    The exit code is 2 if a cluster had to be left out.

    The login options and the variables from -e are written too, except for secrets. Nothing is
    changed on the hosts, and no file is overwritten.

    After the cluster has grown, --add inserts the new hosts into its inventory. The rest of that
    file stays as it is.
    """
    from raftfleet.commands.init.attach import ClusterInitResult, attach
    from raftfleet.commands.init.command_line import meant_for_raftfleet

    options = shared.for_session("init", localhost=True, keep=False, read_only=True)
    if add:
        return _add(options, hosts, conflicts=bool(output or member_names))
    if shared.names_destinations(hosts, options):
        options.inventories = ()  # also ignore the default inventory from ansible.cfg
    elif not options.inventories:
        raise UsageError(
            "no hosts were given",
            hint="name the cluster's hosts, as in `raftfleet init node1 node2 node3`, or pass -i INVENTORY",
        )
    elif member_names:
        raise UsageError(
            "--member-names cannot rename the hosts of an existing inventory",
            hint="omit -i, and name the cluster's hosts instead",
        )
    path = _unused(output or _default_output(options))
    attached = attach(
        options, hosts, path, shared.connection_variables(), member_names=member_names
    )
    secrets = [*filter(is_secret_name, meant_for_raftfleet(options.extra_vars, attached.systems))]
    if str(path) == "-":
        click.echo(attached.text, nl=False)
    else:
        if attached.text:
            _write(attached.text, path)
        if isinstance(attached, ClusterInitResult):
            _show(attached, path)
            first = "drill crash"
        else:
            _show_environment(attached, path)
            first = "validate"
        if shared.private_key and "ansible_ssh_private_key_file" in attached.text:
            click.echo(
                f"{path} names a key file on this machine. Before you share the inventory or use it "
                "in CI, remove `ansible_ssh_private_key_file`, which overrides --key-file"
            )
        _show_next_steps(attached, path, secrets, first, _options_to_repeat(shared))
    for reason in attached.left_out:
        click.echo(f"error: {reason}", err=True)
    return ExitCode.TASK_FAILED if attached.left_out else ExitCode.PASSED


def _options_to_repeat(shared: SharedOptions) -> list[str]:
    """Return the options whose effect the inventory does not hold: files, secrets and passwords."""
    from raftfleet.util.redaction import without_secrets
    from raftfleet.util.suggestions import PASSWORDS, given_options

    given = zip(shared.extra_vars, without_secrets(shared.extra_vars), strict=True)
    unwritten = [text for text, masked in given if text.startswith("@") or masked != text]
    return [
        *(word for text in unwritten for word in ("-e", text)),
        *given_options(Caller.current().argv, PASSWORDS),
    ]


def _add(options: RunOptions, hosts: Sequence[str], *, conflicts: bool) -> int:
    from raftfleet.commands.init.add_hosts import add_hosts

    if conflicts or not (hosts and options.inventories):
        raise UsageError(
            "--add needs an inventory and hosts, and cannot be combined with -o or --member-names",
            hint="for example, run `raftfleet init -i hosts.yml --add node4 node5`",
        )
    click.echo(add_hosts(options, hosts))
    return ExitCode.PASSED


def _unused(path: Path) -> Path:
    if path.exists():
        raise UsageError(
            f"{path} already exists and is not overwritten",
            hint="choose another file with -o FILE, or add new hosts to it with -i FILE --add",
        )
    return path


def _write(text: str, path: Path) -> None:
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except OSError as error:
        raise UsageError(
            f"cannot write {path}: {error.strerror}", hint="choose another file with -o FILE"
        ) from error


def _default_output(options: RunOptions) -> Path:
    from raftfleet.project.inventory_extensions import default_extension

    if not options.inventories:
        return Path("hosts.yml")
    return default_extension(options.inventories, options.ansible.inventories)


def _show(attached: ClusterInitResult, path: Path) -> None:
    cluster = attached.cluster
    _show_nodes(cluster)
    if attached.store.cluster:
        _show_nodes(attached.store.cluster)
    for error in cluster.silent:
        click.echo(f"warning: {error.message}")
    if cluster.without:
        click.echo(f"no node runs on {', '.join(cluster.without)}")
    _show_endpoints(cluster, written=bool(attached.text))
    for message in attached.proxies:
        click.echo(message)
    click.echo(attached.checked)
    click.echo(f"wrote {path}" if attached.text else "your inventory is already complete")
    if attached.store.advice:
        click.echo(attached.store.advice)


def _show_environment(attached: EnvironmentInitResult, path: Path) -> None:
    for entry in attached.clusters:
        used_by = ", ".join(
            other.label for other in attached.clusters if other.name in entry.used_by
        )
        role = f" (elects the leader of {used_by})" if used_by else ""
        click.echo(f"cluster {entry.label}{role}")
        _show_nodes(entry.cluster, indent="  ")
        _show_endpoints(entry.cluster, written=True, indent="  ")
    for error in attached.clusters[0].cluster.silent:
        click.echo(f"warning: {error.message}")
    for note in attached.notes:
        click.echo(note)
    click.echo(f"wrote {path}")


def _show_next_steps(
    attached: ClusterInitResult | EnvironmentInitResult,
    path: Path,
    secrets: Sequence[str],
    first: str,
    options: Sequence[str],
) -> None:
    """Print what the user has to do after `raftfleet init`.

    That is to supply the secrets that were not written, add missing sudoers rules, and run the
    raftfleet command ``first`` with `--plan` and ``options``.
    """
    from raftfleet.cluster.inspection.sudoers import sudoers_text
    from raftfleet.util.suggestions import program, shell_words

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
    words = " ".join(filter(None, [attached.options, *shell_words(options)]))
    click.echo(f"next: {program()} {first} --plan {words}".rstrip())


def _show_endpoints(cluster: FoundCluster, *, written: bool, indent: str = "") -> None:
    """Print the endpoints that proxies provide. Print their YAML too, unless it was ``written``."""
    from raftfleet.commands.init.inventory_file import endpoints_text

    for note in cluster.proposal.notes:
        click.echo(f"{indent}{escape_controls(note)}")
    if not written:
        click.echo(endpoints_text(cluster, 0), nl=False)
    elif cluster.proposal.endpoints:
        click.echo(
            f"{indent}to drill through these endpoints, uncomment `raft_endpoints` in the inventory"
        )


def _show_nodes(cluster: FoundCluster, indent: str = "") -> None:
    for node in cluster.nodes:
        click.echo(
            f"{indent}{node.name}: {cluster.system.name} {node.node.identity.id}, {node.runs}"
        )
