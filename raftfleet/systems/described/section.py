"""Reads typed values from a YAML system description, with errors that give the file and line."""

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any, Final

from raftfleet.errors import Mark, SourceError
from raftfleet.inventory.marked import MarkedDict, MarkedList, MarkedStr
from raftfleet.inventory.settings_reader import SettingsReader, describe_value
lazy from raftfleet.playbook.templating.check_syntax import (
    check_expression,
    check_names,
    check_template,
)

__all__ = ["Section", "check_pattern", "check_templates_in", "checked_template"]

_BACKSLASH: Final = re.compile(r"\\(.)", re.DOTALL)
_ESCAPES: Final = frozenset("\\rnt'\"")


class Section(SettingsReader):
    """A mapping in a YAML system description, with methods that read and validate its values.

    ``where`` is its dotted path, such as ``writes.read``, and ``known`` lists its valid keys.
    """

    given: MarkedDict

    def __init__(self, given: Any, where: str, known: Iterable[str], mark: Mark | None) -> None:
        if isinstance(given, dict) and not isinstance(given, MarkedDict):
            given = MarkedDict(given, mark)
        super().__init__(given, where, tuple(known), mark, label=f"{where}.{{}}" if where else "{}")

    def __str__(self) -> str:
        return self.where or "the description"

    def __iter__(self) -> Iterator[str]:
        return iter(map(str, self.given))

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
            raise self.error(key, f"must be a string, not {describe_value(value)}")
        return value if isinstance(value, str) else MarkedStr(str(value), self.at(key))

    def word(self, key: str, known: Collection[str], default: str = "") -> str:
        """Return a key's value. Raises `SourceError` if the value is not listed in ``known``."""
        value = self.text(key, default)
        return str(value) if value == default else self.checked_word(key, value, known)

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
                    f"{self.name_of(key)} must contain strings, not {describe_value(item)}",
                    marks(index),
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
            raise self.error(key, f"must be an expression, not {describe_value(text)}")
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
