"""The virtual addresses and the stopped proxies in the reports of a run."""

from collections.abc import Iterator, Sequence
from typing import Final

from raftfleet.domain.values import Interval
from raftfleet.judge.report.feature_report import FeatureReport
from raftfleet.judge.report.marks import Lane, Mark, in_rows
from raftfleet.judge.report.rows import Place, ResultRow
from raftfleet.judge.report.text import duration_range
from raftfleet.judge.verdict import Judgement, Verdict
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict.summary import DrillSummary

from .result import ClientPaths, Holding, ProxyLoss

__all__ = ["PathReport"]

_HELD: Final = "held"


class PathReport(FeatureReport):
    """Shows where each virtual address went, and the outage without each proxy."""

    legend = ((_HELD, "host with the virtual address"),)

    def rows(self, drill: DrillSummary) -> Iterator[ResultRow]:
        """Yield the lines `address` and `proxies`. Of several drills, the most eventful is shown."""
        result = drill.features[ClientPaths]
        has_failed = any(failure.stalled or failure.is_certain for failure in result.failures)
        verdict = Verdict.FAIL if has_failed else Verdict.PASS
        if addresses := _by_address(max(result.holdings, key=len, default=())):
            text = "; ".join(f"{address} {_moves(held)}" for address, held in addresses.items())
            yield ResultRow("address", text, verdict, minor=True, place=Place.AVAILABILITY)
        if result.proxies:
            text = "; ".join(map(_loss, result.proxies))
            yield ResultRow("proxies", text, verdict, place=Place.AVAILABILITY)

    def lanes(self, judgement: Judgement, journal: Journal) -> Iterator[Lane]:
        """Yield a lane for each virtual address."""
        del journal
        holdings = [each for drill in judgement.features[ClientPaths].holdings for each in drill]
        for address, held in _by_address(holdings).items():
            marks = [
                Mark(
                    _HELD,
                    each.start,
                    each.end or Interval(each.until, each.until),
                    f"{each.host} had the virtual address {address}",
                    each.host,
                )
                for each in held
            ]
            yield Lane("Clients", address, in_rows(marks))


def _by_address(holdings: Sequence[Holding]) -> dict[str, list[Holding]]:
    return {h.address: [each for each in holdings if each.address == h.address] for h in holdings}


def _moves(holdings: Sequence[Holding]) -> str:
    first = " and ".join(each.host for each in holdings if each.is_initial) or "no host"
    last = " and ".join(each.host for each in holdings if each.end is None) or "no host"
    gains = [each for each in holdings if not each.is_initial]
    if not gains and first == last:
        return f"stayed on {first}"
    parts = [
        f"{'on no host, then ' * each.was_vacant}{'also ' * each.is_shared}on {each.host}"
        + (f" {duration_range(each.delay)} after the fault" if each.delay else "")
        for each in gains
    ]
    parts += [f"on {last} at the end"] * (not gains or gains[-1].host != last)
    return f"was on {first}, then {', then '.join(parts)}"


def _loss(proxy: ProxyLoss) -> str:
    if proxy.outage:
        return f"outage of {duration_range(proxy.outage)} without {proxy.title}"
    return f"{'no' if proxy.has_application else 'unmeasured'} outage without {proxy.title}"
