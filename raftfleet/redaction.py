"""Masks secrets and escapes control characters in text for logs, journals and the terminal.

Secrets are recognised by a variable's name, such as `db_password`, or by syntax, such as
`password=...`. Values passed to `register_secrets` are masked in the debug log. Values passed to
`conceal` (login passwords and decrypted ansible-vault values) are masked in journals and errors
too. The output of `--diff` masks the secrets among the variables of its task.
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
    from collections.abc import Iterable, Iterator, Sequence

__all__ = [
    "HIDDEN",
    "conceal",
    "concealed",
    "escape_controls",
    "has_concealed",
    "is_secret_name",
    "mask_by_syntax",
    "mask_concealed",
    "redact",
    "register_secrets",
    "secrets_in",
    "without_secrets",
]

HIDDEN: Final = "********"
_WORDS: Final = (
    r"pass(?:word|wd|phrase)?|passwords|secrets?|tokens?|credentials?|(?:private|api|access|secret|"
    r"signing|encryption|ssh|unseal)[_-]?keys?|erlang[_-]?cookie"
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
_WHOLE_WORD: Final = 8  # a shorter concealed value is masked only where it is a whole word
_SECRET_ARGUMENT: Final = re.compile(
    r"(passw|secret|token|credential|private_key|api[_-]key|authorization|_pass(?=\W*[=:])).*",
    re.IGNORECASE | re.DOTALL,
)
_LOGIN: Final = re.compile(r"(^|//|=)[^\s/@:=]+:[^\s/@]+@")
_PASSWORD_SOURCE: Final = re.compile(r"--[a-z]+-pass(?:word)?-file|--vault-id")

_registered: set[str] = set()
_concealed: set[str] = set()


def is_secret_name(name: str) -> bool:
    """Return whether a name suggests a secret, such as `db_password` or `api_key`."""
    return _NAME.search(name) is not None and _NO_SECRET.search(name) is None


@lru_cache(maxsize=4096)
def _is_secret_in_log(name: str) -> bool:
    return is_secret_name(name) or _NAME_IN_LOG.search(name) is not None


def secrets_in(value: Any, *, secret: bool, for_log: bool = False) -> Iterator[str]:
    """Yield the secret strings in nested dicts and lists, such as the value of a `password` key.

    If ``secret`` is true, values count as secrets whatever their keys are. Very short values are
    omitted, because masking them would corrupt unrelated text.

    Set ``for_log`` if the secrets are to be masked in the debug log. This has two effects. A wider
    set of key names counts as secret. Mappings other than dicts are skipped, because some compute
    their values on access by querying the cluster.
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
    """Mask private keys and assignments such as `password=...` in text that `--diff` will show."""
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


def conceal(values: Iterable[str]) -> None:
    """Remember passwords or decrypted values, so that `mask_concealed` and `redact` mask them.

    Very short values are ignored, because masking them would corrupt unrelated text.
    """
    for text in secrets_in(list(values), secret=True):
        if text not in _concealed:
            _concealed.update(_encodings(text))


def concealed() -> tuple[str, ...]:
    """Return the passwords and decrypted ansible-vault values that this process has seen."""
    return tuple(_concealed)


def has_concealed(command: str) -> bool:
    """Return whether a shell command contains a password or a decrypted ansible-vault value."""
    unquoted = _without_quoting(command) if _concealed else ""
    return any(_without_quoting(secret) in unquoted for secret in tuple(_concealed))


def _without_quoting(text: str) -> str:
    return text.replace("'", "").replace('"', "").replace("\\", "")


def mask_concealed(text: str) -> str:
    """Mask the passwords and decrypted ansible-vault values that this process has seen."""
    return _mask_spans(text, _concealed_spans(text))


def _concealed_spans(text: str) -> Iterator[tuple[int, int]]:
    for secret in tuple(_concealed):
        if secret in text:
            pattern = re.escape(secret)
            if len(secret) < _WHOLE_WORD:
                pattern = rf"(?<![^\W_]){pattern}(?![^\W_])"
            yield from (match.span() for match in re.finditer(pattern, text))


def without_secrets(argv: Sequence[str]) -> tuple[str, ...]:
    """Return a command line with possible secrets masked, so that it is safe to record.

    Options that only name the source of a password, such as `--vault-password-file`, are kept.
    """
    return tuple(
        word
        if word == "--ask-vault-password"
        or _PASSWORD_SOURCE.fullmatch(word.partition("=")[0])
        or _PASSWORD_SOURCE.fullmatch(previous)
        else _LOGIN.sub(r"\1***@", _SECRET_ARGUMENT.sub(r"\1***", mask_concealed(word)))
        for previous, word in zip(["", *argv], argv, strict=False)
    )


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
    return _mask_spans(text, [*_secret_spans(text), *_concealed_spans(text)])


def _mask_spans(text: str, spans: Iterable[tuple[int, int]]) -> str:
    parts: list[str] = []
    position = 0
    for start, end in sorted(spans):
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
