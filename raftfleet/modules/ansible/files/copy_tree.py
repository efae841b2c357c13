"""Copies a directory tree for the `copy` module, from the controller or within the host."""

from __future__ import annotations

import posixpath
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import TaskError
from raftfleet.modules.on_host import OnHost, word
from raftfleet.playbook.module import Result, Status
from raftfleet.record import Record

from . import attributes
from .attributes import Attributes, apply_attributes
from .backup_and_validate import BackupAndValidate
from .content import HostFile
from .folders import make_folders
from .links import make_link
from .remote_file import look
from .search import EVERYTHING, checksums, find_files
from .selinux import refuse_context_of_many
from .write_file import write_file

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from .remote_file import Remote

__all__ = ["Tree", "copy_tree", "tree_here", "tree_there"]

_NEW_FOLDER: Final = "0755"


class Tree(Record, frozen=True):
    """A directory tree to copy. Paths are relative to its root, with parents before children.

    ``modes`` maps paths to permission bits, and the root has the path "". ``on_host`` is true if
    the source is on the host (`remote_src`).
    """

    name: str
    folders: tuple[str, ...]
    files: Mapping[str, Path | HostFile]
    links: Mapping[str, str]
    modes: Mapping[str, int]
    of_host: bool = False


def tree_here(source: Path, *, follow: bool) -> Tree:
    """Scan a directory on the controller. With ``follow``, symlinks are dereferenced.

    A symlink to one of its own parent directories is skipped, because it would form a loop.
    """
    found = list(_below(source, follow=follow, above=(source.resolve(),)))
    links = [path for path in found if path.is_symlink() and (not follow or not path.exists())]
    inside = sorted(set(found).difference(links))
    return Tree(
        source.name,
        tuple(str(path.relative_to(source)) for path in inside if path.is_dir()),
        {str(path.relative_to(source)): path for path in inside if path.is_file()},
        {str(path.relative_to(source)): str(path.readlink()) for path in sorted(links)},
        {str(path.relative_to(source)): path.stat().st_mode & 0o7777 for path in inside},
    )


def _below(folder: Path, *, follow: bool, above: tuple[Path, ...]) -> Iterator[Path]:
    for path in folder.iterdir():
        enter = path.is_dir() and (follow or not path.is_symlink())
        where = path.resolve() if enter else path
        if where in above:
            continue
        yield path
        if enter:
            yield from _below(path, follow=follow, above=(*above, where))


def tree_there(host: OnHost, top: Remote) -> Tree:
    """Scan a directory on the host."""
    path = top.path
    seen = find_files(host, path, EVERYTHING)
    if seen.skipped:
        where, why = next(iter(seen.skipped.items()))
        raise TaskError(f"cannot copy {path}: {where}: {why}")
    within = f"{path.rstrip('/')}/"
    found = {one.path.removeprefix(within): one for one in sorted(seen.found, key=_path)}
    regular = [one for one in found.values() if one.is_file]
    sums = checksums(host, regular, "sha1")
    if unread := next((one for one in regular if one.path not in sums), None):
        raise TaskError(f"cannot read {unread.path}")
    return Tree(
        posixpath.basename(path.rstrip("/")),
        tuple(name for name, one in found.items() if one.is_directory),
        {
            name: HostFile(one.path, sums[one.path]["checksum"], one.size)
            for name, one in found.items()
            if one.is_file
        },
        {name: _target(host, one.path) for name, one in found.items() if one.is_link},
        {"": top.mode & 0o7777, **{name: one.mode & 0o7777 for name, one in found.items()}},
        of_host=True,
    )


def _path(one: Remote) -> str:
    return one.path


def _target(host: OnHost, path: str) -> str:
    return host.ask(f"readlink -n -- {word(path)}", f"look at {path}").decode(
        "utf-8", "surrogateescape"
    )


def copy_tree(host: OnHost, tree: Tree, arguments: Mapping[str, Any]) -> Result:
    """Copy a tree to the host without removing any existing files.

    For a source on the controller, `mode` applies to the files. For a source on the host, it
    applies only to the top directory and the contents keep their modes, as in Ansible.
    """
    refuse_context_of_many(host, arguments)
    root = host.path(arguments["dest"]).rstrip("/") or "/"
    if not arguments["src"].endswith("/"):
        root = f"{root.rstrip('/')}/{tree.name}"
    if tree.of_host and not arguments["force"] and (now := look(host, root)) is not None:
        return Result(values={"src": arguments["src"], "dest": root, **now.values()})
    changed = False
    if tree.of_host:
        outer = arguments["dest"] if arguments["dest"].endswith("/") else posixpath.dirname(root)
        changed = _make_folder(host, host.path(outer), arguments, arguments["directory_mode"])
    changed |= _make_folder(
        host, root, arguments, tree.modes[""] if tree.of_host else arguments["directory_mode"]
    )
    for name in tree.folders:
        mode = tree.modes[name] if tree.of_host else arguments["directory_mode"]
        changed |= _make_folder(host, f"{root}/{name}", arguments, mode)
    for name, content in tree.files.items():
        target = f"{root}/{name}"
        if host.context.check_mode and changed and look(host, target) is None:
            continue
        result = write_file(
            host,
            content,
            target,
            _attributes(arguments, tree, name),
            force=arguments["force"],
            follow=arguments["follow"],
            safeguards=BackupAndValidate.of(arguments),
            usual=tree.modes[name] if tree.of_host else None,
        )
        changed |= result.status is Status.CHANGED
    for name, leads_to in tree.links.items():
        target = f"{root}/{name}"
        changed |= make_link(host, target, look(host, target), leads_to, force=True)[0]
    dest = f"{arguments['dest'].rstrip('/')}/"
    values: dict[str, Any] = {"src": arguments["src"], "dest": dest, "files": len(tree.files)}
    if tree.of_host and (now := look(host, root, follow=True)) is not None:
        mode = arguments["mode"]
        own, now = apply_attributes(
            host,
            now,
            Attributes(attributes.as_octal(tree.modes[""]) if mode == "preserve" else mode),
        )
        changed |= own
        values |= {"dest": dest if arguments["src"].endswith("/") else root, **now.values()}
    return Result(Status.CHANGED if changed else Status.OK, values=values)


def _attributes(arguments: Mapping[str, Any], tree: Tree, name: str) -> Attributes:
    """Return the attributes that a task sets on a file of the tree."""
    wanted = Attributes.of(arguments)
    if tree.of_host:
        return Attributes(None, wanted.owner, wanted.group)
    if wanted.mode != "preserve":
        return wanted
    return Attributes(attributes.as_octal(tree.modes[name]), wanted.owner, wanted.group)


def _make_folder(
    host: OnHost, folder: str, arguments: Mapping[str, Any], mode: str | int | None
) -> bool:
    now = look(host, folder, follow=True)
    if now is not None and not now.is_directory:
        raise TaskError(f"{folder} exists and is not a directory")
    if now is not None or host.context.check_mode:
        return now is None
    mode = _NEW_FOLDER if mode is None else mode
    make_folders(host, folder, Attributes(mode, arguments["owner"], arguments["group"]))
    return True
