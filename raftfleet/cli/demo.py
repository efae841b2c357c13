"""`raftfleet demo`: runs sample drills against a simulated cluster in a local sandbox."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

import click

from .options import RUNS, VERBOSE, export_options
from .output import output_options

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from raftfleet.sandbox import Sandbox
    from raftfleet.session import ExportOptions

    from .output import OutputOptions


@click.command("demo")
@click.option(
    "--era",
    type=click.Choice(["fast", "seed", "head"]),
    default="fast",
    show_default=True,
    help="Election timeout of the simulated nodes: fast (for a quick demo), seed (1.5-3 s) or "
    "head (10-20 s).",
)
@click.option(
    "--full",
    is_flag=True,
    help="Run the complete set of drills A, B, D, E, C and F, with ten rounds of E and F.",
)
@click.option("--keep", is_flag=True, help="Leave the hosts up and the cluster running.")
@click.option("--name", default="demo", show_default=True, help="Name of the sandbox.")
@VERBOSE
@RUNS
@output_options
@export_options
def command(
    era: str,
    name: str,
    verbose: int,
    runs: Path,
    output: OutputOptions,
    *,
    full: bool,
    keep: bool,
    exports: ExportOptions,
) -> int:
    """Create three sandbox hosts, deploy a simulated cluster over SSH, run drills and clean up.

    The nodes run raftfleet's simulator, so the results are not those of a real product.

    The drills stop a follower, stop the leader, let a node rejoin, perform a rolling restart,
    compare the replicas' data after further restarts (two rounds), and shut down the cluster.
    During each drill, clients write through every node, and the writes are then read back.
    """
    from raftfleet.session.ansible_cfg import AnsibleSettings
    from raftfleet.session.options import PROJECT, RunOptions
    from raftfleet.session.shipped_drills import Step, full_run, playbook_of
    from raftfleet.shipped import shipped

    from .run_and_show import run_and_show

    playbooks = shipped("playbooks")
    drills = [
        Step(playbook_of("a-remove"), {"victim": "follower"}),
        Step(playbook_of("a-remove"), {"victim": "leader"}),
        Step(playbook_of("b-rejoin")),
        Step(playbook_of("d-rolling")),
        Step(playbook_of("f-state-machine"), {"rounds": 2}),
        Step(playbook_of("c-shutdown")),
    ]
    plays = [
        Step(playbooks / "up.yml"),
        *(full_run() if full else drills),
        *([Step(playbooks / "start.yml")] if keep else []),
    ]
    with _hosts(name, keep=keep) as sandbox:
        inventory = _inventory(sandbox, era, PROJECT / f"{name}.yml")
        options = RunOptions(
            name="demo",
            inventories=[inventory],
            runs=runs,
            verbose=verbose,
            exports=exports,
            junit=output.junit,
            ansible=AnsibleSettings(),  # ignore ansible.cfg, so that the demo is reproducible
        )
        code = run_and_show(options, plays, output, installs=True)
        if keep:
            click.echo(_kept(inventory, name, up=code == 0))
        return code


@contextmanager
def _hosts(name: str, *, keep: bool) -> Iterator[Sandbox]:
    from raftfleet import sandbox

    made = sandbox.up(name)
    for host in made.hosts:
        click.echo(f"host {host.name}  {host.address}  sshd is ready")
    try:
        yield made
    finally:
        if not keep:
            sandbox.down(name)


def _inventory(sandbox: Sandbox, era: str, path: Path) -> Path:
    """Write the sandbox's inventory, with every node configured to run the simulator."""
    from raftfleet.systems import demo_variables

    variables = {**demo_variables(era), "raft_cluster": sandbox.name}
    more = "".join(f"    {name}: {value}\n" for name, value in variables.items())
    text = sandbox.inventory().replace("  children:\n", f"{more}  children:\n", 1)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def _kept(inventory: Path, name: str, *, up: bool) -> str:
    state = (
        "and the cluster is running"
        if up
        else "and the cluster is in the state that the drills left it in"
    )
    return (
        f"\nThe hosts are up, {state}. You can continue with:\n"
        f"  raftfleet status -i {inventory}\n"
        f"  raftfleet drill a-remove -i {inventory} -e victim=leader\n"
        f"  raftfleet down -i {inventory}\n"
        f"  raftfleet sandbox down --name {name}"
    )
