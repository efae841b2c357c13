"""The headings under which `--help` and the reference list a command's options."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

import click

if TYPE_CHECKING:
    from collections.abc import Iterable

__all__ = ["add_option_sections", "by_section"]

_OWN: Final = "Options"
_SECTIONS: Final = {
    "Inventory": "--inventory --cluster --extra-vars --limit",
    "Limits (exceeding one fails the drill)": "--max-failover --max-outage --max-data-loss"
    " --max-exit --max-latency --max-recovery-time --fail-on-regression",
    "Audit and messaging": "--ignore-finding --no-audit --messaging --no-messaging",
    "Output": "--verbose --quiet --color --output --junit --json --markdown --runs --debug --help",
    "Metrics": "--textfile-dir --metrics-port --push-gateway --grafana-url"
    " --compact-metrics --stale-after --report-url",
    "Connection and passwords (as in Ansible)": "--user --connection --private-key --timeout --forks"
    " --ssh-common-args --ssh-extra-args --ask-pass --connection-password-file --ask-become-pass"
    " --become-password-file --ask-vault-pass --vault-password-file --vault-id",
}
_HEADING_OF: Final = {
    name: heading for heading, names in _SECTIONS.items() for name in names.split()
}


def by_section(parameters: Iterable[click.Parameter]) -> dict[str, list[click.Option]]:
    """Return the visible options by heading. The options that are specific to a command come first."""
    sections: dict[str, list[click.Option]] = {heading: [] for heading in (_OWN, *_SECTIONS)}
    for option in parameters:
        if isinstance(option, click.Option) and not option.hidden:
            heading = next(filter(None, map(_HEADING_OF.get, option.opts)), _OWN)
            sections[heading].append(option)
    return {heading: options for heading, options in sections.items() if options}


def add_option_sections(command: click.Command) -> None:
    """Make a command's `--help` list its options under headings, unless it has subcommands."""
    if not isinstance(command, click.Group):
        command.format_options = partial(_format, command)  # type: ignore[method-assign]


def _format(command: click.Command, ctx: click.Context, formatter: click.HelpFormatter) -> None:
    for heading, options in by_section(command.get_params(ctx)).items():
        with formatter.section(heading):
            records = filter(None, (option.get_help_record(ctx) for option in options))
            formatter.write_dl(records, col_max=22)
