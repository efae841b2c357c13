"""`Sample`, the value that one drill contributes to a series of timings."""

from collections.abc import Sequence
from statistics import median
from typing import Final

import msgspec

__all__ = [
    "MEASURES",
    "OUTAGE_NAMES",
    "Sample",
    "duration_text",
    "factor_text",
    "measure_order",
    "median_text",
    "timing_name",
]

MEASURES: Final = ("failover", "exit", "outage", "rejoin")
OUTAGE_NAMES: Final = {
    "": "nodes",
    "no failover": "nodes, no failover",
    "endpoint client": "standard client",
    "endpoint client, no failover": "standard client, no failover",
}
"""The text for each stored kind of outage that does not make clear whose outage it is."""


class Sample(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """A drill's longest duration of one kind. It lies between ``lo`` and ``hi`` seconds.

    A drill has one sample of each kind, because its measurements are not independent. Every output
    reports ``hi``, which also has to meet a limit, so that no timing is understated.

    Attributes:
        measure: One of `MEASURES`, or the key of a feature's tracked measurement.
        kind: Separates the durations that are not comparable, such as "kill" and "handover".
        node: The node that failed, exited or rejoined.
        elections: The election rounds within the duration. Each split vote adds one.
        expected: The longest duration per round that the election timeouts explain, or 0.
    """

    measure: str
    kind: str
    lo: float
    hi: float
    node: str = ""
    elections: int = 1
    expected: float = 0.0

    @property
    def midpoint(self) -> float:
        """The estimate for the statistical tests. A busy controller affects it less than ``hi``."""
        return (self.lo + self.hi) / 2

    @property
    def per_election(self) -> float:
        """The duration of one election round, which a split vote does not double."""
        return self.midpoint / self.elections


def measure_order(measure: str) -> tuple[int, str]:
    """Return a sort key that puts `MEASURES` before the measures of features."""
    return (*MEASURES, measure).index(measure), measure


def timing_name(measure: str, kind: str) -> str:
    """Return the name of a series of timings, such as "exit (leader)" or "outage (nodes)"."""
    if measure == "outage":
        kind = OUTAGE_NAMES.get(kind, kind)
    return f"{measure} ({kind})" if kind else measure


def median_text(samples: Sequence[Sample]) -> str:
    """Format the median duration of samples."""
    undetected = not median(sample.lo for sample in samples)
    return duration_text(median(sample.hi for sample in samples), undetected=undetected)


def duration_text(seconds: float, *, undetected: bool = False) -> str:
    """Format a duration, such as "3.1 s", or as "< 11 ms" if it is ``undetected``."""
    if undetected and seconds:
        return f"< {duration_text(seconds)}"
    return f"{seconds:.1f} s" if round(seconds, 3) >= 1 else f"{seconds * 1000:.0f} ms"


def factor_text(ratio: float) -> str:
    """Format the ratio of a new duration to an old one, such as "2.9x slower"."""
    factor = max(ratio, 1 / ratio)
    digits = 1 if factor < 10 else 0
    return f"{factor:.{digits}f}x {'slower' if ratio > 1 else 'faster'}"
