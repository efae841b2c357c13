"""`raftfleet drill --list`: describes the built-in drills, and whether they apply to a cluster."""

from __future__ import annotations

import re
from dataclasses import asdict
from typing import TYPE_CHECKING, Final

from raftfleet.commands.applicability import assess
from raftfleet.domain.drill_names import DRILL_ALIASES, drill_id, listed_name
from raftfleet.errors import ExitCode
from raftfleet.judge.report import Terminal
from raftfleet.judge.report.text import wrapped
from raftfleet.project.shipped_drills import SEQUENCES, UPGRADE, drills, playbook_of, risks
from raftfleet.session import Session, Step
from raftfleet.util.redaction import one_line

from .json_option import print_json

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.project.shipped_drills import Risk
    from raftfleet.session import RunOptions

    from .options import SharedOptions

__all__ = ["list_drills"]

_COLUMNS: Final = 80
_MODULE: Final = re.compile(r"^raft_\w+: ")
_INDENT: Final = 23
_KINDS: Final = {
    "Graceful stops and restarts": "stop-node rejoin-node stop-data-leader fast-restart "
    "rolling-restart restart-stress restart-durability snapshot-rejoin quorum-loss shutdown-cluster",
    "Crashes": "crash crash-restart crash-process crash-data-leader crash-new-leader "
    "crash-in-snapshot mqtt-recovery storage-replication",
    "Pauses, load and clocks": "freeze-leader pause-main-process busy-leader clock-jump",
    "Network": "isolate-leader isolate-follower one-way-partition flapping-link slow-link "
    "silent-host host-partition zone-partition",
    "Disks and power": "slow-disk hanging-disk disk-errors disk-full disk-full-leader power-loss "
    "power-loss-all",
    "Hosts and zones": "reboot rolling-reboot cold-start host-reset host-reset-all host-loss "
    "zone-loss control-plane",
    "Coordinator (DCS)": "lose-store store-outage store-quorum-loss",
    "Planned operations": "switchover maintenance member-change replace-member upgrade",
    "Combinations": "mix full build-check",
}
"""The drills under each heading of the list."""


def list_drills(shared: SharedOptions) -> int:
    """Print the built-in drills: their descriptions or, if a cluster is named, their applicability."""
    if shared.inventories or shared.cluster:
        _list_applicability(shared.for_session("list", keep=False, read_only=True))
        return ExitCode.PASSED
    print_json({"drills": drills() | SEQUENCES, "aliases": DRILL_ALIASES, "risks": _risks_json()})
    _print_by_kind({drill: _description(drill) for drill in drills()} | SEQUENCES)
    Terminal().line("Add -i INVENTORY to see which drills apply to a cluster.")
    return ExitCode.PASSED


def _list_applicability(options: RunOptions) -> None:
    """Print the drills that apply to the selected cluster, and why the other drills do not."""
    names = [name for name in drills() if name != UPGRADE]
    with Session(options) as session:
        prepared = session.prepare([Step(playbook_of(name)) for name in names])
        for error in session.control().look_at_reachable().values():
            raise error
        assessed = dict(zip(names, assess(session, prepared), strict=True))
    reasons = {
        name: _MODULE.sub("", result.reason) for name, result in assessed.items() if result.reason
    }
    statuses = {
        name: f"not applicable: {result.reason}"
        if result.reason
        else f"applies, about {result.seconds:.0f} s"
        for name, result in assessed.items()
    }
    statuses[UPGRADE] = "depends on the new version; see `raftfleet drill upgrade --plan`"
    print_json({"drills": statuses, "aliases": DRILL_ALIASES, "risks": _risks_json()})
    texts = {
        name: f"{_description(name)} About {result.seconds:.0f} s."
        for name, result in assessed.items()
        if not result.reason
    }
    _print_by_kind(texts | {UPGRADE: f"{_description(UPGRADE)} It {statuses[UPGRADE]}."})
    _print_section("Not applicable to this cluster", reasons, {})


def _risks_json() -> dict[str, dict[str, str]]:
    return {name: asdict(risk) for name, risk in risks().items()}


def _description(drill: str) -> str:
    """Return the first sentence of a drill's summary, without the title that repeats its name."""
    text = drills()[drill].split(": ", 1)[-1].partition(". ")[0].removesuffix(".")
    return f"{text[:1].upper()}{text[1:]}."


def _print_by_kind(texts: Mapping[str, str]) -> None:
    remaining, declared = dict(texts), risks()
    for heading, names in _KINDS.items():
        ids = map(drill_id, names.split())
        _print_section(
            heading, {drill: remaining.pop(drill) for drill in ids if drill in texts}, declared
        )
    _print_section("Other", remaining, declared)


def _print_section(heading: str, texts: Mapping[str, str], declared: Mapping[str, Risk]) -> None:
    if not texts:
        return
    terminal = Terminal()
    width = max(min(terminal.width, _COLUMNS) - _INDENT, 20)
    terminal.line(f"{heading}:", "bold")
    for drill, text in texts.items():
        for number, line in enumerate(wrapped(one_line(text), width, most=20)):
            label = "" if number else f"  {listed_name(drill)} "
            terminal.line(label.ljust(_INDENT) + line, "" if declared else "dim")
        if risk := declared.get(drill):
            for line in wrapped(f"{risk.level} risk: {risk.effect}", width + _INDENT - 6):
                terminal.line(f"      {line}", "yellow" if risk.is_high else "dim")
    terminal.line()
