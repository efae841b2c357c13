"""Builds the hosts, variables and cluster nodes of a run from its inventory."""

from __future__ import annotations

import difflib
import os
import shlex
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from msgspec.structs import replace

from raftfleet.errors import RaftfleetError, SourceError, UsageError, nearest
from raftfleet.inventory import load_inventory, mark_of
from raftfleet.inventory.hash_behaviour import merged, replaced
from raftfleet.playbook import Scope, has_template, trust_as_template
from raftfleet.transport import CONNECTION_VARIABLES, add_defaults, options_from_variables
from raftfleet.util.messages import warn
from raftfleet.util.redaction import is_secret_name, register_secrets
from raftfleet.util.unavailable import Unavailable

from .clusters import (
    DEFAULT_GROUP,
    ClusterFinder,
    cluster_named,
    default_cluster,
    several_clusters,
)
from .options import PROJECT
from .secret_variables import register_secret_variables, system_folders

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping
    from pathlib import Path

    from raftfleet.inventory import Host, Inventory
    from raftfleet.systems import Node, System

    from .clusters import InventoryCluster
    from .options import RunOptions

Variables: TypeAlias = "dict[str, dict[str, Any]]"
"""Templated variables by host."""

__all__ = [
    "Fleet",
    "check_connection",
    "list_clusters",
    "no_nodes",
    "offline_fleet",
    "variable_warnings",
]


def no_nodes(group: str, known: Iterable[str] = ()) -> UsageError:
    """Return the error to raise when the cluster's inventory group has no hosts.

    The error suggests a similar group name from ``known``, if there is one.
    """
    close = nearest(group, set(known) - {group})
    return UsageError(
        f"the inventory has no hosts in group {group!r}, so there is no cluster",
        hint=f"did you mean -e raft_group={close}?"
        if close
        else "add the hosts to an inventory group named `raft`, or select their group with -e raft_group=NAME",
    )


def list_clusters(options: RunOptions) -> tuple[InventoryCluster, ...]:
    """Return the clusters of the inventory in ``options``, without contacting any host."""
    return offline_fleet(options).clusters


def offline_fleet(options: RunOptions) -> Fleet:
    """Return a `Fleet` that uses only the inventory, and discovers no settings on the hosts."""
    return Fleet(options, lambda _fleet, variables: variables)


class Fleet:
    """The hosts and cluster nodes that the inventory and the `-e` variables define.

    This class does not contact hosts itself. It calls ``find_setups`` to discover the configuration
    of nodes that raftfleet did not deploy. The constructor rejects invalid connection variables and
    warns about those that have no effect.
    """

    def __init__(
        self, options: RunOptions, find_setups: Callable[[Fleet, Variables], Variables]
    ) -> None:
        self._options = options
        self._find_setups = find_setups
        self.inventory = self._loaded = self._load()
        for warning in self.inventory.warnings:
            warn(warning)
        self._join_sandbox()
        self._extra_vars = {
            name: trust_as_template(value) for name, value in options.extra_vars.items()
        }
        register_secret_variables(options, self.inventory)
        self._finder = ClusterFinder(self._loaded, self._setting, self._has_coordinator)
        self.inventory = self._for_selected(self._loaded)
        self._check_connections()

    def read_inventory(self) -> Inventory:
        """Load the inventory from its files again, as the selected cluster's playbooks see it."""
        return self._for_selected(self._load())

    def _for_selected(self, inventory: Inventory) -> Inventory:
        """Adapt an inventory to the selected cluster.

        The cluster's inventory group is created if it is missing. With `--cluster`, the group name
        `raft` also selects the cluster, so that playbooks with `hosts: raft` run on it.
        """
        if self.cluster is None:
            return inventory
        aliases = {self.group} - inventory.groups.keys()
        # The role that installs a DCS or Sentinels refers to the nodes that use them as `raft`.
        serves_default = any(
            other.group == DEFAULT_GROUP and self.cluster.name in other.depends_on
            for other in self.clusters
        )
        if self._options.cluster and self.group != DEFAULT_GROUP and not serves_default:
            aliases.add(DEFAULT_GROUP)
        if aliases:
            inventory = inventory.with_aliases(sorted(aliases), self.cluster.hosts)
        if self._options.cluster or "raft_group" in self._options.extra_vars:
            return self._finder.view_of(self.group, inventory)
        return inventory

    def _load(self) -> Inventory:
        return load_inventory(self._options.inventories, merge=self._options.ansible.merge)

    def _join_sandbox(self) -> None:
        """If the hosts are local test hosts from `raftfleet sandbox`, join their network namespace.

        The hosts of a sandbox that was created without root are reachable only from inside it.
        """
        variables = [host.variables for host in self.inventory.hosts.values()]
        if any("raftfleet_sandbox" in host_variables for host_variables in variables):
            from raftfleet.sandbox import join  # noqa: PLC0415 - only for such hosts

            join(variables)

    @cached_property
    def clusters(self) -> tuple[InventoryCluster, ...]:
        """All clusters that the inventory defines."""
        return self._finder.clusters()

    @cached_property
    def cluster(self) -> InventoryCluster | None:
        """The cluster that `--cluster` or `-e raft_group` selects, or else the default cluster.

        It is None if the inventory has no clear default, or if `raft_group` names an inventory
        group that was not recognized as a cluster.
        """
        name, group = self._options.cluster, self._options.extra_vars.get("raft_group")
        if name is not None:
            cluster = cluster_named(self.clusters, name)
            if group and group != cluster.group:
                raise UsageError(
                    f"`--cluster {name}` and `-e raft_group={group}` select different nodes",
                    hint="pass only `--cluster`",
                )
            return cluster
        if group is None:
            return default_cluster(self.clusters)
        wanted = group or DEFAULT_GROUP
        return next((cluster for cluster in self.clusters if cluster.group == wanted), None)

    @property
    def group(self) -> str:
        """The name of the inventory group that contains the selected cluster's nodes."""
        given = self._options.extra_vars.get("raft_group")
        if self.cluster:
            return self.cluster.group
        return "all" if self._joins_groups else str(given or DEFAULT_GROUP)

    @cached_property
    def _joins_groups(self) -> bool:
        """Whether to treat all inventory hosts as one cluster, although they are in several groups.

        That is the case if the groups run the same product and none of them is selected. Such
        groups can be the sites of one cluster, such as `east` and `west`.
        """
        return (
            self.cluster is None
            and "raft_group" not in self._options.extra_vars
            and len(self.clusters) > 1
            and not any(cluster.depends_on for cluster in self.clusters)
            and self._finder.systems_in("all") == {self.clusters[0].system}
            and sorted(name for cluster in self.clusters for name in cluster.hosts)
            == sorted(self._loaded.hosts)
        )

    @property
    def selection_variables(self) -> dict[str, str]:
        """The extra variables from which playbooks and roles learn which cluster is selected."""
        return {} if self.group == DEFAULT_GROUP else {"raft_group": self.group}

    @property
    def command_to_add_hosts(self) -> str:
        """The command line that adds hosts to this cluster's inventory, or "" if there is none."""
        paths = self._options.inventories
        is_temporary = any(path.name.startswith(".raftfleet-init-") for path in paths)
        if is_temporary or not self.externally_managed:
            return ""
        words = [word for path in paths for word in ("-i", str(path))]
        if "raft_group" in self._options.extra_vars:
            words += ["-e", f"raft_group={self.group}"]
        elif self.cluster and len(self.clusters) > 1:
            words += ["--cluster", self.cluster.name]
        return shlex.join(["raftfleet", "init", *words, "--add"])

    def of_group(self, group: str) -> Fleet:
        """Return a `Fleet` for the same inventory that selects the cluster in another group."""
        return Fleet(self._options.for_group(group), self._find_setups)

    def location(self, name: str) -> dict[str, str]:
        """Return the variables that locate an inventory host: its SSH address and its zone."""
        host = self.hosts.get(name) or self._loaded.hosts[name]
        names = ("ansible_connection", "ansible_host", "ansible_port", "raft_zone")
        values = {key: self._setting(host, key) for key in names}
        values["ansible_host"] = self._setting(host, "ansible_ssh_host") or values["ansible_host"]
        values["raft_zone"] = values["raft_zone"] or self._setting(
            self._loaded.hosts[name], "raft_zone"
        )
        return {
            key: value or str(self._options.connection.get(key, ""))
            for key, value in values.items()
        }

    @property
    def cluster_names(self) -> tuple[str, ...]:
        """The selected cluster's name, and then its inventory group unless a cluster has that name."""
        if self.cluster is None:
            return (self.group,)
        is_taken = any(cluster.name == self.group for cluster in self.clusters)
        return (self.cluster.name,) if is_taken else (self.cluster.name, self.group)

    def no_cluster(self) -> UsageError:
        """Return the error to raise when a command needs a cluster and none is selected."""
        if len(self.clusters) > 1 and "raft_group" not in self._options.extra_vars:
            return several_clusters(self.clusters)
        if self._is_mixed():
            systems = " and ".join(sorted(self._finder.systems_in(self.group)))
            return UsageError(
                f"the inventory group {self.group!r} is not one cluster: its hosts run different products, {systems}",
                hint=several_clusters(self.clusters).hint,
            )
        return no_nodes(self.group, self.inventory.groups)

    def _is_mixed(self) -> bool:
        return self.group in self._loaded.groups and len(self._finder.systems_in(self.group)) > 1

    @cached_property
    def hosts(self) -> dict[str, Host]:
        """The inventory hosts of the selected cluster's nodes. Empty if none is selected."""
        if self.group not in self.inventory.groups or (not self.cluster and self._is_mixed()):
            return {}
        view = self._finder.view_of(self.group, self.inventory)
        return {host.name: host for host in view.select(self.group)}

    def _setting(self, host: Host, name: str) -> str:
        """Return a host's variable as text. For `raft_system`, return the name of the product."""
        value = self._extra_vars.get(name, host.variables.get(name))
        if value is None and name == _SYSTEM:
            from raftfleet.systems import DEFAULT  # noqa: PLC0415 - only for a cluster

            return DEFAULT
        if has_template(value):
            with suppress(RaftfleetError):  # reported when the node is used
                value = _value(self._scope(host), name)
        return str(
            value.get("name", "described")
            if isinstance(value, dict)
            else ""
            if value is None
            else value
        )

    def _has_coordinator(self, host: Host) -> bool:
        with suppress(RaftfleetError, KeyError):  # reported when the node is used
            return bool(self.find_system(_value(self._scope(host), _SYSTEM)).choosers)
        return False

    @cached_property
    def system(self) -> System:
        """The adapter for the product under test, selected by the first node's `raft_system`."""
        from raftfleet.systems import DEFAULT  # noqa: PLC0415 - only for a cluster

        if not self.hosts:
            raise self.no_cluster()
        first = next(iter(self.hosts.values()))
        return self.find_system(self.variables(first).get(_SYSTEM, DEFAULT))

    @property
    def assumes_system(self) -> bool:
        """Whether raftfleet uses the default product only because the user has not chosen one.

        Setting `raft_system` counts as a choice, and so does any variable that starts with the
        product's name and an underscore.
        """
        prefix = f"{self.system.name}_"
        names = {
            name for host in self.hosts.values() for name in (*host.variables, *self._extra_vars)
        }
        return not any(name == _SYSTEM or name.startswith(prefix) for name in names)

    def find_system(self, value: object) -> System:
        """Return the product adapter that a value of the ``raft_system`` variable selects.

        The value is a product name, or a mapping with the same content as a `systems/NAME.yml`
        file.
        """
        from raftfleet.systems import system_described, system_named  # noqa: PLC0415 - as above

        if isinstance(value, dict):
            return system_described(value)
        return system_named(str(value), self.system_folders)

    @property
    def system_folders(self) -> tuple[Path, ...]:
        """The directories to search for ``systems/NAME.yml``, which describes a product."""
        return system_folders(self._options)

    @cached_property
    def nodes(self) -> tuple[Node, ...]:
        """The cluster's nodes, with validated settings."""
        if not self.hosts:
            if len(self.clusters) > 1:
                raise self.no_cluster()
            return ()
        from raftfleet.cluster import check_api_settings, is_externally_managed, make_nodes  # noqa: PLC0415 - only for a cluster

        variables = {name: self.variables(host) for name, host in self.hosts.items()}
        if (
            self.cluster and self._options.cluster
        ):  # several clusters can inherit one `raft_cluster`
            for values in variables.values():
                if "raft_cluster" in values:
                    values["raft_cluster"] = self.cluster.name
        self._warn_about_assumptions()
        if foreign := {
            name: values for name, values in variables.items() if is_externally_managed(values)
        }:
            variables |= self._find_setups(self, foreign)
            for node_variables in variables.values():
                register_secrets(node_variables)
        with self._naming_assumed_system():
            nodes = make_nodes(self.system, variables)
            self.system.check(nodes)
        for warning in check_api_settings(self.system, nodes):
            warn(warning)
        return nodes

    @contextmanager
    def _naming_assumed_system(self) -> Iterator[None]:
        """Add `raft_system` to the hint of an error, if the user did not choose the product."""
        try:
            yield
        except UsageError as error:
            if self.assumes_system:
                advice = f"if the product is not {self.system.name}, set `raft_system` instead"
                error.hint = f"{error.hint}; {advice}" if error.hint else advice
            raise

    def _warn_about_assumptions(self) -> None:
        if self._joins_groups:
            warn(
                f"the inventory groups {', '.join(cluster.name for cluster in self.clusters)} run the "
                "same product, so they are treated as one cluster. If they are separate clusters, "
                "select one with `--cluster NAME`. To silence this warning, set `raft_cluster` on each group: the same name joins them, and different names separate them"
            )
        if self.assumes_system:
            warn(
                f"`raft_system` is not set, so the nodes are assumed to run {self.system.name}. "
                "Set it, or run `raftfleet init -i INVENTORY` to detect the product"
            )

    @property
    def externally_managed(self) -> bool:
        """Whether any node is externally managed, meaning that raftfleet did not deploy it."""
        from raftfleet.cluster import is_externally_managed  # noqa: PLC0415 - as above

        return any(is_externally_managed(node.variables) for node in self.nodes)

    @property
    def set_up_by_role(self) -> bool:
        """Whether an Ansible role (`raft_role`) installs a node as an externally managed service.

        Such a node runs in a unit or container that the role creates, rather than raftfleet.
        """
        from raftfleet.cluster import is_externally_managed  # noqa: PLC0415 - as above

        every = [self.variables(host) for host in self.hosts.values()]
        return any("raft_role" in values and is_externally_managed(values) for values in every)

    def variables(self, host: Host) -> dict[str, Any]:
        """Return a host's variables from the inventory and from `-e`, with templates evaluated.

        Connection options from the command line are added unless the host sets the equivalent
        variable. Each value carries the file and line of its definition, for use in error messages.
        """
        scope = self._scope(host)
        values = {
            name: _value(scope, name) for name in sorted({*host.variables, *self._extra_vars})
        }
        if "ansible_ssh_host" in values:
            values["ansible_host"] = values["ansible_ssh_host"]
        register_secrets(values)
        return add_defaults(values, self._options.connection)

    def _scope(self, host: Host) -> Scope:
        known = {
            "inventory_hostname": host.name,
            "group_names": list(host.groups),
            "groups": {name: list(group.hosts) for name, group in self.inventory.groups.items()},
        }
        combine = merged if self._options.ansible.merge else replaced
        return Scope((known, combine(host.variables, self._extra_vars)))

    def _check_connections(self) -> None:
        """Reject invalid connection variables, and warn about those that have no effect.

        A template that cannot be evaluated yet is skipped, and is validated when the run uses it.
        """
        warnings: dict[str, None] = {}
        for host in self.inventory.hosts.values():
            warnings |= dict.fromkeys(variable_warnings(host.variables))
            scope = self._scope(host)
            known: dict[str, object] = {}
            for name in (key for key in scope if key.startswith("ansible_")):
                with suppress(RaftfleetError):
                    known[name] = _value(scope, name)
            known = {
                key: value for key, value in known.items() if not isinstance(value, Unavailable)
            }
            known = add_defaults(known, self._options.connection)
            warnings |= dict.fromkeys(self._ignored_key_file(known))
            check_connection(host, known, PROJECT / "knownhosts")
        for warning in warnings:
            if warning not in self._options.warned:
                self._options.warned.add(warning)
                warn(warning)

    def _ignored_key_file(self, variables: Mapping[str, object]) -> Iterator[str]:
        """Yield a warning if a host's variables override `--key-file`, as they do in Ansible."""
        given = self._options.connection.get(_KEY_FILE)
        if not given or given == self._options.ansible.connection.get(_KEY_FILE):
            return
        for name in (_KEY_FILE, "ansible_private_key_file"):
            used = variables.get(name) or given
            if len({os.path.realpath(os.path.expanduser(str(key))) for key in (used, given)}) > 1:  # noqa: PTH111 - it never raises
                yield (
                    f"--key-file is ignored for the hosts that set `{name}: {used}`. "
                    f"Remove that variable from the inventory, or pass `-e {name}={given}`"
                )


def _value(scope: Scope, name: str) -> Any:
    raw = scope.raw(name)
    if name == _SYSTEM and isinstance(raw, dict):
        return raw  # a description's templates are rendered later
    return scope.template_or_unavailable(name)


_KEY_FILE: Final = "ansible_ssh_private_key_file"
_SYSTEM: Final = "raft_system"
_METHOD: Final = "ansible_become_method"
_UNUSED: Final = {
    "ansible_become_exe": "raftfleet always uses sudo",
    "ansible_become_flags": "raftfleet always runs `sudo` with its own options",
}
_KNOWN: Final = (
    *CONNECTION_VARIABLES,
    "ansible_become",
    "ansible_become_user",
    _METHOD,
    "ansible_python_interpreter",
    "ansible_group_priority",
)
_SIMILARITY: Final = 0.9


def check_connection(host: Host, variables: Mapping[str, object], known_hosts: Path) -> None:
    """Validate a host's connection variables, without connecting or calling ssh.

    Templates must already be evaluated. Raises `SourceError` if the file position of the invalid
    variable is known, and `UsageError` otherwise. The error never quotes a line that might contain
    a secret.
    """
    try:
        _check_method(host, variables)
        options_from_variables(host.name, variables, project_known_hosts=known_hosts)
    except UsageError as error:
        wrong = [name for name in variables if error.message.startswith(f"{host.name}: {name}:")]
        mark = mark_of(host.variables.get(wrong[0])) if wrong else None
        if mark is None:
            raise
        if wrong[0] not in _KNOWN or is_secret_name(wrong[0]):
            mark = replace(mark, source=None)
        raise SourceError(error.message, mark, hint=error.hint) from None


def _check_method(host: Host, variables: Mapping[str, object]) -> None:
    method = str(variables.get(_METHOD) or "sudo").removeprefix("ansible.builtin.")
    if method != "sudo":
        raise UsageError(
            f"{host.name}: {_METHOD}: {method} is not supported",
            hint=f"raftfleet can only use sudo: set `{_METHOD}: sudo`, or log in as a user that needs no `become`",
        )


def variable_warnings(variables: Mapping[str, object]) -> Iterator[str]:
    """Yield a warning for each `ansible_*` variable that is unsupported or probably misspelt."""
    for name, value in variables.items():
        if not name.startswith("ansible_") or name in _KNOWN:
            continue
        mark = mark_of(value)
        where = f" ({mark})" if mark else ""
        if name in _UNUSED:
            yield f"{name} is not used: {_UNUSED[name]}{where}"
        elif close := difflib.get_close_matches(name, _KNOWN, n=1, cutoff=_SIMILARITY):
            yield f"{name} is not a known variable; did you mean {close[0]}?{where}"
