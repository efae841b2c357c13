"""Mask secrets in `--diff` output, based on the names of variables.

The result of a `no_log` task is censored entirely (see `recorder`). A diff needs separate handling,
because a task without `no_log` can template a secret into a file.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import RaftfleetError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from raftfleet.playbook.templating import Scope

__all__ = ["HIDDEN", "is_secret_name", "masked", "masked_diff", "secret_values"]

HIDDEN: Final = "********"
_WORDS: Final = (
    r"pass(?:word|wd|phrase)?|passwords|secrets?|tokens?|credentials?|(?:private|api|access|secret|"
    r"signing|encryption|ssh)[_-]?keys?"
)
_NAME: Final = re.compile(rf"(?:^|[_\-.]|(?<=[a-z])(?=[A-Z]))(?i:{_WORDS})(?:[_\-.]\w*)?$")
_NO_SECRET: Final = re.compile(
    r"(?:file|path|dir|folder|name|length|size|ttl|id|url|type)s?$", re.IGNORECASE
)
# Matches name = value, name: value, "name": "value" and --name=value.
_ASSIGNMENT: Final = re.compile(
    r"""(?P<name>[\w.\-]+)(?P<between>["']?[ \t]*[:=][ \t]*)(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s,;}"']+)"""
)
_KEY: Final = re.compile(
    r"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----\n).*?(-----END [A-Z ]*PRIVATE KEY-----|\Z)"
)
_SHORTEST: Final = 3
# Standard keys of a registered result. They are not secret even if the result is.
_RESULT_KEYS: Final = frozenset(
    {"msg", "start", "end", "delta", "skip_reason", "ansible_loop_var", "state", "mode", "owner", "group"}
)  # fmt: skip
_NO_VALUES: Final = frozenset({"true", "false", "none", "null", "yes", "no"})


def is_secret_name(name: str) -> bool:
    """Return whether a name suggests a secret, such as `db_password` or `api_key`."""
    return _NAME.search(name) is not None and _NO_SECRET.search(name) is None


def secret_values(scope: Scope, hidden: Collection[str] = ()) -> tuple[str, ...]:
    """Return the values of all secrets among a task's variables, longest first.

    A value is secret if its variable name or dict key suggests so, or if its variable is listed in
    ``hidden``. Very short values are omitted, because masking them would corrupt unrelated text.
    """
    secrets: set[str] = set()
    for name in scope:
        if name.startswith("ansible_loop") or name in {"hostvars", "groups", "vars"}:
            continue
        with suppress(RaftfleetError, KeyError, TypeError, ValueError):
            secrets.update(_inside(scope[name], secret=name in hidden or is_secret_name(name)))
    return tuple(sorted(secrets, key=lambda value: (-len(value), value)))


def _inside(value: Any, *, secret: bool) -> Iterator[str]:
    if isinstance(value, Mapping):
        for key, part in value.items():
            plain = str(key) in _RESULT_KEYS
            yield from _inside(part, secret=(secret and not plain) or is_secret_name(str(key)))
    elif isinstance(value, list | tuple):
        for part in value:
            yield from _inside(part, secret=secret)
    elif secret and isinstance(value, str | int | float) and not isinstance(value, bool):
        text = str(value).strip()
        if len(text) >= _SHORTEST and text.lower() not in _NO_VALUES:
            yield text
            if "\n" in text:
                yield from (line for line in text.splitlines() if len(line.strip()) >= _SHORTEST)


def masked(value: Any, secrets: Collection[str]) -> Any:
    """Mask secrets in a string or in all strings of a value. Pass ``secrets`` longest first."""
    if isinstance(value, Mapping):
        return {key: masked(part, secrets) for key, part in value.items()}
    if isinstance(value, list | tuple):
        return [masked(part, secrets) for part in value]
    if not isinstance(value, str):
        return value
    for secret in secrets:
        value = value.replace(secret, HIDDEN)
    return _ASSIGNMENT.sub(_mask_assignment, _KEY.sub(rf"\g<1>{HIDDEN}\n\g<2>", value))


def masked_diff(diff: Any, secrets: Collection[str]) -> Any:
    """Mask the secrets in one or more diffs, and label lines whose secret changed."""
    if isinstance(diff, list | tuple):
        return [masked_diff(entry, secrets) for entry in diff]
    shown = masked(diff, secrets)
    if not isinstance(diff, Mapping):
        return shown
    before, after = diff.get("before"), diff.get("after")
    if isinstance(before, str) and isinstance(after, str):
        shown["after"] = _mark_new_lines(before, after, shown["after"])
    return shown


def _mark_new_lines(before: str, after: str, shown: str) -> str:
    """Label masked lines whose real content is new, because they would look unchanged."""
    real, lines = after.splitlines(keepends=True), shown.splitlines(keepends=True)
    if len(real) != len(lines):
        return shown  # a multi-line secret was collapsed into one line
    known = set(before.splitlines(keepends=True))
    return "".join(
        line if line == was or was in known else line.replace(HIDDEN, f"{HIDDEN} (new)", 1)
        for line, was in zip(lines, real, strict=True)
    )


def _mask_assignment(match: re.Match[str]) -> str:
    if not is_secret_name(match["name"].lstrip("-")):
        return match[0]
    quote = match["value"][0] if match["value"][0] in "\"'" else ""
    return f"{match['name']}{match['between']}{quote}{HIDDEN}{quote}"
