"""Group a drill's similar log lines, and decide whether an injected fault explains them."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from raftfleet.domain.log_rules import LineBurst, LogRule, LogVerdict, LogWindow
from raftfleet.domain.log_wording import concerns_own_request, describes_error
from raftfleet.journal import events as ev
from raftfleet.util.record import Record

from .spans import TimeSpan, joined
lazy from .window import Window

__all__ = ["LogLines", "fault_periods", "fills_disk", "log_lines"]

_SEVERE = {"ERROR", "WARN"}
_DISK_FULL = "no space left on device"
_BEFORE, _AFTER = 2.0, 60.0
"""A fault explains errors that are logged up to this many seconds before and after it."""
_OF_ANY_NODE = {LogWindow.FAULT, LogWindow.ELECTION}
_OF_PEERS = {LogWindow.PEER_AWAY, LogWindow.PEER_START}


class LogLines(Record, frozen=True):
    """A group of similar log lines from one node, with the rule that classifies them, if any.

    ``unexpected`` is the reason why the lines were not expected, or an empty string. If it is set,
    ``bursts`` contains only the unexpected lines.
    """

    tally: ev.LogTally
    rule: LogRule | None
    bursts: tuple[LineBurst, ...]
    unexpected: str

    @property
    def kind(self) -> tuple[str, ...]:
        """A key for grouping similar log lines across nodes."""
        return (self.rule.name,) if self.rule else (self.tally.level, self.tally.template)

    @property
    def is_defect(self) -> bool:
        """Whether the lines match a rule that indicates a defect of the product."""
        return self.rule is not None and self.rule.judge is LogVerdict.PROBLEM

    @property
    def is_hint(self) -> bool:
        """Whether the lines prove no product defect, but may help to explain a failed check."""
        noted = self.rule is not None and self.rule.judge is LogVerdict.NOTE
        unknown_error = self.rule is None and describes_error(self.example)
        return not self.is_defect and (noted or unknown_error or bool(self.unexpected))

    @property
    def is_provoked(self) -> bool:
        """Whether the lines are a reaction to raftfleet's own requests."""
        texts = self.tally.examples or (self.tally.template,)
        return self.tally.names_controller or all(map(concerns_own_request, texts))

    @property
    def example(self) -> str:
        """The message of the first line, or its template if the journal has no example."""
        return self.tally.examples[0] if self.tally.examples else self.tally.template

    @property
    def quotation(self) -> str:
        """The `example`, with the exception that caused it."""
        return self.tally.quotation

    @property
    def count(self) -> int:
        """The number of lines."""
        return sum(burst.count for burst in self.bursts)

    @property
    def report_full_disk(self) -> bool:
        """Whether the lines report a full disk."""
        return _reports_full_disk(self.tally)

    def __str__(self) -> str:
        """Return the node, the number of lines, an example and its explanation."""
        tally = self.tally
        lines = "a line" if self.count == 1 else f"{self.count} lines"
        known = self.rule.why or f"rule {self.rule.name}" if self.rule else ""
        source = [tally.level] * (tally.level in _SEVERE or self.is_defect) + [tally.target]
        text = f"{' '.join([lines, *filter(None, source)])}: {self.quotation}"
        if self.is_defect and self.rule and self.rule.why:
            return f"{tally.node}: {known}; it logged {text}"
        remark = self.unexpected or known
        return f"{tally.node} logged {text}" + f" ({remark})" * bool(remark)


def log_lines(
    window: Window, uncollected: Iterable[ev.LogTally] = (), *, with_filled_disks: bool = False
) -> Iterator[LogLines]:
    """Yield a drill's log lines, grouped by node and by similarity.

    "No space left on device" lines are omitted if the drill filled a disk on purpose, unless
    ``with_filled_disks`` is set. ``uncollected`` adds lines of a running drill that are not in
    the journal yet.
    """
    rules = {rule.name: rule for rule in window.cluster.log_rules} if window.cluster else {}
    filled = fills_disk(window) and not with_filled_disks
    start = _logs_begin(window)
    for tally in (*window.logs, *uncollected):
        if not isinstance(tally, ev.LogTally) or (filled and _reports_full_disk(tally)):
            continue
        rule = rules.get(tally.rule)
        bursts = _within(window, start, tally.spells)
        if not bursts:
            continue
        unexpected = ""
        if rule is None and tally.level in _SEVERE:
            unexpected = "no log rule matches it"
        elif rule is not None and rule.during and rule.judge is not LogVerdict.PROBLEM:
            about = _concerned(rule, tally)
            if left := _outside(bursts, fault_periods(window, about)):
                bursts = left
                whom = tally.peer or tally.node
                unexpected = (
                    f"{whom} was healthy at that time"
                    if about
                    else "all nodes were healthy at that time"
                )
        yield LogLines(tally, rule, tuple(bursts), unexpected)


def fills_disk(window: Window) -> bool:
    """Return whether the drill filled a disk on purpose."""
    return any(fault.kind == "fill-disk" for fault in window.faults)


def _reports_full_disk(tally: ev.LogTally) -> bool:
    return any(_DISK_FULL in text.lower() for text in (tally.template, *tally.examples))


def _logs_begin(window: Window) -> float:
    """Return the start of the drill, or for `returns-to-normal` the end of the previous drill."""
    ends = (
        window.run.journal.of(ev.DrillEnded) if "returns-to-normal" in window.drill.expects else ()
    )
    return max((end.t for end in ends if end.t <= window.start), default=window.start)


def _within(window: Window, start: float, bursts: Iterable[LineBurst]) -> list[LineBurst]:
    """Clip bursts of log lines to the drill's duration. Bursts without usable timestamps are kept."""
    clipped = []
    for burst in bursts:
        first, last = max(burst.first, start), min(burst.last, window.end)
        if burst.first < 0:
            clipped.append(burst)
        elif first <= last:
            clipped.append(LineBurst(first, last, burst.count))
    return clipped


def _outside(bursts: Iterable[LineBurst], spans: Sequence[TimeSpan]) -> list[LineBurst]:
    """Return the parts of bursts of log lines that lie outside these time spans.

    A burst without usable timestamps is assumed to lie inside the spans, if there are any.
    """
    if not spans:
        return list(bursts)
    uncovered = []
    for burst in bursts:
        covered = next((hi for lo, hi in spans if lo <= burst.first <= hi), None)
        if burst.first >= 0 and covered is None:
            uncovered.append(burst)
        elif covered is not None and covered < burst.last:
            uncovered.append(LineBurst(covered, burst.last, burst.count))
    return uncovered


def _concerned(rule: LogRule, tally: ev.LogTally) -> set[str]:
    # Collect the nodes whose failure would explain these lines. An empty set means any node.
    words = {*rule.during}
    if words & _OF_ANY_NODE or (words & _OF_PEERS and tally.peer in {"", tally.node}):
        return set()
    return {tally.node, tally.peer}


def fault_periods(window: Window, nodes: Collection[str] = ()) -> list[TimeSpan]:
    """Return the periods in which any of these nodes was down or under a fault.

    Without ``nodes``, all nodes count. Each period starts 2 s early and ends 60 s late, because
    nodes keep logging errors until their connections recover.
    """
    spans = [
        (absence.lo, absence.hi)
        for absence in window.absences
        if not nodes or absence.node in nodes
    ]
    spans += [
        (fault.lo, fault.hi)
        for fault in window.degrading_faults
        if not nodes or {*nodes} & {*fault.targets}
    ]
    spans += [(operation.lo, operation.hi) for operation in window.operations]
    return joined((lo - _BEFORE, hi + _AFTER) for lo, hi in spans)
