"""Evaluates the rules in `config/recommendations/etcd.yml` for an etcd member."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.systems.described.recommendations import evaluate_rules, shipped_rules

from .settings import settings_of, variable_of

if TYPE_CHECKING:
    from raftfleet.journal.tuning import Setting
    from raftfleet.systems.protocol import Node

__all__ = ["tunable_settings"]


def tunable_settings(node: Node, version: str) -> tuple[Setting, ...]:
    """Return the etcd settings that raftfleet gives tuning advice on, such as `pre-vote`.

    Each entry has the node's current value and, if a change is advisable, a proposed value.
    """
    settings = settings_of(node)
    inherited = settings.variables.environment.get(variable_of("pre-vote"), "")
    variables = {
        "pre_vote": settings.options.get("pre-vote", str(inherited)).lower(),
        "election_timeout": settings.variables.election_timeout,
    }
    return tuple(evaluate_rules(shipped_rules("etcd", tuple(variables)), variables, version))
