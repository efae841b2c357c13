"""Ensures that `build-check` tests the binary and configuration that the inventory names."""

from collections.abc import Sequence
from dataclasses import replace

from raftfleet.errors import TaskError, UsageError
from raftfleet.project.shipped_drills import BuildUse, Step
from raftfleet.systems.program import build_variables, named_binary
lazy from raftfleet.cluster import Control
lazy from raftfleet.cluster.process.own_data import wipe_obstacle
lazy from raftfleet.project.fleet import Fleet

__all__ = ["require_build", "steps_for_build"]


def steps_for_build(fleet: Fleet, steps: Sequence[Step]) -> Sequence[Step]:
    """Return the steps, without the deployment if there is nothing to deploy.

    In that case, the hosts are compared with the inventory before any data is deleted. If it names
    no binary for externally managed nodes, they are compared after their clean start, which runs the
    binary that is installed now. Raises `UsageError` if the inventory names an invalid binary.
    """
    if _can_deploy(fleet) or all(step.build is not BuildUse.DEPLOYS for step in steps):
        return steps
    kept = [step for step in steps if step.build is not BuildUse.DEPLOYS]
    index = 2 if fleet.externally_managed and not _names_binary(fleet) else 0
    kept[index] = replace(kept[index], build=BuildUse.REQUIRES)
    return kept


def require_build(fleet: Fleet, control: Control) -> None:
    """Raise `TaskError` unless the hosts have and run the inventory's binary and configuration."""
    if not (differences := control.cluster.builds.differences()):
        return
    control.cluster.settings.compare()  # its warnings name the settings that differ
    if fleet.externally_managed:
        hint = "restart the nodes on that build with `raftfleet down` and `raftfleet up`"
        if _names_binary(fleet):
            hint = f"install the inventory's binary on the hosts, and {hint}"
        elif not any(wipe_obstacle(fleet.system, node) for node in fleet.nodes):
            hint += ", or add `--clean`, which also DELETES THE NODES' DATA"
    elif _can_deploy(fleet):
        hint = (
            "add `--clean`, which deploys that build and DELETES THE NODES' DATA. To keep the data, "
            "run `raftfleet down` and `raftfleet up` first"
        )
    else:
        names = "` or `".join(build_variables(fleet.system.name).values())
        hint = f"set `{names}` to the build that you want to check"
    problem = "the hosts do not have the inventory's build"
    if fleet.externally_managed:
        problem = "the nodes do not run the current build"
    heading = f"`build-check` did not start, because {problem}:"
    raise TaskError("\n  ".join([heading, *differences]), hint=hint)


def _names_binary(fleet: Fleet) -> bool:
    return any(named_binary(fleet.system, node, is_external=True) for node in fleet.nodes)


def _can_deploy(fleet: Fleet) -> bool:
    """Return whether the nodes can be deployed. Only `raftfleet up` may have been given the binary."""
    system, is_external = fleet.system, fleet.externally_managed
    for node in fleet.nodes:
        named_binary(system, node, is_external=is_external)  # raises if the file is invalid
    if system.deploy is None or is_external:
        return False
    try:
        for node in fleet.nodes:
            system.deploy.artifacts(node)
    except UsageError:
        return False
    return True
