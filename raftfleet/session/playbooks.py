"""Loads playbooks with raftfleet's modules, the `drill:` keyword and the built-in roles."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NoReturn

from raftfleet.drills.extension import DrillExtension
from raftfleet.errors import RaftfleetError, SourceError, UsageError
from raftfleet.playbook import Module, Playbook, load_playbook
from raftfleet.playbook.chain import chain
from raftfleet.playbook.syntax.problems import MAY_BE_SKIPPED, ErrorCollector
from raftfleet.playbook.templating.other_functions import set_ansible_fallback
from raftfleet.project.ansible_cfg import AnsibleSettings
from raftfleet.project.options import PROJECT
from raftfleet.project.playbook_kinds import acts_on_cluster, names_cluster_group
from raftfleet.project.raftfleet_toml import project_settings
from raftfleet.shipped import shipped
from raftfleet.util.messages import warn
lazy from raftfleet.cluster import TaskControl
lazy from raftfleet.modules.ansible import ALTERNATIVES, ansible_modules
lazy from raftfleet.modules.ansible_library.ansible_functions import AnsibleFunctions
lazy from raftfleet.modules.ansible_library.installed_ansible import ansible_connection
lazy from raftfleet.modules.ansible_library.library import Libraries
lazy from raftfleet.modules.ansible_library.other_modules import OtherModules
lazy from raftfleet.modules.ansible_library.plugin_folders import PluginFolders
lazy from raftfleet.modules.custom_modules import load_custom_modules
lazy from raftfleet.modules.fabric import fabric_modules, planned_fabric_modules
lazy from raftfleet.modules.raft import raft_modules
lazy from raftfleet.playbook.extension import PlayExtension
lazy from raftfleet.playbook.syntax.check_includes import RunCertainty

__all__ = [
    "check_syntax",
    "concern_cluster",
    "explain",
    "read_playbook",
    "read_playbooks",
    "read_stubbed_playbook",
    "role_folders",
    "task_modules",
]


def task_modules(control: Callable[[], TaskControl]) -> Mapping[str, Module]:
    """Return the modules that playbook tasks can use, by name.

    These are the project's custom modules, the `raft_*` modules, raftfleet's implementations of
    Ansible modules, and `fabric_task`. Raises `UsageError` if a custom module is invalid.
    """
    return chain(project_modules(), raft_modules(control), ansible_modules(), fabric_modules())


def libraries(
    known: Collection[str], connection: Mapping[str, object], plugins: PluginFolders
) -> Libraries:
    """Return the loader for Ansible modules in the project's `library/` directories.

    ``known`` lists the names of the modules that are already loaded. A module in `library/` can
    override a standard module such as `copy`, but not a `raft_*` module or a custom module
    configured in raftfleet.toml. ``connection`` holds the default connection variables.
    """
    return Libraries(
        ansible_connection(PROJECT / "known_hosts", connection),
        plugins,
        reserved={*known} - {*ansible_modules(), *fabric_modules()},
        other_folders=project_settings(Path()).modules,
    )


def other_modules(connection: Mapping[str, object], plugins: PluginFolders) -> OtherModules:
    """Return the loader for modules that raftfleet does not implement and runs through Ansible."""
    return OtherModules(ansible_connection(PROJECT / "known_hosts", connection), plugins)


def _no_cluster() -> NoReturn:
    raise UsageError("this command does not connect to hosts, so no cluster is available")


def project_modules() -> dict[str, Module]:
    """Return the custom task modules from the directories that raftfleet.toml lists."""
    shipped = {*ansible_modules(), *raft_modules(_no_cluster)}
    return load_custom_modules(project_settings(Path()).modules, shipped)


def role_folders(playbook: Path, named: Sequence[Path]) -> list[Path]:
    """Return the directories to search for a playbook's roles, in order.

    For a user's playbook, the user's role directories (``named``) come before raftfleet's built-in
    roles. For a built-in playbook, the built-in roles come first.
    """
    ships = playbook.resolve().is_relative_to(shipped("playbooks").resolve())
    return [shipped("roles"), *named] if ships else [*named, shipped("roles")]


_OFFLINE: Final = {"drill": DrillExtension(_no_cluster)}
_NO_SETTINGS: Final = AnsibleSettings()
_ERRORS_IGNORED: Final = "this is only a warning, because the task's errors are ignored"


def check_syntax(paths: Sequence[Path], ansible: AnsibleSettings = _NO_SETTINGS) -> None:
    """Validate playbooks without an inventory. Raises `SourceError` if any is invalid."""
    for playbook in read_playbooks(paths, _no_cluster, _OFFLINE, ansible):
        for error in playbook.blocking_errors:
            warn(f"{error.mark}: {error.message}: {error.hint}")


def concern_cluster(paths: Sequence[Path], ansible: AnsibleSettings) -> bool:
    """Return whether one of the playbooks acts on the cluster, or names its inventory group."""
    with suppress(RaftfleetError):  # reported when the run loads them
        for path in paths:
            playbook = read_stubbed_playbook(
                path, _no_cluster, _OFFLINE, ansible, {}, lambda modules: modules
            )
            if acts_on_cluster(playbook) or names_cluster_group(playbook):
                return True
    return False


def explain(paths: Sequence[Path], ansible: AnsibleSettings) -> Iterator[tuple[str, str]]:
    """Yield (how, detail) for each task of the playbooks, for `raftfleet play --explain`.

    ``how`` is "by raftfleet", "through Ansible" or "cannot run". ``detail`` is the task's module
    name, or the reason why the task cannot run.
    """
    for path in paths:
        try:
            playbook = read_playbook(path, _no_cluster, _OFFLINE, ansible)
        except SourceError as error:
            for problem in (error, *error.more):
                yield "cannot run", f"{problem.mark}: {problem.message}"
            continue
        for use in playbook.uses:
            if blocker := use.blocking_error:
                yield "cannot run", f"{blocker.mark}: {blocker.message}: {blocker.hint}"
            else:
                by = "through Ansible" if getattr(use.module, "through", "") else "by raftfleet"
                yield by, use.module.name


def read_playbooks(
    paths: Sequence[Path],
    control: Callable[[], TaskControl],
    extensions: Mapping[str, PlayExtension],
    ansible: AnsibleSettings = _NO_SETTINGS,
    connection: Mapping[str, object] = frozendict(),
) -> list[Playbook]:
    """Load and validate playbooks. The errors of all playbooks are raised together."""
    errors = ErrorCollector()
    playbooks: list[Playbook] = []
    for path in paths:
        with errors.collect():
            playbooks.append(read_playbook(path, control, extensions, ansible, connection))
    errors.raise_all()
    return playbooks


def read_playbook(
    path: Path,
    control: Callable[[], TaskControl],
    extensions: Mapping[str, PlayExtension],
    ansible: AnsibleSettings = _NO_SETTINGS,
    connection: Mapping[str, object] = frozendict(),
) -> Playbook:
    """Load and validate a playbook, and print its warnings.

    ``ansible`` supplies the directories of roles and modules. ``connection`` holds the default
    connection variables for hosts that do not set them.
    """
    modules = task_modules(control)
    plugins = PluginFolders(path.absolute().parent, ansible.plugin_folders, ansible.plugin_settings)
    set_ansible_fallback(AnsibleFunctions(plugins))
    playbook = load_playbook(
        path,
        modules=modules,
        extensions=extensions,
        role_paths=role_folders(path, ansible.role_paths),
        alternatives=ALTERNATIVES,
        load_library=libraries(modules, connection, plugins),
        module_folders=(*ansible.module_folders, *ansible.plugin_folders.get("action", ())),
        other_modules=other_modules(connection, plugins),
    )
    for warning in playbook.warnings:
        warn(warning)
    for use in playbook.uses:
        if use.reached and (error := use.blocking_error):
            why = _ERRORS_IGNORED if use.reached is RunCertainty.MAY_FAIL else MAY_BE_SKIPPED
            warn(f"{error.mark}: {error.message}; {why}")
    return playbook


def read_stubbed_playbook(
    path: Path,
    control: Callable[[], TaskControl],
    extensions: Mapping[str, PlayExtension],
    ansible: AnsibleSettings,
    connection: Mapping[str, object],
    stub: Callable[[Mapping[str, Module]], Mapping[str, Module]],
) -> Playbook:
    """Load a playbook for a dry run, without printing its warnings.

    ``stub`` is a function that replaces task modules with versions that do not touch hosts. The
    `raft_*` modules need no replacement, because they act on ``control``, the simulated cluster.
    """
    stubs = stub(chain(project_modules(), ansible_modules()))
    raft: Mapping[str, Module] = raft_modules(control)
    if path == shipped("playbooks", "deploy.yml"):  # its `raft_*` tasks write files on the hosts
        raft = stub(raft)
    modules = chain(raft, stubs, planned_fabric_modules(stub))
    plugins = PluginFolders(path.absolute().parent, ansible.plugin_folders, ansible.plugin_settings)
    load_library = libraries(modules, connection, plugins)
    return load_playbook(
        path,
        modules=modules,
        extensions=extensions,
        role_paths=role_folders(path, ansible.role_paths),
        alternatives=ALTERNATIVES,
        load_library=lambda folder: stub(load_library(folder)),
        module_folders=ansible.module_folders,
        other_modules=stub(other_modules(connection, plugins)),
    )
