"""Runs a session's playbooks in order, and collects their exit codes."""

import math
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import msgspec

from raftfleet.drills.extension import DrillExtension, DrillTarget
from raftfleet.errors import ExitCode, RaftfleetError, UsageError, worst
from raftfleet.journal.error_events import as_event
from raftfleet.project.playbook_kinds import acts_on_cluster, is_drill, is_shipped
from raftfleet.project.shipped_drills import BuildUse, Step
from raftfleet.util.debug_log import internal_error_text
from raftfleet.util.messages import say, warn
lazy from raftfleet.drills.preflight.before_drill import failed_start
lazy from raftfleet.drills.preflight.build import require_build
lazy from raftfleet.inventory import Inventory
lazy from raftfleet.modules.prompt import PromptOptions, ask, has_terminal
lazy from raftfleet.playbook import Engine, FactCache, Playbook, undefined
lazy from raftfleet.workload.residual_keys import residue_warning

from .template_view import current_view
from .variable_checks import cluster_settings
lazy from .drill_steps import PlaybookSteps
lazy from .run_parts import RunParts

__all__ = ["PlaybookRunner"]


class PlaybookRunner:
    """Runs loaded playbooks. ``report`` prints and records an error, and returns its exit code."""

    def __init__(self, run: RunParts, report: Callable[[RaftfleetError], ExitCode]) -> None:
        self._run, self._report = run, report
        self.codes: list[ExitCode] = []
        self.playing: tuple[Step, Playbook] | None = None
        """The playbook that is running, or that ran last."""
        self._upgrades = False
        self._has_drilled = False

    def run(
        self, prepared: Sequence[tuple[Step, Playbook]], start: int, memory: FactCache | None
    ) -> None:
        """Run the playbooks from index ``start`` on, until one fails."""
        self._upgrades = any("raft_upgrade" in playbook.modules for _, playbook in prepared)
        for number, (step, playbook) in enumerate(prepared[start:]):
            if self.playing and is_drill(self.playing[1]):
                self._run.features.between_playbooks()
            self.playing = step, playbook
            code = self._require_build(step) or self._play(
                playbook, step.extra_vars, first=number == 0, memory=memory
            )
            if code is ExitCode.TASK_FAILED and step.tests_start and self._fails_next_drill():
                continue
            if worst(self.codes) is not ExitCode.PASSED:
                break

    def _fails_next_drill(self) -> bool:
        """Return whether a failed start is the product's fault. The next drill then records it."""
        control = self._run.control()
        control.drill_obstacle = failed_start(self._run.recorder.journal())
        return bool(control.drill_obstacle)

    def _require_build(self, step: Step) -> ExitCode:
        """Report an error if a step requires the inventory's build, and the hosts have another."""
        if step.build is BuildUse.REQUIRES:
            try:
                self._run.control().acquire_lock()  # so that no other run deploys meanwhile
                require_build(self._run.fleet, self._run.control())
            except RaftfleetError as error:
                self.codes.append(self._report(error))
                return error.exit_code
        return ExitCode.PASSED

    def _play(
        self,
        playbook: Playbook,
        extra_vars: Mapping[str, Any],
        *,
        first: bool,
        memory: FactCache | None,
    ) -> ExitCode:
        """Run one playbook and return its exit code.

        ``first`` is true for the run's first playbook, the only one to which `--start-at-task`
        applies.
        """
        options, on_cluster = self._run.options, acts_on_cluster(playbook)
        play = msgspec.structs.replace(
            options.play,
            extra_vars={**options.extra_vars, **extra_vars},
            limit=options.limit,
            start_at_task=options.play.start_at_task if first else None,
            forks=options.forks,
            verbosity=options.verbose,
            defaults=self._keywords(),
            providers={"raft": self._raft_variable},
            check_scope=cluster_settings(self._run.fleet, options, extra_vars).check_task
            if on_cluster
            else None,
            variables=options.ansible.variables,
            merge=options.ansible.merge,
            inventory_file=next(iter(options.inventories), None),
        )

        def for_playbook(inventory: Inventory) -> Inventory:
            """As in Ansible, an ordinary playbook does not see the current directory's variables."""
            is_ours = on_cluster or is_shipped(playbook)
            return inventory if is_ours else inventory.without_project_variables()

        engine = Engine(
            playbook,
            for_playbook(self._run.inventory),
            play,
            transports=self._run.connections.connect,
            record=self._run.recorder.record,
            clock=self._run.clock,
            extensions=self.extensions,
            read_inventory=lambda: for_playbook(self._run.fleet.read_inventory()),
            fact_cache=memory,
            ask=self._ask_person,
            stop=self._run.signals.stop,
        )
        code = self._run_engine(engine)
        self.codes.append(code)
        return code

    def _keywords(self) -> dict[str, Any]:
        names = {"connection": "ansible_connection", "remote_user": "ansible_user"}
        connection = self._run.options.connection
        keywords = {key: connection[name] for key, name in names.items() if name in connection}
        return {**keywords, **self._run.options.play.defaults}

    def _run_engine(self, engine: Engine) -> ExitCode:
        try:
            result = engine.run()
        except RaftfleetError as error:
            return self._report(error)
        for defect in result.defects:
            say(
                internal_error_text(
                    f"internal error in raftfleet: {type(defect).__name__}: {defect}"
                )
            )
            self._run.recorder.record(as_event(defect))
        return result.exit_code

    def _ask_person(self, question: str, *, echo: bool) -> str | None:
        """Prompt the user on the terminal, or return None if there is no terminal."""
        if not has_terminal():
            return None
        waiting = PromptOptions(math.inf, self._run.clock, self._run.signals.stop.is_set)
        return ask(question, waiting, echo=echo)

    def _raft_variable(self) -> object:
        """Return the template variable ``raft``, a snapshot of the cluster state for one task.

        The variable is undefined if the inventory has no cluster.
        """
        try:
            return current_view(self._run.control()).variables()
        except UsageError as error:
            return undefined(error)

    @cached_property
    def extensions(self) -> dict[str, DrillExtension]:
        """The play keywords that raftfleet adds to Ansible's."""
        return {
            "drill": DrillExtension(
                self._drill_target, *self._run.limits, self._run.misnamed_limits
            )
        }

    def _warn_about_residual_keys(self) -> None:
        if not self._has_drilled:  # later, this run's own journal would look like an aborted one
            self._has_drilled = True
            cluster = self._run.recorder.cluster_state.cluster
            if warning := residue_warning(self._run.options.runs, cluster):
                warn(warning)

    def _drill_target(self) -> DrillTarget:
        if self.playing is None:
            raise RuntimeError("a drill started outside `Session.run`")
        control = self._run.control()
        steps = partial(
            PlaybookSteps,
            self._run,
            self._run.features,
            self.playing,
            check_support=self._run.preflight.has_unsupported_faults,
            upgrades=self._upgrades,
            on_locked=self._warn_about_residual_keys,
        )
        return DrillTarget(control.system, control.nodes, steps)
