"""Creates directories and their missing parents on a host."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.errors import TaskError
from raftfleet.modules.on_host import word

from .attributes import Attributes, apply_attributes
from .remote_file import look

if TYPE_CHECKING:
    from raftfleet.modules.on_host import OnHost

    from .remote_file import Remote

__all__ = ["make_folders"]


def make_folders(host: OnHost, path: str, wanted: Attributes) -> Remote:
    """Create a directory and its missing parents, applying the attributes to each new one."""
    made = None
    for folder in _missing(host, path.rstrip("/") or "/"):
        host.ask(f"mkdir -- {word(folder)} || [ -d {word(folder)} ]", f"create {folder}")
        made = look(host, folder)
        if made is None:
            raise TaskError(f"{folder} was removed right after it was created")
        made = apply_attributes(host, made, wanted)[1]
    if made is None:
        raise TaskError(f"{path} exists and is not a directory")
    return made


def _missing(host: OnHost, path: str) -> list[str]:
    """Return the directories of a path that do not exist yet, parents first."""
    line = (
        f'p={word(path)}; while [ ! -e "$p" ] && [ ! -L "$p" ]; do printf "%s\\0" "$p"; '
        "case $p in */*) p=${p%/*} ;; *) break ;; esac; p=${p:-/}; done"
    )
    output = host.ask(line, f"look at {path}").decode("utf-8", "surrogateescape")
    return [folder for folder in reversed(output.split("\0")) if folder]
