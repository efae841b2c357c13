"""Refuses settings of a drill's clients and probes that a playbook sets, where they have no effect.

These settings are read from the inventory and `-e` only. A drill that ignored them would pass
without testing the endpoints, probes or messages that the user asked for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import SourceError
from raftfleet.inventory import mark_of
from raftfleet.playbook.syntax.check_includes import load_static_vars_files

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from raftfleet.playbook import Playbook
    from raftfleet.playbook.syntax.model import Play, RoleUse

__all__ = ["refuse_misplaced"]

_SETTINGS: Final = frozenset(
    {"raft_endpoints", "raft_messaging", "raft_messaging_clients", "raft_probes"}
)


def refuse_misplaced(playbooks: Iterable[Playbook], effective: Iterable[Mapping[str, Any]]) -> None:
    """Raise `SourceError` if a play, its `vars_files` or its roles contain an ignored setting.

    ``effective`` holds the variables of the inventory and `-e`. A file or role is allowed to repeat
    one of these variables, because a play can load the same file as the inventory does.
    """
    unset = _SETTINGS.difference(*effective)
    for play in (play for playbook in playbooks for play in playbook.plays):
        _refuse(play, "a play's `vars:`", play.settings.variables, _SETTINGS)
        for variables in load_static_vars_files(play).values():
            _refuse(play, "`vars_files`", variables or {}, unset)
        for variables in _role_variables(play.roles):
            _refuse(play, "a role", variables, unset)


def _role_variables(uses: Iterable[RoleUse]) -> Iterator[Mapping[str, Any]]:
    for use in uses:
        yield from (use.parameters, use.variables, use.role.variables, use.role.defaults)
        yield from _role_variables(use.role.dependencies)


def _refuse(play: Play, place: str, variables: Iterable[str], names: frozenset[str]) -> None:
    for name in variables:
        if name in names:
            raise SourceError(
                f"`{name}` has no effect in {place}",
                mark_of(name) or play.mark,
                hint="set it on the cluster's inventory group, or pass it with `-e @FILE`",
            )
