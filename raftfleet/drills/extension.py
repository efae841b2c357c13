"""The play keyword `drill:`, which is the only keyword that raftfleet adds to playbooks."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from raftfleet.errors import Mark, UsageError
from raftfleet.playbook import Scope
from raftfleet.util.record import Record
lazy from raftfleet.playbook.extension import PlayInfo
lazy from raftfleet.systems.protocol import Node, System

lazy from .declaration import Declaration, parse_declaration, resolved, with_limits
lazy from .log_analysis import with_log_analysis
lazy from .run import DrillSteps, run_drill
lazy from .short_outages import with_sufficient_write_rate
lazy from .time_limits import TimeLimit

__all__ = ["DrillExtension", "DrillTarget"]


class DrillTarget(Record, frozen=True):
    """A real or simulated cluster. ``steps`` returns the steps of a drill on it."""

    system: "System"  # noqa: UP037 - evaluation would import it
    nodes: "Sequence[Node]"  # noqa: UP037
    steps: "Callable[[Declaration], DrillSteps]"  # noqa: UP037


class DrillExtension:
    """The playbook extension that runs a play with a `drill:` keyword as a drill.

    ``target`` returns the real or the simulated cluster. It is called only when a drill starts, so
    a playbook can be validated offline.

    ``commanded`` holds the time limits (`max_failover`, `max_outage`) from the command line, and
    ``project`` holds the limits from raftfleet.toml. ``misnamed`` returns the warnings about
    variable names that only resemble a limit.
    """

    forbids: tuple[str, ...] = ("serial", "max_fail_percentage")

    def __init__(
        self,
        target: Callable[[], DrillTarget],
        commanded: Mapping[str, TimeLimit] | None = None,
        project: Mapping[str, TimeLimit] | None = None,
        misnamed: Callable[[Iterable[str]], tuple[str, ...]] = lambda _: (),
    ) -> None:
        self._misnamed = misnamed
        self._target = target
        self._limits = (commanded or {}, project or {})

    def parse(self, value: Any, mark: Mark | None) -> Declaration:
        """Parse the value of `drill:` when the playbook is loaded."""
        return parse_declaration(value, mark)

    def wrap(self, parsed: Declaration, play: PlayInfo, proceed: Callable[[], None]) -> None:
        """Run the play's tasks as a drill, with a workload, monitoring and cleanup around them.

        In Ansible's check mode (`--check`), the tasks are run as an ordinary play.
        """
        if play.check_mode:
            proceed()
            return
        declaration = self._completed(parsed, play)
        run_drill(self._target().steps(declaration), proceed)

    def _completed(self, parsed: Declaration, play: PlayInfo) -> Declaration:
        if not play.everyone:
            raise UsageError(
                f"the drill {parsed.id} has no nodes: no host matches {play.pattern!r}",
                hint="add the hosts to the inventory group `raft`, or select a cluster with "
                "`--cluster NAME`",
            )
        variables = play.variables(play.everyone[0].name)
        declaration = resolved(parsed, Scope([variables]).template, variables)
        # A template can depend on tasks that have not run yet.
        names = [name for name, value in play.declared.items() if "{" not in str(value)]
        declaration = replace(declaration, variables={name: variables[name] for name in names})
        defined = (name for host in play.everyone for name in play.variables(host.name))
        declaration = replace(declaration, misnamed_limits=self._misnamed(defined))
        limited = with_limits(declaration, variables, *self._limits)
        target = self._target()
        limited = with_log_analysis(limited, target.system.name, variables)
        return with_sufficient_write_rate(limited, target.system, len(target.nodes), variables)
