"""Recognise secrets by name or syntax, and make text safe for a log or a terminal.

`--diff` masks the secrets among one task's variables. The debug log masks every secret that this
process has seen, which callers report with `register_secrets`.
"""

from __future__ import annotations

import base64
import json
import re
import urllib.parse
from collections.abc import Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = [
    "HIDDEN",
    "escape_controls",
    "is_secret_name",
    "mask_by_syntax",
    "redact",
    "register_secrets",
    "secrets_in",
]

HIDDEN: Final = "********"
_WORDS: Final = (
    r"pass(?:word|wd|phrase)?|passwords|secrets?|tokens?|credentials?|(?:private|api|access|secret|"
    r"signing|encryption|ssh)[_-]?keys?"
)
_NAME: Final = re.compile(rf"(?:^|[_\-.]|(?<=[a-z])(?=[A-Z]))(?i:{_WORDS})(?:[_\-.]\w*)?$")
_NO_SECRET: Final = re.compile(
    r"(?:file|path|dir|folder|name|length|size|ttl|id|url|type)s?$", re.IGNORECASE
)
# Further names that only the log masks, such as PGPASSWORD, MYSQL_PWD and requirepass.
_NAME_IN_LOG: Final = re.compile(
    r"(?:passw(?:or)?d|requirepass|sshpass|secret|token|[_\-]pwd?|auth|authorization|cookie)$",
    re.IGNORECASE,
)
# Matches name = value, name: value, "name": "value" and --name=value.
_ASSIGNMENT: Final = re.compile(
    r"""(?P<name>[\w.\-]+)(?P<between>["']?[ \t]*[:=][ \t]*)(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s,;}"']+)"""
)
# Matches the name of an assignment, or an option that is followed by a value.
_LABEL: Final = re.compile(
    r"""(?<![\w.\-])(?:(?P<name>[\w.\-]+)[\\"']*[ \t]*[:=]|(?P<option>--?[\w\-]+)[ \t])[ \t]*"""
)
_KEY: Final = re.compile(
    r"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----\n).*?(-----END [A-Z ]*PRIVATE KEY-----|\Z)"
)
_CREDENTIALS: Final = tuple(
    re.compile(pattern)
    for pattern in (
        r"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----).*",
        r"(://)[^\s/]+(?=@)",  # the user and password of a URL
        r"(://[^\s/:@]+:)[^\s@]{1,200}(?=@)",  # a password with a slash; bounded for speed
        r"""((?<!\S)(?:-u|--user)[ =]?["']?[^\s:]+:)\S+""",  # curl -u user:password
        r"(\b(?:Bearer|Basic) )\S+",
        r"()(?<![\w\-])eyJ[\w\-]+\.[\w.\-]+",  # a JSON Web Token
        r"(?i)(\b(?:identified by|password) +(?=['\"])).*",  # SQL
    )
)
# C0 and C1 controls except tab and newline, and characters that reorder or hide text.
_CONTROL: Final = re.compile(
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff\ud800-\udfff]"
)
_SHORTEST: Final = 3
# Standard keys of a registered result. They are not secret even if the result is.
_RESULT_KEYS: Final = frozenset(
    {"msg", "start", "end", "delta", "skip_reason", "ansible_loop_var", "state", "mode", "owner", "group"}
)  # fmt: skip
_NO_VALUES: Final = frozenset({"true", "false", "none", "null", "yes", "no"})

_registered: set[str] = set()


def is_secret_name(name: str) -> bool:
    """Return whether a name suggests a secret, such as `db_password` or `api_key`."""
    return _NAME.search(name) is not None and _NO_SECRET.search(name) is None


@lru_cache(maxsize=4096)
def _is_secret_in_log(name: str) -> bool:
    return is_secret_name(name) or _NAME_IN_LOG.search(name) is not None


def secrets_in(value: Any, *, secret: bool, for_log: bool = False) -> Iterator[str]:
    """Yield the secrets in nested data: values under a key such as `password`, as strings.

    If ``secret`` is true, all values count as secrets. Very short values are omitted, because
    masking them would corrupt unrelated text.

    ``for_log`` selects the rules for the debug log. They treat a longer list of key names as
    secret. They also skip mappings other than plain dicts, because reading a lazily computed
    mapping can send a request to the cluster.
    """
    if isinstance(value, dict if for_log else Mapping):
        is_secret = _is_secret_in_log if for_log else is_secret_name
        for key, part in value.items():
            inherited = secret and str(key) not in _RESULT_KEYS
            yield from secrets_in(part, secret=inherited or is_secret(str(key)), for_log=for_log)
    elif isinstance(value, list | tuple):
        for part in value:
            yield from secrets_in(part, secret=secret, for_log=for_log)
    elif secret and isinstance(value, str | int | float) and not isinstance(value, bool):
        text = str(value).strip()
        if len(text) >= _SHORTEST and text.lower() not in _NO_VALUES:
            yield text
            if "\n" in text:
                yield from (line for line in text.splitlines() if len(line.strip()) >= _SHORTEST)


def mask_by_syntax(text: str) -> str:
    """Mask private keys and the values of assignments such as `password=...`, for a diff."""
    return _ASSIGNMENT.sub(_mask_assignment, _KEY.sub(rf"\g<1>{HIDDEN}\n\g<2>", text))


def _mask_assignment(match: re.Match[str]) -> str:
    if not is_secret_name(match["name"].lstrip("-")):
        return match[0]
    quote = match["value"][0] if match["value"][0] in "\"'" else ""
    return f"{match['name']}{match['between']}{quote}{HIDDEN}{quote}"


def register_secrets(variables: Mapping[str, Any], *, secret: bool = False) -> None:
    """Remember the secrets among these variables, so that `redact` masks them from now on.

    A value counts as a secret if its name or dict key looks like `password` or `token`. If
    ``secret`` is true, all values count as secrets.
    """
    for text in secrets_in(dict(variables), secret=secret, for_log=True):
        if text not in _registered:
            _registered.update(_encodings(text))


def _encodings(text: str) -> set[str]:
    """Return the forms that a secret takes in a command line, a URL or an exception."""
    data = text.encode(errors="replace")
    return {
        text,
        text.replace("'", "'\"'\"'"),
        repr(text)[1:-1],
        repr(data)[2:-1],
        json.dumps(text)[1:-1],
        urllib.parse.quote(data),
        urllib.parse.quote_plus(data),
        base64.b64encode(data).decode().rstrip("="),
    }


def redact(text: str) -> str:
    """Mask registered secrets and anything that looks like a credential, for a log.

    After a name such as `password=` or `--token`, the rest of the line is masked, because nested
    shell quoting makes it impossible to tell where the value ends.
    """
    # All spans are found first, because masking one secret could hide the syntax of another.
    parts: list[str] = []
    position = 0
    for start, end in sorted(_secret_spans(text)):
        if start > position or not parts:
            parts += [text[position:start], HIDDEN]
        position = max(position, end)
    return "".join(parts) + text[position:]


def _secret_spans(text: str) -> Iterator[tuple[int, int]]:
    for secret in tuple(_registered):
        if secret in text:
            yield from (match.span() for match in re.finditer(re.escape(secret), text))
    for pattern in _CREDENTIALS:
        yield from ((match.end(1), match.end()) for match in pattern.finditer(text))
    for line in re.finditer(r".+", text):
        for match in _LABEL.finditer(text, *line.span()):
            if _is_secret_in_log((match["name"] or match["option"]).lstrip("-")):
                yield match.end(), line.end()
                break


def escape_controls(text: str) -> str:
    r"""Make text safe for a terminal by escaping control characters, such as ESC to ``\x1b``."""
    return _CONTROL.sub(_escaped, text.replace("\r\n", "\n"))


def _escaped(match: re.Match[str]) -> str:
    code = ord(match[0])
    return f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}"
