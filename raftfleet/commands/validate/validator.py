"""The entry point of `raftfleet validate`: selects clusters and drills, then plans or runs them."""

import json
import os
import sys
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import replace
lazy from pathlib import Path

import msgspec

from raftfleet.commands.single_points import single_points
from raftfleet.domain.drill_names import listed_name
from raftfleet.drills.misspelt_variables import variables_of_other_drills
from raftfleet.drills.preflight.disk_space import check_free_space
from raftfleet.errors import ConsentError, TaskError, UnreachableError, UsageError
from raftfleet.journal import make_run_folder, set_latest
from raftfleet.judge.results.exports import Exports
from raftfleet.project.extra_vars import extra_variables
from raftfleet.project.fleet import offline_fleet
from raftfleet.project.options import PROJECT
from raftfleet.project.unused_settings import warn_about_unused_settings
from raftfleet.session import ExportOptions, InventoryCluster, RunOptions, Session
from raftfleet.session.ctrl_c import signals_as_ctrl_c
from raftfleet.util.clock import SystemClock
from raftfleet.util.messages import warn
from raftfleet.util.record import Record
from raftfleet.util.suggestions import CONNECTION, PASSWORDS, given_options
lazy from raftfleet.judge.report import JsonLines, Terminal

from .baseline import read_baseline
from .record import Validation, blocker, resume_validation, write_validation
from .reports import export_verdicts
from .result import Attempts, result_of
from .runner import Listener, Runner
from .schedule import Schedule
from .screen import expected_seconds, show_plan, show_wrapped
from .suite import SuiteDrill, select_drills
from .wording import duration
from .workers import Workers
lazy from .outcomes import Result

__all__ = ["Request", "Validator"]


class Request(Record, frozen=True, kw_only=True):
    """The command-line options that are specific to `raftfleet validate`.

    Attributes:
        allowed: The values of `--allow`.
        only: The values of `--drill`.
        skipped: The values of `--skip`.
        options: The other options that `--continue` has to repeat, by name.
        extra_vars: The values of `-e`, as they were typed.
    """

    level: str
    allowed: tuple[str, ...] = ()
    only: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()
    parallel: int | None = None
    fail_fast: bool = False
    baseline: Path | None = None
    options: Mapping[str, str] = {}
    extra_vars: tuple[str, ...] = ()


class Validator:
    """Plans or runs a validation. The constructor checks the options without contacting any host."""

    def __init__(self, options: RunOptions, request: Request, listener: Listener) -> None:
        self._options = options
        self._request = request
        self._listener = listener
        self._clock = SystemClock()
        self._clusters = _selected_clusters(options)
        self._selection = select_drills(
            request.level, request.allowed, request.only, request.skipped
        )
        if not self._selection.drills:
            raise UsageError("`--skip` leaves no drill to run", hint="skip fewer drills")
        self._baseline = read_baseline(request.baseline) if request.baseline else None
        Exports(options.exports, PROJECT).close()
        self._parallel = request.parallel or 2 * (os.cpu_count() or 1)
        if options.exports.metrics_port and len(self._clusters) > 1 and self._parallel > 1:
            warn(
                "the clusters are drilled one at a time, because only one drill can use `--metrics-port`"
            )
            self._parallel = 1
        self._workers = Workers()
        self._runner = Runner(
            options, self._selection.drills, self._workers, listener, self._clock, self._parallel
        )

    def show_plan(
        self, terminal: Terminal, lines: JsonLines | None, publish: Callable[[object], None]
    ) -> bool:
        """Print the plan, pass its JSON data to ``publish``, and return whether it has no obstacle."""
        with closing(self._workers), signals_as_ctrl_c():
            plans = self._runner.survey(self._clusters, predict_refusals=True)
            audits = {plan.name: plan.audit for plan in plans if plan.audit}
            points = single_points(self._options, audits.values())
        schedule = Schedule(plans, self._parallel)
        selection = self._selection.offered_to(plans)
        planned = {
            "clusters": msgspec.to_builtins(plans),
            "single_points": msgspec.to_builtins(points),
            "needs_opt_in": selection.needs_opt_in,
            "seconds": round(expected_seconds(plans, schedule)),
        }
        publish(planned)
        if lines is None:
            for point in points:
                if point.cluster not in audits:
                    show_wrapped(terminal, f"warning: {point}", style="yellow")
            show_plan(terminal, plans, selection, schedule, verbose=self._options.verbose)
        else:
            lines.more("validation.planned", **planned)
        is_blocked = any(blocker(p, plans) or any(d.refusal for d in p.drills) for p in plans)
        return not (is_blocked or any(audit.is_inconclusive for audit in audits.values()))

    def validate(self, *, resume: bool) -> tuple[Path, Result]:
        """Run the selected drills on all clusters, and return the output directory and the result.

        With ``resume`` (`--continue`), the most recent `raftfleet validate` is continued, and only
        its unfinished drills are run.
        """
        check_free_space(self._options.runs)
        for cluster in self._clusters if self._request.only else ():
            self._obtain_consent(cluster)
        with closing(self._workers):
            with signals_as_ctrl_c():
                if resume:
                    folder, validation = resume_validation(
                        self._options.runs, self._fixed_options()
                    )
                    has_work = self._runner.resume(folder, validation, self._clusters)
                else:
                    folder, validation = self._begin()
                    has_work = True
            self._announce(validation, resumed=resume)
            validation.baseline = self._baseline or validation.baseline
            write_validation(folder, validation)
            set_latest(folder)
            evaluate = Attempts(folder)
            self._runner.run(
                folder, validation, evaluate, self._drill_command, fail_fast=self._request.fail_fast
            )
        result = result_of(folder.name, validation, evaluate)
        export_verdicts(result, validation.drill_ids, self._exports())
        return folder, msgspec.structs.replace(result, already_complete=not has_work)

    def _obtain_consent(self, cluster: InventoryCluster) -> None:
        """Obtain consent for the drills of `--drill` here, because a worker has no terminal."""
        options = replace(
            self._options.for_group(cluster.group), keep=False, exports=ExportOptions()
        )
        with Session(options) as session:
            if session.consent.is_unrestricted:
                return
            steps = [drill.step(options.extra_vars) for drill in self._selection.drills]
            try:
                prepared = session.prepare(steps)
                session.preflight.check_watchdogs([playbook for _, playbook in prepared])
                session.obtain_consent(prepared)
            except (TaskError, UnreachableError) as error:
                # The survey reports other errors, and the other clusters are still validated.
                if isinstance(error, ConsentError) and error.risks:
                    raise

    def _exports(self) -> Exports:
        return Exports(msgspec.structs.replace(self._options.exports, metrics_port=None), PROJECT)

    def _begin(self) -> tuple[Path, Validation]:
        started, plans = self._clock.wall(), self._runner.survey(self._clusters)
        validation = Validation(
            level="custom" if self._request.only else self._request.level,
            started=started,
            clusters=plans,
            options=self._fixed_options(),
            needs_opt_in=dict(self._selection.offered_to(plans).needs_opt_in),
            drill_ids={d.name: d.id for d in self._selection.drills if d.id != d.name},
        )
        return make_run_folder(self._options.runs, "validate", self._clock), validation

    def _announce(self, validation: Validation, *, resumed: bool) -> None:
        """Show and export the audits before any drill starts, and show the expected duration."""
        with closing(self._exports()) as exports:
            for audit in filter(None, (plan.audit for plan in validation.clusters)):
                self._listener.audited(audit)
                exports.deliver_audit(audit)
        ready = [plan for plan in validation.clusters if not plan.problem]
        if not resumed and (seconds := expected_seconds(ready, Schedule(ready, self._parallel))):
            names = ", ".join(plan.name for plan in ready)
            self._listener.message("", f"validating {names}: about {duration(seconds)}")

    def _fixed_options(self) -> dict[str, str]:
        request = self._request
        return {
            **request.options,
            "--cluster": self._options.cluster or "",
            "--level": request.level,
            "--allow": ",".join(request.allowed),
            "--drill": " ".join(request.only),
            "--skip": " ".join(sorted(request.skipped)),
        }

    def _drill_command(self, cluster: str, drill: SuiteDrill) -> tuple[str, ...]:
        """Return the `raftfleet drill` command line that repeats one drill of the validation."""
        options = self._options
        name = str(drill.path) if str(drill.path) in self._request.only else listed_name(drill.name)
        words = ["raftfleet", "drill", name, "--cluster", cluster]
        words += [word for path in options.inventories for word in ("-i", str(path))]
        for key, value in drill.step(options.extra_vars).extra_vars.items():
            plain = isinstance(value, str | int) and " " not in str(value)
            words += ["-e", f"{key}={value}" if plain else json.dumps({key: value})]
        unread = variables_of_other_drills(drill.path)  # `raftfleet drill` would refuse them
        for text in self._request.extra_vars:
            given = {} if text.startswith("@") else extra_variables([text])
            if unread.isdisjoint(given):
                words += ["-e", text]
            elif read := {name: given[name] for name in given if name not in unread}:
                words += ["-e", json.dumps(read, default=str)]
        if risks := options.allowed_on(cluster):
            words += ["--allow", ",".join(risks)]
        for key, limit in options.limits.items():
            words += [f"--{key.replace('_', '-')}", limit.argument]
        return (*words, *given_options(sys.argv, (*CONNECTION, *PASSWORDS)))


def _selected_clusters(options: RunOptions) -> tuple[InventoryCluster, ...]:
    """Return all clusters of the inventory, or the one that `--cluster` or `raft_group` selects."""
    fleet = offline_fleet(options)
    names = [cluster.name for cluster in fleet.clusters]
    warn_about_unused_settings(fleet)
    if options.cluster is None and "raft_group" not in options.extra_vars and fleet.clusters:
        return fleet.clusters
    if fleet.cluster is None:
        raise UsageError(
            "the inventory has no cluster"
            + (f" in the inventory group {fleet.group!r}" if names else ""),
            hint=f"select one of {', '.join(names)} with `--cluster`"
            if names
            else "run `raftfleet init` to write an inventory, or set `raft_system` on the nodes' inventory group",
        )
    return (fleet.cluster,)
