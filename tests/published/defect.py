"""What a published defect is, for the files of this folder."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

Variables = Mapping[str, Any]


@dataclass(frozen=True)
class Defect:
    """A defect that somebody has published, and the drill that shows it.

    ``issue`` is its name, and ``link`` where it was published. ``inventory`` has the product's nodes, which
    get hosts of a sandbox. ``release`` brings a release, and returns the variables with which the
    nodes get it; ``variables`` are the same for all releases. ``before`` is a playbook that is played once the
    nodes run. ``drill`` is what follows `raftfleet drill`. It
    has to fail by the check ``found_by`` with the ``affected`` release, and to pass with the ``fixed`` one,
    if there is any.
    """

    issue: str
    link: str
    happens: str
    product: str
    affected: str
    inventory: str
    drill: str
    found_by: str
    release: Callable[[str], Variables]
    fixed: str = ""
    variables: Variables = field(default_factory=dict)
    before: str = ""


def is_right(defect: Defect, outcomes: Mapping[str, str]) -> bool:
    """Return whether the check that names the defect failed the affected release, and the fixed one passed."""
    verdict, _, checks = outcomes[defect.affected].partition(": ")
    found = verdict == "fail" and defect.found_by in checks.split(", ")
    return found and (not defect.fixed or outcomes[defect.fixed] == "pass")
