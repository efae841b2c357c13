"""Together, the committed journals have each event type that a check reads."""

from __future__ import annotations

import re

from raftfleet.features import provided_classes
from raftfleet.journal.events.base import Event
from tests.selection.parts import is_judging
from tests.stored_runs.comparison import REPOSITORY, journals_in
from tests.stored_runs.results import load

NO_LONGER_RECORDED = {"RolesAudited"}
"""Only earlier releases write these types, so no sandbox can produce them."""
NOT_DECODED = {"DisagreementRemained", "SetupReplaced"}
"""A committed journal has these types, but `codec._kinds` omits their module, so they are read as unknown."""


def subclasses(base: type) -> set[type]:
    return {kind for child in base.__subclasses__() for kind in (child, *subclasses(child))}


def types_that_checks_read() -> set[str]:
    files = (path.relative_to(REPOSITORY) for path in REPOSITORY.glob("raftfleet/**/*.py"))
    sources = (
        (REPOSITORY / file).read_text()
        for file in files
        if is_judging(str(file))
        and {*file.with_suffix("").parts} & {"analysis", "checks", "result"}
    )
    provided_classes("events", Event)
    names = {
        kind.__name__ for kind in subclasses(Event) if kind.__module__.startswith("raftfleet.")
    }
    return names & {word for source in sources for word in re.findall(r"\w+", source)}


def test_every_event_type_that_a_check_reads_is_in_a_journal() -> None:
    kinds = {
        type(event) for file in journals_in(REPOSITORY / "tests") for event in load(file).events
    }
    stored = {base.__name__ for kind in kinds for base in kind.__mro__}
    assert types_that_checks_read() - stored - NO_LONGER_RECORDED == NOT_DECODED
