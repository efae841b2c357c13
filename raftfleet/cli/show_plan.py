"""Prints the plan of drills, for `drill --plan`."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from functools import partial

import click

from raftfleet.commands.drill_plan import make_plan
from raftfleet.judge.report import Terminal
from raftfleet.judge.report.audit import finding_line, unchecked_line
from raftfleet.session import RunOptions, Session, Step
from raftfleet.util.redaction import one_line
from raftfleet.util.suggestions import runnable
lazy from raftfleet.domain.audit import Audit

from .drill_heading import run_title, show_heading
from .json_option import print_json
from .plan_screen import audit_lines, note_lines, plan_json, step_table, summary_lines

__all__ = ["show_plan"]


def show_plan(options: RunOptions, steps: Sequence[Step], *, rehearse: bool) -> int:
    """Print the plan, and return its exit code. After an error, the notes so far are printed."""
    printed: list[str] = []
    show_notes = partial(_show_notes, printed, wrap=not options.verbose)
    with Session(options) as session, ExitStack() as after_error:
        after_error.callback(show_notes)
        prepared = session.prepare(steps)
        plans, audit, code, risks = make_plan(session, prepared, printed.append, rehearse=rehearse)
        after_error.pop_all()
        title = f"Plan: {run_title(session.fleet, prepared)}"
        show_heading(Terminal(), title, [step.path for step, _ in prepared])
        if options.verbose:
            printed += _finding_lines(audit)
            show_notes()
            click.echo("\n".join(step_table(plans, len(session.fleet.nodes))))
        else:
            click.echo("\n".join([*summary_lines(plans), *audit_lines(audit)]))
            show_notes()
            click.echo("Nothing was changed. Omit --plan to run it, or add -v to see every step.")
            printed += _finding_lines(audit)
        drills = [*map(plan_json, plans)]
        print_json({"drills": drills, "allow": risks, "notes": printed, "exit_code": code})
        return code


def _show_notes(notes: Sequence[str], *, wrap: bool) -> None:
    for note in (runnable(text, sys.argv) for text in notes):
        click.echo("\n".join(note_lines(note)) if wrap else note)


def _finding_lines(audit: Audit) -> Iterator[str]:
    """Yield a line for each finding of an audit, and one for its unchecked rules."""
    for finding in audit.findings:
        fix = "" if finding.accepted else f". Fix: {one_line(finding.short_fix)}"
        yield finding_line(finding) + fix
    if unchecked := unchecked_line(audit):
        yield unchecked
