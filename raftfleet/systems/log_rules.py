"""Reads and validates the log rules in `config/logs/<system>.yml`.

The file is a list of rules, and the first matching rule applies. The keys are documented in
`config/logs/robustmq.yml`.
"""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING, Any

import msgspec

from raftfleet.errors import SourceError, nearest
from raftfleet.inventory import load_yaml, mark_of
from raftfleet.inventory.yaml_errors import LOOKALIKE_SPACES, name_character
from raftfleet.journal.log_rules import LogRule, LogVerdict, LogWindow
from raftfleet.shipped import shipped

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from raftfleet.errors import Mark

__all__ = ["LEVELS", "load_log_rules", "read_log_rules"]

LEVELS = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR")
_KEYS = tuple(field.name for field in msgspec.structs.fields(LogRule))
_LISTS = {"levels": LEVELS, "during": tuple(LogWindow)}
_WITHOUT_EFFECT = ("before", "after", "after_cut", "by", "most")
"""Keys of earlier releases that restricted when a line was harmless. They are now ignored."""


@cache
def load_log_rules(system: str) -> tuple[LogRule, ...]:
    """Return a system's built-in log rules. Raises `SourceError` if the file is invalid."""
    return read_log_rules(shipped("config", "logs", f"{system}.yml"))


def read_log_rules(path: Path) -> tuple[LogRule, ...]:
    """Read log rules from a file. Raises `SourceError` with the location of any mistake."""
    loaded = load_yaml(path=path)
    if not isinstance(loaded, list) or not loaded:
        raise SourceError(f"{path}: wants a list of rules", mark_of(loaded))
    rules: dict[str, LogRule] = {}
    for given in loaded:
        rule = _rule(given)
        if rule.name in rules:
            raise SourceError(f"there are two rules {rule.name}", mark_of(given))
        rules[rule.name] = rule
    return tuple(rules.values())


def _rule(given: Any) -> LogRule:
    mark = mark_of(given)
    if not isinstance(given, dict):
        raise SourceError("a rule is a mapping", mark, hint=f"keys: {', '.join(_KEYS)}")
    given = {key: value for key, value in given.items() if key not in _WITHOUT_EFFECT}
    for key in given:
        _known(key, _KEYS, "key of a log rule", mark_of(key) or mark)
    for key in ("name", "judge"):
        if key not in given:
            raise SourceError(f"a rule wants {key}", mark)
    plain = {str(key): _value(str(key), value, mark) for key, value in given.items()}
    try:
        rule = msgspec.convert(plain, LogRule)
    except msgspec.ValidationError as error:
        raise SourceError(f"rule {given['name']}: {error}", mark) from None
    if not (rule.levels or rule.target or rule.message):
        raise SourceError(f"rule {rule.name} would match every line", mark)
    return rule


def _value(key: str, value: Any, mark: Mark | None) -> Any:
    at = mark_of(value) or mark
    if key in _LISTS:
        words = value if isinstance(value, list) else [value]
        for word in words:
            _known(word, _LISTS[key], f"word for {key}", mark_of(word) or at)
        return [str(word) for word in words]
    if key == "judge":
        _known(value, LogVerdict, "word for judge", at)
    if key == "message":
        _checked_expression(value, at)
    return value


def _checked_expression(value: Any, mark: Mark | None) -> None:
    try:
        re.compile(value)
    except TypeError:
        raise SourceError(f"message wants a text, not {value!r}", mark) from None
    except re.error as error:
        text = f"message is no regular expression: {error}"
        raise SourceError(text, mark) from None
    if odd := re.search(f"[{LOOKALIKE_SPACES}]", value):
        raise SourceError(
            f"message holds {name_character(odd[0])}, which logs do not",
            mark,
            hint=f"type an ordinary space; where it is meant, write \\u{ord(odd[0]):04x}",
        )


def _known(word: Any, known: Iterable[str], what: str, mark: Mark | None) -> None:
    names = [str(name) for name in known]
    if str(word) not in names:
        close = nearest(str(word), names)
        hint = f"did you mean {close}?" if close else f"known: {', '.join(names)}"
        raise SourceError(f"{word!r} is not a {what}", mark, hint=hint)
