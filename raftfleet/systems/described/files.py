"""Loads descriptions from `systems/NAME.yml` in a user's directories or in raftfleet itself."""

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
    """Load a system from a user's description file, or return None if there is no such file.

    Raises `SourceError` if the file is invalid.
    """
    return _read(name, (folder / _FOLDER for folder in folders))


def shipped_file(name: str) -> Described | None:
    """Load a system from a built-in description file, or return None if there is no such file."""
    return _read(name, _shipped())


def described_names(folders: Iterable[Path]) -> set[str]:
    """Return the names of all described systems."""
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
