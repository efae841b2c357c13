"""One event, one line: how events are written as JSON and read without loss.

JSON has no infinity, so an open end of an `Interval` is written as null. Lines of a newer raftfleet
are read too: unknown fields are ignored, and an event of an unknown kind becomes an `UnknownEvent`.
"""

from __future__ import annotations

import functools
import math
from typing import Any, Union

import msgspec

from . import events
from .events import Event, UnknownEvent

__all__ = ["TRAFFIC", "Stamps", "decode", "decode_lines", "encode", "skim"]

TRAFFIC: tuple[type[Event], ...] = (events.StatusSeen, events.WriteEnded, events.ReadEnded)
"""The events that make up most of a journal: answers of polls, writes, and reads."""

_KINDS: dict[str, type[Event]] = {
    str(kind.__struct_config__.tag): kind
    for kind in vars(events).values()
    if isinstance(kind, type) and issubclass(kind, Event) and kind not in {Event, UnknownEvent}
}
_ENCODER = msgspec.json.Encoder()
_STAMPS = ("seq", "t", "u", "wall")


class Stamps(msgspec.Struct, frozen=True, tag_field="event", gc=False):
    """An event's number and time, without the rest of its line."""

    seq: int = 0
    t: float = 0.0


@functools.cache
def _decoder() -> msgspec.json.Decoder[Event]:
    """Return the decoder of all kinds; making it takes as long as reading hundreds of events."""
    every: Any = Union[tuple(_KINDS.values())]  # noqa: UP007 - the kinds are known only here
    return msgspec.json.Decoder(every)


@functools.cache
def _skimming_decoder() -> msgspec.json.Decoder[Event | Stamps]:
    kinds = (
        msgspec.defstruct(kind.__name__, [], bases=(Stamps,), tag=tag) if kind in TRAFFIC else kind
        for tag, kind in _KINDS.items()
    )
    every: Any = Union[tuple(kinds)]  # noqa: UP007 - as above
    return msgspec.json.Decoder(every)


def encode(event: Event) -> bytes:
    """Return an event as one line of JSON, without the line's end."""
    if isinstance(event, UnknownEvent):
        stamps = {name: getattr(event, name) for name in _STAMPS if getattr(event, name)}
        return _ENCODER.encode(_plain({"event": event.kind, **stamps, **event.fields}))
    try:
        return _ENCODER.encode(event)
    except (TypeError, ValueError):
        return _ENCODER.encode(_plain(msgspec.to_builtins(event, enc_hook=_as_text)))


def _as_text(value: object) -> str:
    """Return a value that JSON has no kind for; text that knows its place in a file is text too."""
    return str(value) if isinstance(value, str) else repr(value)


def _plain(value: object) -> object:
    """Return a value that JSON can hold: what came from a host may be anything.

    Bytes that were no text (lone surrogates) are shown as escapes, odd keys as text.
    """
    if isinstance(value, str):
        return value.encode("utf-8", "backslashreplace").decode()
    if isinstance(value, dict):
        return {str(_plain(str(key))): _plain(part) for key, part in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [_plain(part) for part in value]
    return value


def decode(raw: bytes) -> Event:
    """Return the event of a line; raise `msgspec.MsgspecError` when it is none."""
    try:
        return _decoder().decode(raw)
    except msgspec.ValidationError:
        return _decode_loosely(raw)


def decode_lines(raw: bytes) -> list[Event]:
    """Return the events of many lines at once; raise `msgspec.MsgspecError` when `decode` has to be asked for each."""
    return _decoder().decode_lines(raw)


def skim(raw: bytes) -> list[Event | Stamps]:
    """As `decode_lines`, with only the stamps of `TRAFFIC`, whose JSON is checked all the same."""
    return _skimming_decoder().decode_lines(raw)


def _decode_loosely(raw: bytes) -> Event:
    """Read what the strict decoder refuses: unknown kinds, and open intervals."""
    fields = msgspec.json.decode(raw)
    kind = fields.pop("event", None) if isinstance(fields, dict) else None
    if not isinstance(kind, str):
        raise msgspec.ValidationError("it is not an event")
    if kind not in _KINDS:
        stamps = {name: fields.pop(name) for name in _STAMPS if name in fields}
        return UnknownEvent(kind=kind, fields=fields, **stamps)
    opened = {name: _opened(value) for name, value in fields.items()}
    return msgspec.convert({"event": kind, **opened}, _KINDS[kind])


def _opened(value: object) -> object:
    """Give an interval written as ``[lo, null]`` its infinite end back."""
    if isinstance(value, list) and len(value) == 2 and value[1] is None:
        return [value[0], math.inf]
    return value
