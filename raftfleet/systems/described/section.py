"""Reads typed values from a YAML system description, with errors that give the file and line."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import SourceError, nearest
from raftfleet.inventory.marked import MarkedDict, MarkedList, MarkedStr
from raftfleet.playbook.templating.check_syntax import (
    check_expression,
    check_names,
    check_template,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    from raftfleet.errors import Mark

__all__ = ["Section", "check_pattern", "check_templates_in", "checked_template"]

_BACKSLASH: Final = re.compile(r"\\(.)", re.DOTALL)
_ESCAPES: Final = frozenset("\\rnt'\"")


class Section:
    """A mapping in a YAML system description, with methods that read and validate its values.

    ``where`` is its dotted path, such as ``writes.read``, and ``known`` lists its valid keys.
    """

    def __init__(self, given: Any, where: str, known: Iterable[str], mark: Mark | None) -> None:
        self.where = where
        self.known = tuple(known)
        if not isinstance(given, dict):
            hint = f"valid keys: {', '.join(self.known)}" if self.known else None
            raise SourceError(f"{self} must be a mapping, not {_kind(given)}", mark, hint=hint)
        self.given = given if isinstance(given, MarkedDict) else MarkedDict(given, mark)
        self.mark = self.given.mark or mark
        for key in self.given:
            if key not in self.known:
                close = nearest(str(key), self.known)
                hint = f"did you mean {close}?" if close else f"valid keys: {', '.join(self.known)}"
                raise SourceError(
                    f"{key!r} is not a valid key of {self}", self.given.key_mark(key), hint=hint
                )

    def __str__(self) -> str:
        return self.where or "the description"

    def __contains__(self, key: str) -> bool:
        return self.given.get(key) is not None

    def __iter__(self) -> Iterator[str]:
        return iter(map(str, self.given))

    def at(self, key: str) -> Mark | None:
        """Return the file and line of a key's value."""
        return self.given.value_mark(key)

    def error(self, key: str, problem: str, hint: str | None = None) -> SourceError:
        """Return a `SourceError` that reports a ``problem`` with a key, at the line of its value."""
        return SourceError(f"{self.name_of(key)} {problem}", self.at(key), hint=hint)

    def name_of(self, key: str) -> str:
        """Return the dotted path of a key, such as ``writes.read``."""
        return f"{self.where}.{key}" if self.where else key

    def need(self, *keys: str) -> None:
        """Raise `SourceError` if any of the given keys is missing."""
        for key in keys:
            if key not in self:
                raise SourceError(f"{self} is missing the key `{key}`", self.mark)

    def section(self, key: str, known: Iterable[str]) -> Section:
        """Return the nested mapping under a key, or an empty section if the key is absent."""
        given = self.given[key] if key in self else {}
        return Section(given, self.name_of(key), known, self.at(key))

    def names(self, key: str) -> Section:
        """Return a nested YAML mapping whose keys the user chooses, such as the one under `variables`."""
        given = self.given.get(key)
        return self.section(key, map(str, given) if isinstance(given, dict) else ())

    def text(self, key: str, default: str = "") -> str:
        """Return a key's value as a string. Numbers are converted."""
        value = self.given.get(key)
        if value is None:
            return default
        if isinstance(value, bool | list | dict):
            raise self.error(key, f"must be a string, not {_kind(value)}")
        return value if isinstance(value, str) else MarkedStr(str(value), self.at(key))

    def switch(self, key: str) -> bool:
        """Return a key's boolean value, or False if the key is absent."""
        value = self.given.get(key, False)
        if not isinstance(value, bool):
            raise self.error(key, f"must be true or false, not {_kind(value)}")
        return value

    def word(self, key: str, known: Collection[str], default: str = "") -> str:
        """Return a key's value. Raises `SourceError` if the value is not listed in ``known``."""
        value = self.text(key, default)
        if value not in known and value != default:
            close = nearest(value, known)
            hint = f"did you mean {close}?" if close else f"known: {', '.join(known)}"
            raise self.error(key, f"has the unknown value {str(value)!r}", hint)
        return str(value)

    def texts(
        self,
        key: str,
        names: Collection[str] | None = None,
        from_mapping: Callable[[Any], str] | None = None,
    ) -> tuple[str, ...]:
        """Return a key's value as a tuple of strings. A single string counts as a list of one.

        If ``names`` is given, the strings are validated as templates that can use those variables.
        ``from_mapping`` converts an item that is a mapping, which is otherwise an error.
        """
        value = self.given.get(key)
        if value is None:
            return ()
        items = value if isinstance(value, list) else [value]
        if from_mapping:
            items = [from_mapping(item) if isinstance(item, dict) else item for item in items]
        marks = value.item_mark if isinstance(value, MarkedList) else lambda _: self.at(key)
        for index, item in enumerate(items):
            if isinstance(item, bool | list | dict) or item is None:
                raise SourceError(
                    f"{self.name_of(key)} must contain strings, not {_kind(item)}", marks(index)
                )
        texts = tuple(
            item if isinstance(item, str) else MarkedStr(str(item), marks(index))
            for index, item in enumerate(items)
        )
        return texts if names is None else tuple(checked_template(text, names) for text in texts)

    def pattern(self, key: str, groups: Collection[str] = ()) -> str:
        """Return the regular expression under a key.

        Raises `SourceError` if it is invalid or is missing a named capture group listed in
        ``groups``.
        """
        text = self.text(key)
        check_pattern(text, self.name_of(key), self.at(key))
        for group in groups:
            if group not in re.compile(text).groupindex:
                raise self.error(
                    key, f"is missing the named capture group `{group}`", f"write (?P<{group}>...)"
                )
        return text

    def template(self, key: str, names: Collection[str]) -> str:
        """Return a key's template, after checking that it uses only the variables in ``names``."""
        return checked_template(self.text(key), names)

    def expression(self, key: str, names: Collection[str]) -> str:
        """Return the Jinja expression under a key, wrapped in `{{ }}`, or "" if the key is absent.

        Raises `SourceError` if the expression uses a variable that is not in ``names``. In its
        string literals, the escapes for newline, carriage return, tab and backslash work as they do
        in Ansible conditions. Any other backslash is literal.
        """
        text = self.given.get(key)
        if text is None:
            return ""
        return self._wrapped(key, text, names)

    def expressions(self, key: str, names: Collection[str]) -> tuple[str, ...]:
        """Return the Jinja expression or list of expressions under a key, each wrapped in `{{ }}`."""
        return tuple(self._wrapped(key, text, names) for text in self.texts(key))

    def _wrapped(self, key: str, text: Any, names: Collection[str]) -> str:
        if isinstance(text, list | dict):
            raise self.error(key, f"must be an expression, not {_kind(text)}")
        if not isinstance(text, MarkedStr):
            text = MarkedStr(str(text), self.at(key))
        check_expression(text)
        check_names(text, names, expression=True)
        with_escapes = _BACKSLASH.sub(_escaped, text).replace(
            "\r", r"\r"
        )  # Jinja would drop a raw CR
        return MarkedStr(f"{{{{ {with_escapes} }}}}", text.mark)


def _escaped(match: re.Match[str]) -> str:
    return match[0] if match[1] in _ESCAPES else match[0].replace("\\", "\\\\")


def checked_template(text: str, names: Collection[str]) -> str:
    """Validate a Jinja template and return it unchanged.

    Raises `SourceError` if its syntax is invalid or it uses a variable that is not in ``names``.
    """
    if isinstance(text, MarkedStr):
        check_template(text)
        check_names(text, names)
    return text


def check_templates_in(value: Any, names: Collection[str]) -> None:
    """Validate every Jinja template in a nested mapping or list, as `checked_template` does."""
    for item in value.values() if isinstance(value, dict) else value:
        if isinstance(item, dict | list):
            check_templates_in(item, names)
        else:
            checked_template(item, names)


def check_pattern(text: str, where: str, mark: Mark | None) -> None:
    """Raise `SourceError` if a string is not a valid regular expression."""
    try:
        re.compile(text)
    except re.error as error:
        raise SourceError(f"{where} is not a valid regular expression: {error}", mark) from None


def _kind(value: Any) -> str:
    if value is None:
        return "null"
    names = {bool: "a boolean", list: "a list", dict: "a mapping"}
    return next((name for kind, name in names.items() if isinstance(value, kind)), repr(value))
