"""Checks the ACL users of clients, replicas and Sentinels."""

from __future__ import annotations

import re
from hashlib import sha256
from typing import TYPE_CHECKING, Final

from raftfleet.systems.facts.start import Json, change

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_ADMINISTRATIVE: Final = ("@admin", "@slow", "@dangerous")
_PROMOTION: Final = {
    "multi": ("@fast", "@transaction"),
    "slaveof": _ADMINISTRATIVE,  # `+replicaof` is a separate permission
    "config": ("config|rewrite", *_ADMINISTRATIVE),
    "client": ("client|kill", "@connection", *_ADMINISTRATIVE),
    "exec": ("@slow", "@transaction"),
}
"""The commands with which a Sentinel promotes a server, and the other ACL names that cover them."""
_ARGUMENTS: Final = {"slaveof": "no one", "config": "rewrite", "client": "kill type normal"}


def unusable_users(
    master_passwords: Mapping[str, Sequence[str]], passwords: Mapping[str, Sequence[str]]
) -> list[list[str]]:
    """Return each user of the master that cannot log in to this server, with the reason."""
    missing = [
        [user, "is missing or disabled"] for user in master_passwords if user not in passwords
    ]
    return missing + [
        [user, "has other passwords"]
        for user in sorted(master_passwords, key=str.lower)
        if user in passwords
        and passwords[user] != ["nopass"]
        and not {*master_passwords[user]} <= {*passwords[user]}
    ]


def locked_out_clients(
    clients: str, users: Mapping[str, str], unusable_users: Sequence[Sequence[str]]
) -> list[Json] | None:
    """Return the clients in the master's `CLIENT LIST` that could not log in to this server."""
    logins = set()
    for line in clients.splitlines():
        fields = dict(word.partition("=")[::2] for word in line.split())
        is_internal = "S" in fields.get("flags", "") or fields.get("name", "").startswith(
            "sentinel-"
        )
        if "user" in fields and not is_internal:
            logins.add((fields["addr"].rpartition(":")[0].strip("[]"), fields["user"]))
    # A connection that has not logged in is listed as `default`, even if that user is disabled.
    reasons = {
        user: "is missing or disabled" for _, user in logins if user not in {*users, "default"}
    }
    reasons |= {user: reason for user, reason in unusable_users}  # noqa: C416 - the pairs are lists
    remote = {login for login in logins if not re.match(r"127[.]|::1$|/", login[0])}
    # A client that rotates its credentials keeps the connections of the former user for a while.
    working = {address for address, user in remote if user in users and user not in reasons}
    entries: list[Json] = [
        {
            "name": f"{user}@{address}",
            "text": f"{user}@{address} is connected to the master, but here that user {reasons[user]}",
            "cause": "account",
            "certain": address not in working,
        }
        for address, user in sorted(remote)
        if user in reasons
    ]
    return entries if remote else None


def unsaved_users(
    users: Mapping[str, str],
    acl_file_users: Sequence[str] | None,
    text: str,
    next_arguments: Sequence[str],
) -> list[str]:
    """Return the users that are in neither the ACL file, the configuration nor the command line."""
    configured = re.findall(r'(?m)^\s*user\s+"?([^"\s]+)', text)
    saved = {"default", *(acl_file_users or ()), *configured, *next_arguments}
    return [user for user in users if user not in saved]


def _saved_passwords(rules: str) -> list[str]:
    """Return the passwords that ACL rules result in, in the form of `ACL LIST`."""
    passwords: set[str] = set()
    for rule in rules.split():
        hashed = f"#{sha256(rule[1:].encode()).hexdigest() if rule[0] in '<>' else rule[1:]}"
        if rule.lower() in {"nopass", "resetpass", "reset"}:
            passwords = {"nopass"} & {rule.lower()}
        elif rule[0] in ">#":
            passwords = passwords - {"nopass"} | {hashed}
        elif rule[0] in "<!":
            passwords.discard(hashed)
    return sorted(passwords)


def start_passwords(
    passwords: Mapping[str, Sequence[str]],
    acl_file_lines: Sequence[str] | None,
    next_config: Mapping[str, str],
    text: str,
) -> list[Json]:
    """Return the enabled users that have other passwords in the ACL file or in the configuration."""
    source = next_config.get("aclfile") or "the configuration"
    # `requirepass` also sets the password of `default`. Quoted rules are not interpreted.
    lines = [
        line.split(maxsplit=1)
        for line in acl_file_lines or re.findall(r"(?m)^[ \t]*user[ \t]+([^\"'\n]+)$", text)
        if line.split()[1:] and not (line.split()[0] == "default" and "requirepass" in next_config)
    ]
    saved = {name: _saved_passwords(rules) for name, rules in lines}
    return [
        {"name": name, "source": source, "password": saved[name]}
        for name in passwords
        if name in saved and saved[name] != passwords[name]
    ]


def start_changes(
    start_passwords: Sequence[Json], passwords: Mapping[str, Sequence[str]]
) -> list[Json]:
    """Return the users that would lose one of their passwords at the next start."""
    return [
        change(
            entry["name"],
            f"the user {entry['name']} has a password that is not in {entry['source']}",
            "the next start removes that password, and its clients are refused when this server is the master",
            "if the running passwords are correct, run `ACL SAVE` if the server has an `aclfile`, and otherwise "
            "`CONFIG REWRITE`. Copy the file first, because both commands overwrite edits that the server has not "
            "loaded. If the file is correct, set its passwords with `ACL SETUSER` once the clients use them",
            "restart",
        )
        for entry in start_passwords
        if entry["password"] != ["nopass"] and {*passwords[entry["name"]]} - {*entry["password"]}
    ]


def replication_login_error(
    replication_user: str, master_users: Mapping[str, str], live: Mapping[str, str]
) -> str:
    """Return why the master would refuse this server as a replica, or ""."""
    rules, password = master_users.get(replication_user), live.get("masterauth")
    if rules is None:
        return f"the user {replication_user} of `masteruser` does not exist on the master"
    if " nopass" in rules:
        is_refused = password and not live.get("masteruser")
        return "`masterauth` is set, but the servers have no password" if is_refused else ""
    if not password:
        return "`masterauth` is not set, but the servers require a password"
    if f"#{sha256(password.encode()).hexdigest()}" not in rules:
        return f"`masterauth` is not a password of the user {replication_user}"
    if not re.search("[+](psync|@all|@admin|@dangerous|@slow)", rules):
        return f"the user {replication_user} is not permitted to run PSYNC"
    return ""


def dry_runs(
    users: Mapping[str, str], sentinel_user: str, redis_user: str, version: str
) -> list[list[str]]:
    """Return the arguments of `ACL DRYRUN` for a promotion, or [] if the audit cannot use it."""
    names = ("acl", "acl|dryrun", "@all", *_ADMINISTRATIVE)
    if re.match("[1-6][.]", version) or not _permits(users.get(redis_user or "default", ""), names):
        return []
    return [[sentinel_user, name, *_ARGUMENTS.get(name, "").split()] for name in _PROMOTION]


def denied_to_sentinels(
    users: Mapping[str, str],
    sentinel_user: str,
    sentinel_version: str | None,
    dry_run_results: Sequence[str] | None,
) -> list[str]:
    """Return the commands of a promotion that the Sentinels' ACL user is not permitted to run.

    The server's own decision counts. Where it has given none, the user's rules are interpreted.
    """
    if sentinel_user not in users:
        return []
    commands = dict(_PROMOTION)
    if sentinel_version == "valkey 9.0.0":  # it adds FAILOVER ABORT to each promotion (valkey#2779)
        commands["failover"] = _ADMINISTRATIVE
    selectors = users[sentinel_user].replace(")", "").split(" (")
    permitted = {
        command: any(_permits(selector, (command, "@all", *names)) for selector in selectors)
        for command, names in commands.items()
    }
    for command, result in zip(_PROMOTION, dry_run_results or (), strict=False):
        if not result.startswith("-"):
            permitted[command] = result == "+OK"
    return [command for command in commands if not permitted[command]]


def _permits(selector: str, names: Sequence[str]) -> bool:
    """Return whether the last ACL rule that mentions one of ``names`` grants it."""
    signs = [rule[0] for rule in selector.split() if rule[0] in "+-" and rule[1:] in names]
    return signs[-1:] == ["+"]
