"""Finds misspelt and misplaced variables before a playbook runs."""

from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from raftfleet.errors import UsageError
from raftfleet.project.extra_vars import is_typed
from raftfleet.project.playbook_kinds import acts_on_cluster, is_drill
from raftfleet.project.raftfleet_toml import project_settings
from raftfleet.project.unused_settings import warn_about_unused_settings
from raftfleet.util.messages import warn
lazy from raftfleet.drills import misspelt_variables
lazy from raftfleet.drills.misplaced_settings import ClusterSettings
lazy from raftfleet.drills.misspelt_variables import MisnamedLimits
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.project.accepted_failures import warn_about_unused_entries
lazy from raftfleet.project.fleet import Fleet
lazy from raftfleet.project.options import RunOptions
lazy from raftfleet.project.shipped_drills import Step

lazy from .feature_run import FeatureRuns

__all__ = ["check_variables", "cluster_settings", "misnamed_limits", "refuse_overridden"]


def check_variables(
    fleet: Fleet,
    options: RunOptions,
    features: Callable[[], FeatureRuns],
    given: Mapping[str, Any],
    playbooks: Sequence[Playbook],
    *,
    observes: bool = False,
) -> None:
    """Reject or warn about misspelt and misplaced variables, if the playbooks act on the cluster.

    ``observes`` is true for `raftfleet observe`, which reads a drill's variables but has no playbook.
    """
    if not (observes or any(map(acts_on_cluster, playbooks))):
        return
    folders = [*options.ansible.role_paths, *project_settings(Path()).modules]
    hosts = fleet.hosts or fleet.inventory.hosts
    inventory = [host.variables for host in hosts.values()]
    settings = cluster_settings(fleet, options, given)
    for playbook in playbooks:
        settings.check_playbook(playbook)
    for warning in misspelt_variables.check_settings(given, inventory, playbooks, folders):
        warn(warning)
    drills = list(filter(is_drill, playbooks))
    if not ((drills or observes) and fleet.hosts):
        return
    warn_about_unused_settings(fleet)
    warn_about_unused_entries(fleet, drills, options.name)
    for feature in features():
        feature.check()
    warnings = misspelt_variables.refuse_misspelt(
        given,
        drills,
        system=fleet.system.name,
        folders=folders,
        others=[str(host.variables) for host in fleet.inventory.hosts.values()],
        strict=options.refuses_unused,
    )
    for warning in warnings:
        warn(warning)


def refuse_overridden(given: Mapping[str, Any], steps: Sequence[tuple[Step, Playbook]]) -> None:
    """Raise `UsageError` for a `-e` variable that all the drills that read it get from elsewhere."""
    for name in filter(is_typed, given):
        readers = [s for s, book in steps if any(name in p.settings.variables for p in book.plays)]
        values = {str(step.extra_vars.get(name, given[name])) for step in readers}
        if values and str(given[name]) not in values:
            raise UsageError(
                f"`-e {name}` would have no effect, because this run sets it to {' and '.join(sorted(values))}",
                hint="use --rounds" if name == "rounds" else "run the drills by their own names",
            )


def cluster_settings(
    fleet: Fleet, options: RunOptions, given: Mapping[str, Any]
) -> ClusterSettings:
    """Return the check for settings that a playbook must not change. ``given`` are its `-e` values."""
    hosts = [*fleet.inventory.hosts.values(), fleet.inventory.implicit("localhost")]
    variables = (host.variables for host in hosts)
    return ClusterSettings({**options.extra_vars, **given}, variables)


def misnamed_limits(options: RunOptions, playbook_folders: Collection[Path]) -> MisnamedLimits:
    """Return the check for misnamed limits. ``playbook_folders`` can still grow afterwards."""

    def folders() -> list[Path]:
        # The working directory can have too many files to search, so its parts are listed too.
        homes = [
            Path(),
            *(path if path.is_dir() else path.parent for path in map(Path, options.inventories)),
        ]
        parts = [home / part for home in homes for part in ("", "group_vars", "host_vars", "roles")]
        return [
            *parts,
            *playbook_folders,
            *options.ansible.role_paths,
            *project_settings(Path()).modules,
        ]

    return MisnamedLimits(folders, map(str, options.extra_vars.values()), warn)
