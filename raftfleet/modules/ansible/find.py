"""The `find` module: lists the files that match a set of criteria."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from raftfleet.modules.base import TaskModule, arguments
from raftfleet.modules.on_host import OnHost
from raftfleet.playbook.module import Argument, Result

from .files.remote_file import SUMS, Remote
from .files.search import Contents, Filter, checksums, find_files
from .stat import described

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.playbook.module import ModuleContext

__all__ = ["Find"]


class Find(TaskModule):
    """Find files by name, type, size, age, mode or content.

    The host needs find(1). Results are filtered on the controller, so regular expressions have
    Python's syntax.

    Arguments:
        ``paths`` (list, required; aliases: path, name): the directories to search.
        ``patterns`` (list; alias: pattern): globs, one of which must match the file name.
        ``excludes`` (list; alias: exclude): globs that must not match the file name.
        ``use_regex`` (bool): the patterns are regular expressions, anchored at the start.
        ``file_type``: file (default), directory, link or any.
        ``recurse`` (bool): search subdirectories.
        ``depth`` (int): the maximum depth of a recursive search.
        ``hidden`` (bool): include names that start with a dot.
        ``follow`` (bool): follow symlinks to directories.
        ``size``: 10k means at least 10 KiB, and -10k at most. The units are b, k, m, g and t.
        ``age``: 2d means older than two days, and -2d newer. The units are s, m, h, d and w.
        ``age_stamp``: the timestamp that `age` uses: mtime (default), atime or ctime.
        ``contains``: a regular expression that must match at the start of a line.
        ``read_whole_file`` (bool): search for `contains` anywhere in the file.
        ``encoding``: the encoding for `contains` (default utf-8).
        ``mode``: octal or symbolic permissions.
        ``exact_mode`` (bool, default true): if false, any one bit of `mode` is a match.
        ``get_checksum`` (bool): include each file's checksum.
        ``checksum_algorithm``: md5, sha1 (default), sha224, sha256, sha384 or sha512.
        ``limit`` (int): stop after this many matches.

    Returns: files (sorted by depth and path, each with the basic fields of `stat`), matched,
    examined, skipped_paths (a mapping of path to reason), msg.

    Check mode: same as a normal run.
    Diff: not supported.
    Idempotence: full.
    """

    name = "find"
    arguments = arguments(
        paths=Argument("list", required=True, aliases=("path", "name")),
        patterns=Argument("list", default=(), aliases=("pattern",)),
        excludes=Argument("list", default=(), aliases=("exclude",)),
        use_regex=Argument("bool", default=False),
        file_type=Argument(choices=("file", "directory", "link", "any"), default="file"),
        recurse=Argument("bool", default=False),
        depth=Argument("int"),
        hidden=Argument("bool", default=False),
        follow=Argument("bool", default=False),
        size=Argument(),
        age=Argument(),
        age_stamp=Argument(choices=("mtime", "atime", "ctime"), default="mtime"),
        contains=Argument(),
        read_whole_file=Argument("bool", default=False),
        encoding=Argument(default="utf-8"),
        mode=Argument("mode"),
        exact_mode=Argument("bool", default=True),
        get_checksum=Argument("bool", default=False),
        checksum_algorithm=Argument(
            choices=SUMS, default="sha1", aliases=("checksum", "checksum_algo")
        ),
        limit=Argument("int"),
    )

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Return the files that match."""
        host = OnHost(context)
        wanted = Filter.of(arguments)
        contents = Contents.of(arguments)
        found: list[Remote] = []
        skipped: dict[str, str] = {}
        examined = 0
        for path in arguments["paths"]:
            seen = find_files(host, host.path(str(path)), wanted)
            examined += seen.examined
            skipped |= seen.skipped
            for one in sorted(seen.found, key=lambda one: (one.path.count("/"), one.path)):
                if len(found) == arguments["limit"]:
                    break
                if wanted.accepts(one, seen.now) and contents.match(host, one):
                    found.append(one)
        files: list[dict[str, Any]] = [described(one) for one in found]
        if arguments["get_checksum"]:
            sums = checksums(host, found, arguments["checksum_algorithm"])
            files = [one | sums.get(one["path"], {}) for one in files]
        msg = "All paths examined"
        if len(files) == arguments["limit"]:
            msg = "Limit of matches reached"
        if skipped:
            msg = "Not all paths examined, check warnings for details"
        values = {"files": files, "matched": len(files), "examined": examined}
        return Result(msg=msg, values={**values, "skipped_paths": skipped})
