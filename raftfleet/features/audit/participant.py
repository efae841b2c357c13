"""Records the audit's results during one drill."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from raftfleet.clock import Deadline
from raftfleet.workload.participants import Participant

from .events import RolesAudited
from .result import new_findings

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence

    from raftfleet.journal.audit import Audit
    from raftfleet.journal.events import Event
    from raftfleet.session.feature_run import RunContext

__all__ = ["AuditedDrill", "roles_audited"]

_CLEARS_WITHIN: Final = 15.0
"""The seconds that a new finding is given to disappear, because a node can still be changing its role."""
_EVERY: Final = 1.0


def roles_audited(audit: Audit, rules: Collection[str], *, after: bool) -> RolesAudited:
    """Return the event with an audit's results for these rules."""
    return RolesAudited(
        after=after,
        findings=tuple(finding for finding in audit.findings if finding.rule in rules),
        unchecked={u.rule: u.explanation for u in audit.unchecked if u.rule in rules},
    )


class AuditedDrill(Participant):
    """Records ``events`` at the start. If they include an audit, ``again`` repeats it at the end."""

    def __init__(
        self, run: RunContext, events: Sequence[Event], again: Callable[[], RolesAudited]
    ) -> None:
        self._run, self._events, self._again = run, events, again

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Record the results from before the drill."""
        del undo
        for event in self._events:
            self._run.recorder.record(event)
        yield ""

    def drain(self, *, verify: bool) -> None:
        """Audit again after the observation period, until nothing is new or the deadline passes."""
        before = next((event for event in self._events if isinstance(event, RolesAudited)), None)
        if not (before and verify):
            return
        deadline = Deadline.after(_CLEARS_WITHIN, self._run.clock)
        while True:
            after = self._again()
            changed = any(new_findings(before, after)) or {*after.unchecked} - {*before.unchecked}
            if not changed or deadline.left <= 0 or self._run.signals.stop.wait(_EVERY):
                break
        self._run.recorder.record(after)
