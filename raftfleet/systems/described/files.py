"""Loads YAML system descriptions (`systems/NAME.yml`), both the user's and the built-in ones."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.errors import UsageError
from raftfleet.inventory import load_yaml
from raftfleet.shipped import shipped

from .adapter import Described
from .reader import read_description

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

__all__ = ["described_file", "described_names", "shipped_file"]

_FOLDER = "systems"


def described_file(name: str, folders: Iterable[Path]) -> Described | None:
    """Return the adapter defined by `systems/NAME.yml` under ``folders``, or None if none exists.

    Raises `SourceError` if the file is invalid.
    """
    return _read(name, (folder / _FOLDER for folder in folders))


def shipped_file(name: str) -> Described | None:
    """Return the adapter defined by the built-in `config/systems/NAME.yml`, or None if none exists."""
    return _read(name, _shipped())


def described_names(folders: Iterable[Path]) -> set[str]:
    """Return the names of all systems defined in YAML files, whether built in or under ``folders``."""
    places = [*(folder / _FOLDER for folder in folders), *_shipped()]
    return {path.stem for place in places for path in place.glob("*.yml")}


def _read(name: str, places: Iterable[Path]) -> Described | None:
    path = next((path for place in places if (path := place / f"{name}.yml").is_file()), None)
    return Described(read_description(load_yaml(path=path), name)) if path else None


def _shipped() -> Iterator[Path]:
    try:
        yield shipped("config", _FOLDER)
    except UsageError:  # there are no built-in descriptions
        return
