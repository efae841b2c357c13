"""The schema of RobustMQ's server.toml, and validation of values against it.

The broker ignores unknown keys, so without raftfleet's warning a misspelt key would silently keep its
default.
"""

from functools import cache
from pathlib import Path
from typing import NoReturn, cast

import msgspec

from raftfleet.inventory.yaml_loader import load_yaml, plain

__all__ = ["UNKNOWN", "Key", "Value", "checked", "server_keys"]


type Value = str | int | float | bool | list[str] | dict[str, str]

# TOML's integers are signed 64-bit, even where the broker accepts larger ones.
_MAXIMUM = {"port": 0xFFFF, "u16": 0xFFFF, "u32": 0xFFFF_FFFF, "u64": 2**63 - 1}
_TEXTS = ("text", "directory", "file")
_LISTS = ("texts", "directories")
UNKNOWN = "unknown"
"""The kind of a key that is not in the schema."""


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
    schema = cast(
        "dict[str, dict[str, object]]",
        plain(load_yaml(Path(__file__).with_name("server-keys.yml"))),
    )
    return {name: msgspec.convert({"name": name, **schema[name]}, Key) for name in schema}


def checked(key: Key, value: object) -> Value:
    """Validate a value for a server.toml key, and return it.

    Raises `ValueError`, with a description of the valid values, if it is invalid.
    """
    if key.kind == UNKNOWN:
        return cast("Value", _any(value))
    if key.kind == "bool":
        return value if isinstance(value, bool) else _refuse(value, "true or false")
    if key.kind in _LISTS:
        return _list(key, value)
    if key.kind in _TEXTS:
        return _text(key, value)
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if key.kind == "float":
        return float(cast("float", value)) if is_number else _refuse(value, "a number")
    least, most = (1 if key.kind == "port" else key.least), _MAXIMUM[key.kind]
    if is_number and isinstance(value, int) and least <= value <= most:
        return int(value)
    noun = "a port" if key.kind == "port" else "a whole number"
    return _refuse(value, f"{noun} from {least} to {most}")


def _refuse(value: object, expected: str) -> NoReturn:
    raise ValueError(f"must be {expected}, not {_shown(value)}")


def _any(value: object) -> object:
    if isinstance(value, dict):
        return {str(name): _any(inner) for name, inner in value.items()}
    if isinstance(value, list | tuple):
        return [*map(_any, value)]
    if not isinstance(value, str | int | float):
        _refuse(value, "a value that TOML can represent")
    return value


def _text(key: Key, value: object) -> str:
    if not isinstance(value, str):
        _refuse(value, "a string")
    if key.choices and value not in key.choices:
        _refuse(value, f"one of {', '.join(key.choices)}")
    if key.kind != "text" and not value:
        _refuse(value, "a path")
    return str(value)


def _list(key: Key, value: object) -> list[str]:
    if not isinstance(value, list | tuple) or not all(isinstance(v, str) for v in value):
        _refuse(value, "a list of strings")
    if any(v not in key.choices for v in value if key.choices):
        _refuse(value, f"a list of {', '.join(key.choices)}")
    if key.kind == "directories" and not (value and all(value)):
        _refuse(value, "a list of at least one path (RobustMQ does not start with an empty list)")
    return [str(v) for v in value]


def _shown(value: object) -> str:
    names = {str: "the string", bool: "the boolean", int: "the number", float: "the number"}
    for kind in (bool, str, int, float):
        if isinstance(value, kind):
            return f"{names[kind]} {value!r}"
    return {dict: "a mapping", list: "a list", type(None): "null"}.get(type(value), repr(value))
