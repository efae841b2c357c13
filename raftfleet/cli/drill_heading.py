"""The first lines of `drill` and of its plan: the drills, the cluster and the risks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.drill_names import listed_name
from raftfleet.journal.dynamic_groups import some_of
from raftfleet.project.playbook_kinds import drill_ids
from raftfleet.project.shipped_drills import risk_of
from raftfleet.report.text import WIDTH, labelled, one_line, wrapped

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from raftfleet.playbook import Playbook
    from raftfleet.project.fleet import Fleet
    from raftfleet.project.shipped_drills import Step
    from raftfleet.report import Terminal

__all__ = ["run_title", "show_heading"]


def run_title(fleet: Fleet, prepared: Sequence[tuple[Step, Playbook]]) -> str:
    """Return text such as "crash on cluster payments (etcd; n1, n2, n3)"."""
    drills = drill_ids([playbook for _, playbook in prepared]) or [prepared[0][0].path.stem]
    what = f"{len(drills)} drills" if drills[1:] else listed_name(drills[0])
    product = fleet.system.name
    name = fleet.cluster.name if fleet.cluster else product
    nodes = some_of([node.name for node in fleet.nodes], 5)
    return f"{what} on cluster {name} ({nodes if name == product else f'{product}; {nodes}'})"


def show_heading(out: Terminal, title: str, playbooks: Sequence[Path]) -> None:
    """Print a title, and the risk of each bundled playbook that declares one."""
    for line in wrapped(one_line(title), WIDTH):
        out.line(line, "bold")
    risks = {listed_name(path.stem): risk for path in playbooks if (risk := risk_of(path))}
    for number, (name, risk) in enumerate(risks.items()):
        text = f"{name}, {risk}" if len({*playbooks}) > 1 else str(risk)
        for line in labelled("" if number else "risk", text):
            out.line(line, "yellow" if risk.is_high else "")
