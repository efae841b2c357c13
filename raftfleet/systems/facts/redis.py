"""Computes the facts of `config/audit/redis.yml` about the configuration and the ACL users."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["config_error", "configured_settings", "denied_to_sentinels", "unlisted_directives"]

_NOT_SETTINGS: Final = ("include", "rename-command", "user", "loadmodule")
_OBSOLETE: Final = (
    "list-max-ziplist-entries",
    "list-max-ziplist-value",
    "lua-replicate-commands",
    "io-threads-do-reads",
    "dynamic-hz",
    "events-per-io-thread",
)
"""The former settings that newer servers accept and ignore."""
_SHOWN: Final = 30
_ADMINISTRATIVE: Final = ("@admin", "@slow", "@dangerous")
_PROMOTION: Final = {
    "multi": ("@fast", "@transaction"),
    "slaveof": ("replicaof", *_ADMINISTRATIVE),
    "config": ("config|rewrite", *_ADMINISTRATIVE),
    "client": ("client|kill", "@connection", *_ADMINISTRATIVE),
    "exec": ("@slow", "@transaction"),
}
"""The commands with which a Sentinel promotes a server, and the other ACL names that cover them."""


def configured_settings(next_lines: Sequence[Sequence[str]]) -> dict[str, str]:
    """Return the last value of each directive, under the name that Redis 5 and later use for it."""
    return {
        name.lower().replace("slave", "replica").replace("primary", "master"): value
        for name, value in next_lines
    }


def unlisted_directives(next_lines: Sequence[Sequence[str]], live: Mapping[str, str]) -> list[str]:
    """Return the configured settings that `CONFIG GET *` omits, apart from those of modules."""
    known = {*live, *_NOT_SETTINGS, *_OBSOLETE}
    names = dict.fromkeys(name.lower() for name, _ in next_lines)
    return [name for name in names if name not in known and "." not in name]


def config_error(
    unknown_directives: Sequence[str] | None,
    next_config: Mapping[str, str],
    compared_defaults: Mapping[str, str],
) -> str:
    """Return the reasons why the server would reject its configuration, or ""."""
    errors = [f"unknown directive {name[:_SHOWN]}" for name in unknown_directives or ()]
    errors += [
        f"{name} must be yes or no"
        for name, value in sorted(next_config.items())
        if compared_defaults.get(name) in {"yes", "no"} and value.lower() not in {"yes", "no"}
    ]
    return "; ".join(errors)


def denied_to_sentinels(
    users: Mapping[str, str], sentinel_user: str, sentinel_version: str | None
) -> list[str]:
    """Return the commands of a promotion that the Sentinels' ACL user is not permitted to run."""
    if sentinel_user not in users:
        return []
    commands = dict(_PROMOTION)
    if sentinel_version == "valkey 9.0.0":  # it adds FAILOVER ABORT to each promotion (valkey#2779)
        commands["failover"] = _ADMINISTRATIVE
    selectors = users[sentinel_user].replace(")", "").split(" (")
    return [
        command
        for command, names in commands.items()
        if not any(_permits(selector, (command, "@all", *names)) for selector in selectors)
    ]


def _permits(selector: str, names: Sequence[str]) -> bool:
    """Return whether the last ACL rule that mentions one of ``names`` grants it."""
    signs = [rule[0] for rule in selector.split() if rule[0] in "+-" and rule[1:] in names]
    return signs[-1:] == ["+"]
