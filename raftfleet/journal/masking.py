"""Masks passwords and decrypted ansible-vault values in the texts of journal events."""

from __future__ import annotations

from typing import Any, Final, TypeVar

from msgspec.structs import replace

from raftfleet.redaction import concealed, mask_concealed

from .events import Event

__all__ = ["masked_event"]

E = TypeVar("E", bound=Event)

# Identifiers, such as node names and statuses, stay intact, because checks compare them.
_FREE_TEXT: Final = frozenset(
    {
        "aborted", "argv", "examples", "hint", "item", "last_seen", "line", "message", "name",
        "play", "reason", "result", "template", "text",
    }
)  # fmt: skip


def masked_event(event: E) -> E:
    """Return a journal event with passwords and decrypted values masked in its free text."""
    if not concealed():
        return event
    names = _FREE_TEXT.intersection(event.__struct_fields__)
    return replace(event, **{name: _masked(getattr(event, name)) for name in names})


def _masked(value: Any) -> Any:
    if isinstance(value, dict):
        return {_masked_key(key): _masked(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return (tuple if isinstance(value, tuple) else list)(map(_masked, value))
    if isinstance(value, str | int) and not isinstance(value, bool):
        masked = mask_concealed(str(value))
        return value if masked == str(value) else masked
    return value


def _masked_key(key: Any) -> Any:
    """Mask secrets in a dictionary key of a task's result. Plain names such as `stdout` are kept."""
    return key if isinstance(key, str) and key.replace("_", "").isalpha() else _masked(key)
