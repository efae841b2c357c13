"""Finds the files that `raftfleet init` has written.

The project file is next to the user's inventory, and hidden so that Ansible skips it. It names the
inventory that it refers to, because the inventories of several environments can share a directory.
Releases up to 1.5.0 wrote a second Ansible inventory instead, whose first line names the user's.
Without an inventory, `init` writes a standalone one.
"""

from __future__ import annotations

import os
import re
import shlex
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from raftfleet.errors import UsageError
from raftfleet.inventory.load import PROJECT_FILE_KEY, is_project_file, load_inventory
from raftfleet.inventory.yaml_loader import load_yaml, read_text
from raftfleet.util.messages import warn_once

from .project_file import parse_project_file
from .raftfleet_toml import default_inventories, project_settings

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .ansible_cfg import AnsibleSettings

__all__ = [
    "STANDALONE",
    "TEMPORARY",
    "default_extension",
    "found_inventories",
    "has_own_inventory",
    "has_project_format",
    "is_found_with",
    "is_generated_inventory",
    "is_standalone",
    "relative_sources",
    "source_files",
    "unused_extensions",
    "with_extensions",
]

TEMPORARY: Final = ".raftfleet-init-"
"""The prefix of the inventories that exist only while a command runs."""
STANDALONE: Final = Path("hosts.yml")
"""The inventory that `raftfleet init HOST...` writes."""
_NAME: Final = "raftfleet"
_EXTENDS: Final = re.compile(r"^# Extends: (.*\S)", re.MULTILINE)
_GENERATED: Final = re.compile(r"^#.* discovered by raftfleet init\b", re.MULTILINE)
_PROJECT_KEY: Final = re.compile(rf"""^\W*{PROJECT_FILE_KEY}["']?\s*:\s*["']?\d""", re.MULTILINE)


def found_inventories(ansible: AnsibleSettings) -> Sequence[Path]:
    """Return the sources in which a command without `-i` looks for clusters.

    These are the default inventories. The standalone inventory in the current directory replaces
    those of Ansible if they define no cluster.
    """
    configured = default_inventories(ansible)
    if not is_standalone([STANDALONE]) or project_settings(Path()).inventory:
        return configured
    with suppress(UsageError):  # reported by the command
        inventory = load_inventory(with_extensions(configured))
        has_nodes = any("raft_system" in host.variables for host in inventory.hosts.values())
        if not (has_nodes or inventory.project_files or "raft" in inventory.groups):
            if has_own_inventory(ansible):
                warn_once(
                    f"using {STANDALONE}, because the inventory of ansible.cfg has no cluster"
                )
            return (STANDALONE,)
    return configured


def has_own_inventory(ansible: AnsibleSettings) -> bool:
    """Return whether the project configures an inventory, as opposed to Ansible's system-wide default."""
    return any(not path.is_relative_to("/etc/ansible") for path in default_inventories(ansible))


def with_extensions(inventories: Sequence[Path]) -> Sequence[Path]:
    """Return the inventory sources, followed by the files that `raftfleet init` wrote for them.

    A project file that is given alone is preceded by its sources.
    """
    paths = [*map(_renamed, inventories)]
    if len(paths) == 1 and has_project_format(paths[0]):
        return (*sorted(_extended_by(paths[0]) - {Path()}), *paths)
    given = {path.resolve() for path in paths}
    sources = {path: _extended_by(path) for path in unused_extensions(paths)}
    found = [path for path in sources if sources[path] <= given]
    # `-i DIRECTORY` includes the files in it, unless they are the inventories of several environments.
    inside = [p for p in sources if all({s, s.parent} & given for s in sources[p])]
    paths += found or (inside if len(inside) == 1 else [])
    for path in () if found or inside else filter(has_project_format, sources):
        if not all(source != Path() and source.exists() for source in sources[path]):
            warn_once(
                f"{path} is not used, because its key `inventory` names no existing inventory. "
                "Set that key to the path of the inventory, relative to the file"
            )
    return inventories if paths == [*inventories] else (*paths,)


def unused_extensions(inventories: Sequence[Path]) -> list[Path]:
    """Return the files next to the inventory sources that have `init`'s names, and are no source."""
    given = {path.resolve() for path in inventories}
    return [
        path
        for directory in dict.fromkeys(map(_directory, filter(os.path.exists, inventories)))
        for path in sorted([*directory.glob(f"{_NAME}*.yml"), *directory.glob(f".{_NAME}*.yml")])
        if not (path.name.startswith(TEMPORARY) or path.resolve() in given)
        and (path.name.startswith(".") or directory.resolve() not in given)
    ]


def default_extension(inventories: Sequence[Path]) -> Path:
    """Return the path for a new project file that refers to these sources."""
    last = inventories[-1]
    path = _directory(last) / f".{_NAME}.yml"
    # An existing file belongs to another inventory in the same directory.
    is_taken = path.exists() or Path() not in _extended_by(path.with_name(f"{_NAME}.yml"))
    return path.with_stem(f"{path.stem}-{last.stem}") if is_taken else path


def is_found_with(inventories: Sequence[Path], output: Path) -> bool:
    """Return whether commands will find the project file ``output`` if they are given its sources."""
    has_name = output.match(f"{_NAME}*.yml") or output.match(f".{_NAME}*.yml")
    is_beside = output.parent.resolve() in {_directory(path).resolve() for path in inventories}
    is_inside = output.parent in inventories and not output.name.startswith(".")
    return is_inside or (has_name and is_beside and bool(relative_sources(inventories, output)))


def source_files(inventories: Sequence[Path]) -> Iterator[Path]:
    """Yield the sources that are files, and the YAML files in those that are directories."""
    for source in inventories:
        yield from sorted(source.glob("[!.]*.yml")) if source.is_dir() else [source]


def is_standalone(inventories: Sequence[Path]) -> bool:
    """Return whether the only source is a complete inventory that `raftfleet init` wrote."""
    text = _text(inventories[0])[:4096] if len(inventories) == 1 else ""
    return bool(_GENERATED.search(text)) and not _EXTENDS.search(text)


def relative_sources(inventories: Sequence[Path], output: Path) -> list[str]:
    """Return the paths by which the file ``output`` refers to these sources, if all are files."""
    if not all(path.is_file() or path.is_dir() for path in inventories):
        return []
    return [os.path.relpath(path.resolve(), output.parent.resolve()) for path in inventories]


def has_project_format(path: Path) -> bool:
    """Return whether a file is meant as a project file, even if it is not valid."""
    return _PROJECT_KEY.search(_text(path)) is not None


def is_generated_inventory(path: Path) -> bool:
    """Return whether a file is an Ansible inventory that `raftfleet init` wrote."""
    text = _text(path)[:4096]
    return bool(_GENERATED.search(text) or _EXTENDS.search(text)) and not has_project_format(path)


def _renamed(path: Path) -> Path:
    """Return the hidden file for `-i raftfleet.yml`, which is the name that earlier releases used."""
    if not path.match(f"{_NAME}*.yml") or path.exists():
        return path
    hidden = path.with_name(f".{path.name}")
    return hidden if hidden.exists() else path


def _directory(source: Path) -> Path:
    return source if source.is_dir() else source.parent


def _text(path: Path) -> str:
    with suppress(OSError, UsageError):  # reported if the file is loaded
        if path.is_file():  # a pipe can be read only once
            return read_text(path, str(path))
    return ""


def _extended_by(path: Path) -> set[Path]:
    """Return the sources that a file extends. If it names none, the result matches no source."""
    sources: Sequence[Path] = ()
    if has_project_format(path):
        if is_project_file(document := load_yaml(path)):
            sources = parse_project_file(path, document).inventories
    elif comment := _EXTENDS.search(_text(path)[:4096]):
        with suppress(ValueError):
            sources = [path.parent / name for name in shlex.split(comment[1])]
    return {source.resolve() for source in sources} or {Path()}
