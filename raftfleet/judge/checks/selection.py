"""Select the checks that decide a drill's verdict: the listed, the safety and the standard checks."""

from collections.abc import Mapping
from typing import Final

from raftfleet.domain.check_names import OF_DATA, SAFETY
from raftfleet.util.lazy_mapping import LazyMapping
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .all_checks import CHECKS, traits_of
from .no_busy_loop import cpu_at_rest
lazy from .standard import Standard

__all__ = ["STANDARD", "enforced_checks", "required_checks"]

STANDARD: Final[Mapping[str, Standard]] = LazyMapping(
    lambda: {name: standard for name in CHECKS if (standard := traits_of(name).standard)}
)
"""When each standard check counts."""


def _selected(window: DrillFacts) -> dict[str, bool]:
    """Map each check that can fail a drill to whether it also requires evidence."""
    drill = window.drill
    selected = {
        name: standard.conclusive(window)
        for name, standard in STANDARD.items()
        if drill.standard and standard.applies(window)
    }
    selected |= dict.fromkeys((*drill.expects, *drill.forbids), True)
    if "returns-to-normal" in selected and cpu_at_rest(window).keys() == window.after.nodes.keys():
        selected.setdefault("no-busy-loop", False)
    for name in SAFETY:
        # An observed restore is allowed to lose the writes that followed its backup.
        if drill.run_kind.records_changes or name not in OF_DATA:
            selected.setdefault(name, False)
    return {name: required for name, required in selected.items() if name not in drill.disables}


def enforced_checks(window: DrillFacts) -> tuple[str, ...]:
    """Return the names of the checks whose violations fail a drill."""
    return tuple(window.derived(_selected))


def required_checks(window: DrillFacts) -> tuple[str, ...]:
    """Return the names of the enforced checks without whose evidence a drill is inconclusive."""
    return tuple(name for name, required in window.derived(_selected).items() if required)
