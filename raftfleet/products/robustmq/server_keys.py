"""The schema of RobustMQ's server.toml, and validation of values against it.

The broker ignores unknown keys, so without raftfleet's warning a misspelt key would silently keep its
default.
"""

from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import cast

import msgspec

from raftfleet.errors import UsageError
from raftfleet.inventory.yaml_loader import load_yaml, plain

__all__ = ["UNKNOWN", "Key", "Value", "checked", "server_keys", "server_keys_data"]


@cache
def server_keys_data() -> dict[str, dict[str, object]]:
    """Return the raw content of `server-keys.yml`, which maps dotted keys to their attributes."""
    path = Path(__file__).with_name("server-keys.yml")
    loaded = plain(load_yaml(path))
    if not isinstance(loaded, dict) or not all(isinstance(v, dict) for v in loaded.values()):
        raise UsageError(
            f"{path}: must map keys to their attributes",
            hint=_REINSTALL,
        )
    return {str(key): dict(value) for key, value in loaded.items()}


type Value = str | int | float | bool | list[str] | dict[str, str]

# TOML's integers are signed 64-bit, even where the broker accepts larger ones.
_MAXIMUM = {"port": 0xFFFF, "u16": 0xFFFF, "u32": 0xFFFF_FFFF, "u64": 2**63 - 1}
_TEXTS = ("text", "directory", "file")
_LISTS = ("texts", "directories")
_REINSTALL = "this file is part of raftfleet; reinstall the package"
UNKNOWN = "unknown"
"""The kind of a key that is not in the schema."""
_KINDS = (*_MAXIMUM, *_TEXTS, *_LISTS, "bool", "float")


class Key(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The schema of one key in RobustMQ's server.toml.

    Attributes:
        name: The key with its section, such as ``log.log_path``.
        write: The value that raftfleet writes by default, or None to leave the key out.
        fixed: If users cannot set the key, the name of the setting that determines its value.
        agree: Whether all nodes must have the same value.
        choices: The values that the broker accepts.
        least: The minimum for a number.
    """

    name: str
    kind: str
    default: object = None
    write: Value | None = None
    choices: tuple[str, ...] = ()
    least: int = 0
    port: str = ""
    protocol: str = "tcp"
    role: str = ""
    fixed: str = ""
    secret: bool = False
    agree: bool = False


@cache
def server_keys() -> dict[str, Key]:
    """Return the schema of every server.toml key, by dotted name, in the file's order."""
    keys = {}
    for name, attributes in server_keys_data().items():
        try:
            key = msgspec.convert({"name": name, **attributes}, Key)
        except msgspec.ValidationError as error:
            raise UsageError(f"server-keys.yml: {name}: {error}", hint=_REINSTALL) from None
        if key.kind not in _KINDS:
            raise UsageError(f"server-keys.yml: {name}: unknown kind {key.kind!r}", hint=_REINSTALL)
        keys[name] = key
    return keys


@dataclass(frozen=True, slots=True)
class _InvalidValueError(Exception):
    expected: str


def checked(key: Key, value: object) -> Value:
    """Validate a value for a server.toml key, and return it.

    Raises `ValueError`, with a description of the valid values, if it is invalid.
    """
    try:
        return _checked(key, value)
    except _InvalidValueError as error:
        raise ValueError(f"must be {error.expected}, not {_shown(value)}") from None


def _checked(key: Key, value: object) -> Value:
    if key.kind == UNKNOWN:
        return cast("Value", _any(value))
    if key.kind == "bool":
        return _bool(value)
    if key.kind == "float":
        return _float(value)
    if key.kind in _LISTS:
        return _list(key, value)
    if key.kind in _TEXTS:
        return _text(key, value)
    return _integer(key, value)


def _any(value: object) -> object:
    if isinstance(value, dict):
        return {str(name): _any(inner) for name, inner in value.items()}
    if isinstance(value, list | tuple):
        return [*map(_any, value)]
    if not isinstance(value, str | int | float):
        raise _InvalidValueError("a value that TOML can represent")
    return value


def _bool(value: object) -> bool:
    if not isinstance(value, bool):
        raise _InvalidValueError("true or false")
    return value


def _float(value: object) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise _InvalidValueError("a number")
    return float(value)


def _integer(key: Key, value: object) -> int:
    least, most = (1 if key.kind == "port" else key.least), _MAXIMUM[key.kind]
    noun = "a port" if key.kind == "port" else "a whole number"
    if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= most:
        raise _InvalidValueError(f"{noun} from {least} to {most}")
    return int(value)


def _text(key: Key, value: object) -> str:
    if not isinstance(value, str):
        raise _InvalidValueError("a string")
    if key.choices and value not in key.choices:
        raise _InvalidValueError(f"one of {', '.join(key.choices)}")
    if key.kind != "text" and not value:
        raise _InvalidValueError("a path")
    return str(value)


def _list(key: Key, value: object) -> list[str]:
    if not isinstance(value, list | tuple) or not all(isinstance(v, str) for v in value):
        raise _InvalidValueError("a list of strings")
    if any(v not in key.choices for v in value if key.choices):
        raise _InvalidValueError(f"a list of {', '.join(key.choices)}")
    if key.kind == "directories" and not (value and all(value)):
        raise _InvalidValueError(
            "a list of at least one path (RobustMQ does not start with an empty list)"
        )
    return [str(v) for v in value]


def _shown(value: object) -> str:
    names = {str: "the string", bool: "the boolean", int: "the number", float: "the number"}
    for kind in (bool, str, int, float):
        if isinstance(value, kind):
            return f"{names[kind]} {value!r}"
    return {dict: "a mapping", list: "a list", type(None): "null"}.get(type(value), repr(value))
