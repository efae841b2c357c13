"""`cache-agrees` (warning): the keys that a node's API lists must match its local data.

A listing that is served from a cache may omit keys that the node has stored. No data is lost,
but the clients of that node do not see all of it. If keys are only missing, and a node has been
away, `known_defects` and `accepted_defects` refer to the finding as `stale-cache`.
"""

from collections.abc import Iterator

from msgspec.structs import replace

lazy from raftfleet.journal.events import ListingRead
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity, count_of
from .missing_evidence import HINT_RERUN
from .standard import WITH_WRITES, of_listing
from .traits import Excuse, Stage, Traits

__all__ = ["CACHE_AGREES"]

_NAME = "cache-agrees"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    worst: dict[str, ListingRead] = {}
    compared = False
    for read_round in window.read_rounds:
        compared = compared or bool(read_round.listings and not read_round.writes_under_way)
        for name, listing in read_round.listings.items():
            if not read_round.writes_under_way and _differing(listing) >= _differing(
                worst.get(name)
            ):
                worst[name] = listing
    for name, listing in sorted(worst.items()):
        if _differing(listing):
            finding = Finding(_NAME, Severity.WARNING, _text(name, listing), name, t=listing.t)
            if window.returns and not listing.extra.count:
                finding = replace(finding, rule="stale-cache", has_cause=True)
            yield finding
    if not compared:
        text = "no node's API could list its keys while writes were stopped, so a stale key cache cannot be ruled out"
        yield Finding(_NAME, Severity.GAP, text, hint=HINT_RERUN)


def _differing(listing: ListingRead | None) -> int:
    return 0 if listing is None else listing.lacks.count + listing.extra.count


def _text(name: str, listing: ListingRead) -> str:
    parts = []
    if listing.lacks.count:
        some = ", ".join(listing.lacks.examples[:3])
        parts.append(
            f"is missing {count_of(listing.lacks.count, 'key')} of its local data ({some})"
        )
    if listing.extra.count:
        some = ", ".join(listing.extra.examples[:3])
        parts.append(f"shows {listing.extra.count} keys that are not in its local data ({some})")
    return f"the list of keys from the API of {name} {' and '.join(parts)}"


CACHE_AGREES = Check(
    _NAME,
    _judge,
    hint="restart that node after it has caught up: it rebuilds its key cache at startup",
    examines=Examines(
        "key listing", lambda window: sum(len(read.listings) for read in window.read_rounds)
    ),
    traits=Traits(
        Stage.CONSISTENCY,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        rank=2,
        needs="listing",
        standard=of_listing(WITH_WRITES),
    ),
)
