"""Adds the checks for a product's developers to the drills of `drill full`.

These checks fail a drill for any error that no log rule explains. They therefore apply only to a
product whose rules are complete, which it declares with the section `log_analysis` of `product.yml`.
"""

from collections.abc import Mapping
from typing import Any

from msgspec.structs import replace

from raftfleet.inventory.booleans import as_boolean
from raftfleet.products import product_sections

lazy from .declaration import Declaration

__all__ = ["known_defects_of", "with_log_analysis"]


def known_defects_of(system: str) -> tuple[str, ...]:
    """Return the default of the variable `known_defects` for a product."""
    return (*product_sections("log_analysis").get(system, {}).get("known_defects", ()),)


def with_log_analysis(drill: Declaration, system: str, variables: Mapping[str, Any]) -> Declaration:
    """Return a drill with the checks that the variable `log_analysis` requests.

    The value `final` also measures the nodes at rest, which needs an observation period.
    """
    section, given = product_sections("log_analysis").get(system), variables.get("log_analysis")
    if section and (given == "final" or as_boolean(given)):
        expects = ["returns-to-normal"]
        if given == "final":
            expects.append("no-busy-loop")
            watch = section["observation_period"] if drill.watch is None else drill.watch
            drill = replace(drill, watch=watch)
        drill = replace(
            drill,
            rests_later=given != "final" and "returns-to-normal" not in drill.expects,
            expects=(*dict.fromkeys((*drill.expects, *expects)),),
            forbids=(*drill.forbids, "cache-agrees") if drill.writes else drill.forbids,
        )
    if "returns-to-normal" in drill.expects and variables.get("known_defects") is None:
        return replace(drill, known_defects=known_defects_of(system))
    return drill
