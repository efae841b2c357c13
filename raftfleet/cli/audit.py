"""`raftfleet audit`: finds what would not survive an ordinary incident, and changes nothing."""

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import click
import msgspec

from raftfleet.errors import ExitCode, UsageError
from raftfleet.util.directories import write_private
lazy from raftfleet.commands.audit import audit_again, audit_clusters
lazy from raftfleet.commands.audit_plan import audit_plan
lazy from raftfleet.commands.init.audit import audit_hosts
lazy from raftfleet.commands.refused_drills import with_refused_drills
lazy from raftfleet.commands.unlisted_clusters import warn_about_unlisted_clusters
lazy from raftfleet.domain.audit import Audit
lazy from raftfleet.judge.report import Terminal
lazy from raftfleet.judge.report.audit import audit_junit, audit_markdown, show_audits
lazy from raftfleet.judge.report.audit_file import audit_json, read_audits
lazy from raftfleet.judge.results.exports import Exports
lazy from raftfleet.project.fleet import offline_fleet
lazy from raftfleet.project.options import PROJECT, RunOptions
lazy from raftfleet.session import ExportOptions
lazy from raftfleet.util.redaction import escape_controls, mask_concealed

from .json_option import json_or_file_option, print_json, refuse_json, wants_json
from .options import PUSH_GATEWAY, STALE_AFTER, TEXTFILE_DIR, SharedOptions, shared_options

_FILE = click.Path(path_type=Path, dir_okay=False)


@click.command("audit")
@click.argument("hosts", nargs=-1, metavar="[HOST]...")
@shared_options
@json_or_file_option
@click.option("--junit", type=_FILE, help="Write the result to this file as JUnit XML.")
@click.option("--markdown", type=_FILE, help="Write the result to this file as Markdown.")
@click.option(
    "--from",
    "stored",
    type=click.Path(path_type=Path, dir_okay=False, exists=True),
    help="Apply the rules to the facts in a file that --json wrote. No host is contacted.",
)
@click.option(
    "--plan",
    is_flag=True,
    help="Print every command, query and connection that the audit can use, with its user. No host is contacted. -v adds the source of the scripts.",
)
@click.option(
    "--strict",
    is_flag=True,
    help="Exit with 6 if any cluster or rule could not be checked, unless the rule is out of scope.",
)
@TEXTFILE_DIR
@PUSH_GATEWAY
@STALE_AFTER
def command(
    shared: SharedOptions,
    hosts: tuple[str, ...],
    stored: Path | None,
    textfile_dir: Path | None,
    push_gateway: str | None,
    stale_after: float | None,
    *,
    json_file: str | None,
    plan: bool,
    strict: bool,
    **files: Path | None,
) -> int:
    """Find what would not survive a crash, a reboot, the loss of a host or zone, or two more weeks.

    The audit only reads, so it can run in production. It takes no lock, writes no key, signals no
    process and leaves no file on the hosts. Rules that need a missing privilege are listed as
    unchecked. A long output has only the evidence of warnings. -v adds their fixes, the refused
    drills, the rules that passed, and those that do not apply. The last line says INCOMPLETE if a
    node could not be read, or if more than a tenth of the rules could not be checked.

    With HOST, the clusters on those hosts are discovered as by `raftfleet init`, and no inventory is
    needed. Otherwise every cluster of the inventory is audited, or the one that --cluster selects.
    A warning names each cluster on the inventory's hosts that the file of `init` does not list.

    The exit code is 3 if there is a critical finding that has not been accepted. Otherwise it is 250
    if an error in raftfleet kept a rule from being checked, 4 if a node could not be reached or
    denied access to its status, and 6 if the audit is INCOMPLETE and `accepted_findings` has no entry
    for `incomplete-audit`. With --strict, any unchecked rule causes 6.
    """
    files["json"] = _json_path(json_file, hosts)
    _check_options(shared, files, from_file_and_hosts=bool(stored and hosts))
    if plan:
        refuse_json("--plan")
        _show_plan(shared, hosts, {"from": stored, **files})
        return ExitCode.PASSED
    exports = Exports(
        ExportOptions(
            textfile_dir=textfile_dir, push_gateway=push_gateway, stale_after=stale_after
        ),
        PROJECT,
    )
    audits, notes = _audits(shared, hosts, stored)
    show_audits(Terminal(), audits, verbose=bool(shared.verbose), omitted=notes)
    for audit in audits:
        exports.deliver_audit(audit)
    _write(audits, files, {"json": audit_json, "junit": audit_junit, "markdown": audit_markdown})
    if wants_json():
        print_json(msgspec.Raw(audit_json(audits)))
    if any(audit.fails for audit in audits):
        return ExitCode.DRILL_FAILED
    if any(audit.internal_errors for audit in audits):
        return ExitCode.DEFECT
    if any(audit.facts.errors for audit in audits):
        return ExitCode.UNREACHABLE
    has_gaps = notes or any(audit.unchecked_in_scope for audit in audits)
    is_inconclusive = (strict and has_gaps) or any(audit.is_inconclusive for audit in audits)
    return ExitCode.INCONCLUSIVE if is_inconclusive else ExitCode.PASSED


def _json_path(name: str | None, hosts: Sequence[str]) -> Path | None:
    """Return the file after `--json`, with a warning if it was probably meant as a host."""
    if name and hosts and "json" not in name.lower() and "/" not in name:
        advice = "To print the JSON instead, put --json after the hosts"
        click.echo(f"warning: --json takes {name} as a file, not as a host. {advice}", err=True)
    return Path(name) if name else None


def _check_options(
    shared: SharedOptions, files: Mapping[str, Path | None], *, from_file_and_hosts: bool
) -> None:
    if shared.limit:
        raise UsageError(
            "`raftfleet audit` compares all nodes of a cluster, so --limit cannot be used with it",
            hint="leave out --limit. To select one of several clusters, use --cluster NAME",
        )
    if from_file_and_hosts:
        raise UsageError("--from cannot be used with hosts", hint="leave out one of the two")
    for option, path in files.items():
        if path and not os.access(path if path.exists() else path.parent, os.W_OK):
            raise UsageError(
                f"--{option}: cannot write {path}",
                hint="pass a file in a directory that exists and is writable",
            )


def _audits(
    shared: SharedOptions, hosts: Sequence[str], stored: Path | None
) -> tuple[list[Audit], list[str]]:
    """Return the audits, and a message for each discovered cluster that was left out."""
    options = shared.for_session("audit", localhost=True, keep=False, read_only=True)
    if stored:
        return [audit_again(audit, options) for audit in read_audits(stored)], []
    if not _needs_discovery(shared, hosts, options):
        audits = audit_clusters(options, finish=with_refused_drills)
        warn_about_unlisted_clusters(options)
        return audits, []
    return audit_hosts(options, hosts, shared.connection_variables())


def _show_plan(
    shared: SharedOptions, hosts: Sequence[str], files: Mapping[str, Path | None]
) -> None:
    if given := [option for option, path in files.items() if path]:
        raise UsageError(f"--plan cannot be used with --{given[0]}", hint="leave out one of them")
    options = shared.for_session("audit", localhost=True, keep=False, read_only=True)
    searched = hosts if _needs_discovery(shared, hosts, options) else None
    lines = audit_plan(options, searched, verbose=bool(shared.verbose))
    click.echo("\n".join(escape_controls(mask_concealed(line)) for line in lines))


def _needs_discovery(shared: SharedOptions, hosts: Sequence[str], options: RunOptions) -> bool:
    """Return whether the clusters have to be discovered, and drop an inventory that does not apply."""
    if shared.names_destinations(hosts, options):
        options.inventories = ()  # also ignore the default inventory from ansible.cfg
    elif not options.inventories:
        raise UsageError(
            "no hosts were given",
            hint="name the cluster's hosts, as in `raftfleet audit db1 db2 db3`, or pass -i INVENTORY",
        )
    if hosts:
        return True
    fleet = offline_fleet(replace(options, cluster=None))
    return not (fleet.clusters or fleet.hosts)


def _write(
    audits: Sequence[Audit],
    files: Mapping[str, Path | None],
    formats: Mapping[str, Callable[[Sequence[Audit]], str]],
) -> None:
    for option, path in files.items():
        try:
            if path:
                write_private(path, formats[option](audits))
        except OSError as error:
            raise UsageError(f"--{option}: cannot write {path}: {error.strerror}") from None
