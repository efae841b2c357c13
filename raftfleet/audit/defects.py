"""Reads the known defects of a product from its `defects.yml` and the user's `audit/defects/SYSTEM.yml`."""

import re
from collections.abc import Collection, Iterable
from enum import StrEnum
from typing import Final
lazy from pathlib import Path

from raftfleet.inventory import load_yaml, mark_of
from raftfleet.systems.described.section import Section
from raftfleet.systems.releases import version_number
from raftfleet.util.input_files import is_present
from raftfleet.util.record import Record

from . import keys

__all__ = ["Defect", "Trigger", "load_defects"]

_VERSION: Final = re.compile(r"\d+(\.\d+)+")
_BOUNDS: Final = ("first", "last", "fixed")
_CONDITIONS: Final = ("all-nodes", "leader", "same-node", "in-maintenance")


class Trigger(StrEnum):
    """The kind of event that sets off a defect."""

    FAULT = "fault"
    UPGRADE = "upgrade"
    MEMBERSHIP_CHANGE = "membership-change"
    NORMAL_OPERATION = "normal-operation"

    @property
    def phrase(self) -> str:
        """The event as the subject of a sentence."""
        return {
            Trigger.FAULT: "an ordinary fault",
            Trigger.UPGRADE: "an upgrade",
            Trigger.MEMBERSHIP_CHANGE: "a membership change",
            Trigger.NORMAL_OPERATION: "normal operation",
        }[self]


_IMPLIED_BY_FAULTS: Final[dict[tuple[str, ...], Trigger]] = {
    ("raft_upgrade",): Trigger.UPGRADE,
    ("raft_member",): Trigger.MEMBERSHIP_CHANGE,
}


class Versions(Record, frozen=True):
    """The affected releases from ``first`` up to ``last``, or else up to the release before ``fixed``."""

    first: str
    last: str
    fixed: str

    def __contains__(self, version: str) -> bool:
        number = version_number(version)
        if not number or number < version_number(self.first):
            return False
        if self.last:
            return number <= version_number(self.last)
        return not self.fixed or number < version_number(self.fixed)


class Defect(Record, frozen=True, kw_only=True):
    """A known defect. `keys.DEFECT` describes the fields."""

    reference: str
    link: str
    symptom: str
    versions: tuple[Versions, ...]
    workaround: str
    when: str
    checks: tuple[str, ...]
    faults: tuple[str, ...]
    requires: tuple[str, ...]
    trigger: Trigger

    def remedy(self, version: str) -> str:
        """Return the advice for a version, or "" if that version is not affected."""
        affected = next((versions for versions in self.versions if version in versions), None)
        if affected is None:
            return ""
        fixed = f"it is fixed in {affected.fixed}" if affected.fixed else ""
        return ", or ".join(filter(None, (fixed, self.workaround))) or "no fixed release is known"

    def as_fact(self, version: str) -> dict[str, str]:
        """Return the entry of the fact `known_defects` for an affected version."""
        texts = {"reference": self.reference, "link": self.link, "symptom": self.symptom}
        trigger = {"trigger": self.trigger.value, "triggered_by": self.trigger.phrase}
        return {**texts, "version": version, "remedy": self.remedy(version), **trigger}


def load_defects(paths: Iterable[Path], facts: Collection[str]) -> tuple[Defect, ...]:
    """Read the files that exist. A later entry replaces an earlier one with the same reference."""
    defects: dict[str, Defect] = {}
    for path in filter(is_present, paths):
        given = load_yaml(path=path)
        entries = Section(given or {}, path.name, ("defects",), mark_of(given)).names("defects")
        defects |= {name: _defect(entries, name, facts) for name in entries}
    return tuple(defects.values())


def _defect(entries: Section, reference: str, facts: Collection[str]) -> Defect:
    entry = entries.section(reference, keys.DEFECT)
    entry.need("symptom", "versions")
    if not isinstance(ranges := entry.given["versions"], list):
        raise entry.error("versions", "must be a list", "write [{first: 1.2.0, fixed: 1.2.5}]")
    where, mark = entry.name_of("versions"), entry.at("versions")
    faults = tuple(map(str, entry.texts("faults")))
    if "requires" in entry.given:
        entry.need("faults")
    implied = _IMPLIED_BY_FAULTS.get(faults, Trigger.FAULT)
    return Defect(
        reference=str(reference),
        link=str(entry.text("link")),
        symptom=str(entry.text("symptom")),
        versions=tuple(_versions(Section(given, where, _BOUNDS, mark)) for given in ranges),
        workaround=str(entry.text("workaround")),
        when=entry.expression("when", facts),
        checks=tuple(map(str, entry.texts("checks"))),
        faults=faults,
        requires=entry.words("requires", _CONDITIONS),
        trigger=Trigger(entry.word("trigger", tuple(Trigger), implied)),
    )


def _versions(bounds: Section) -> Versions:
    for key in bounds:
        if not (isinstance(text := bounds.given[key], str) and _VERSION.fullmatch(text)):
            raise bounds.error(key, "is not a version", "write three numbers, such as 1.2.0")
    return Versions(*(str(bounds.text(key)) for key in _BOUNDS))
