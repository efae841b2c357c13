"""Creates the directories for raftfleet's runs and state, which ignore themselves in git."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["STATE_DIRECTORY", "ignore_in_git", "make_directory"]

STATE_DIRECTORY: Final = ".raftfleet"


def make_directory(path: Path) -> None:
    """Create a directory and its parents. If one of them is `.raftfleet`, git then ignores it."""
    path.mkdir(parents=True, exist_ok=True)
    for directory in (path, *path.parents):
        if directory.name == STATE_DIRECTORY:
            ignore_in_git(directory)
            return


def ignore_in_git(directory: Path) -> None:
    """Add a `.gitignore` for the whole directory. An existing file is the user's, and is kept."""
    with suppress(OSError), (directory / ".gitignore").open("x") as file:
        file.write("# Created by raftfleet. To commit these files, empty this one.\n*\n")
