"""Classifies playbooks, to decide which checks a run needs."""

import re
from collections.abc import Iterator, Sequence
from typing import Final, cast

from raftfleet.playbook import has_template
from raftfleet.shipped import shipped
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.inventory import Host, Inventory
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.playbook.syntax.model import Play

__all__ = [
    "acts_on_cluster",
    "begins_with_drill",
    "drill_ids",
    "hosts_of_plays",
    "is_drill",
    "is_shipped",
    "names_cluster_group",
    "require_variables",
]

_OUR_GROUP: Final = re.compile(r"\braft(_group)?\b")


def is_shipped(playbook: Playbook) -> bool:
    """Return whether a playbook is one of raftfleet's own."""
    return playbook.directory == shipped("playbooks")


def is_drill(playbook: Playbook) -> bool:
    """Return whether a playbook contains a drill."""
    return any(play.extensions for play in playbook.plays)


def drill_ids(playbooks: Sequence[Playbook]) -> tuple[str, ...]:
    """Return the ids of the playbooks' drills, in order."""
    plays = (play for playbook in playbooks for play in playbook.plays if play.extensions)
    return tuple(cast("Declaration", play.extensions["drill"]).id for play in plays)


def hosts_of_plays(
    playbooks: Sequence[Playbook], inventory: Inventory, limit: str | None
) -> Iterator[str]:
    """Yield the hosts that the plays select, except through a template."""
    for play in (play for playbook in playbooks for play in playbook.plays):
        yield from (host.name for host in _hosts_of(play, inventory, limit))


def _hosts_of(play: Play, inventory: Inventory, limit: str | None) -> list[Host]:
    patterns = play.hosts if isinstance(play.hosts, list | tuple) else [play.hosts]
    return [] if has_template(play.hosts) else inventory.select(",".join(map(str, patterns)), limit)


def require_variables(playbook: Playbook, inventory: Inventory, limit: str | None) -> None:
    """Raise `UsageError` if a variables file of a host that a play selects cannot be read.

    The engine would do so only when it reaches that play, after earlier plays have changed hosts.
    """
    if not acts_on_cluster(playbook):
        inventory = inventory.without_project_variables()
    for directory in {play.file.parent for play in playbook.plays}:
        visible = inventory.with_playbook_variables(playbook.directory, directory)
        if any(
            host and host.unreadable for host in map(visible.host, [*visible.hosts, "localhost"])
        ):
            for play in (play for play in playbook.plays if play.file.parent == directory):
                for host in _hosts_of(play, visible, limit):
                    host.require_variables()


def names_cluster_group(playbook: Playbook) -> bool:
    """Return whether a play selects its hosts by the group `raft` or the variable `raft_group`."""
    return any(_OUR_GROUP.search(str(play.hosts)) for play in playbook.plays)


def begins_with_drill(playbooks: Sequence[Playbook]) -> bool:
    """Return whether the first play of a run is a drill."""
    return any(play.extensions for playbook in playbooks[:1] for play in playbook.plays[:1])


def acts_on_cluster(playbook: Playbook) -> bool:
    """Return whether a playbook is a drill or uses a `raft_*` module.

    Targeting the inventory group `raft` is not enough, because ordinary playbooks can do that too.
    """
    return is_drill(playbook) or any(name.startswith("raft_") for name in playbook.modules)
