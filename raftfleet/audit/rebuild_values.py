"""Reads the names, paths and addresses for the procedure that rebuilds a broken node."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.systems.facts import MODULES
from raftfleet.systems.facts.unknown import UnknownFactError
lazy from raftfleet.domain.node_recovery import Placeholder
lazy from raftfleet.playbook.templating.check_syntax import names_in

from .collect import Target, read_facts
from .expressions import value_of
lazy from .rules import RuleSet

__all__ = ["rebuild_values"]

_log = logging.getLogger(__name__)


def rebuild_values(
    target: Target, rules: RuleSet, node: str, placeholders: Mapping[str, Placeholder]
) -> dict[str, tuple[str, ...]]:
    """Return the value of each placeholder that is certain, from ``node`` or from the other nodes."""
    system = target.cluster.system
    # A broken node no longer reports its settings.
    (at_start,) = (entry for entry in target.cluster.settings.nodes if entry.name == node)
    main = system.data_folder(at_start)
    directories = [*dict.fromkeys((main, *system.other_data_folders(at_start)))] if main else []
    member = system.member_name(at_start) or at_start.identity.id

    def read(nodes: Sequence[str], wanted: Iterable[Placeholder], **known: Any) -> list[Any]:
        used = {name for placeholder in wanted for name in names_in(placeholder.template)}
        names = sorted({"supervisor", "member", *used} - MODULES.keys())
        outcomes = read_facts(target, rules, nodes, *names, member=member, **known)
        return [dict(zip(names, of_node, strict=True)) for of_node in outcomes.values()]

    peers = [name for name in target.cluster.names if name != node]
    of_peers = read(peers, (p for p in placeholders.values() if p.of_peer))
    own = (p for p in placeholders.values() if not p.of_peer)
    of_node = read([node], own, data_directories=directories)
    values = {
        name: next(filter(None, (_words(p, f) for f in (of_peers if p.of_peer else of_node))), ())
        for name, p in placeholders.items()
    }
    return {name: words for name, words in values.items() if words}


def _words(placeholder: Placeholder, facts: Mapping[str, Any]) -> tuple[str, ...]:
    """Return a placeholder's value on one node, or nothing if that is unknown or ambiguous."""
    if any(
        isinstance(facts.get(name), UnknownFactError) for name in names_in(placeholder.template)
    ):
        return ()
    try:
        value = value_of(Scope((facts,)), placeholder.template)
    except (TemplatingError, UnknownFactError) as error:
        _log.debug("%s is unknown: %s", placeholder.about, error)
        return ()
    words = (*(str(word or "") for word in (value if isinstance(value, list) else [value])),)
    is_usable = all(word.isprintable() and word for word in words)
    if placeholder.is_path:  # on the host, the path of a container can belong to another server
        is_usable &= facts["supervisor"] not in {"container", "pod"}
        is_usable &= all(word.startswith("/") for word in words)
    return words if is_usable and (placeholder.several or len(words) == 1) else ()
