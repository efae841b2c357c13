"""Detects misspelt variable names, which a drill would otherwise ignore silently.

For example, `-e victm=leader` would make the drill stop its default node instead of the leader.

Playbooks are free to use any variable name. A name is therefore rejected only if it resembles a
known drill variable and occurs in no file that the drill could read. The variables of the built-in
drills are known, so `raftfleet drill` rejects every other name for them.
"""

import difflib
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any, Final

from raftfleet.errors import SourceError, UsageError, nearest
from raftfleet.inventory import mark_of
from raftfleet.products import products_with
from raftfleet.shipped import shipped
from raftfleet.systems.unread_config import ASSUME_DEFAULTS
lazy from raftfleet.playbook import Playbook

from . import known_variables
from .time_limits import LIMITS

__all__ = [
    "MisnamedLimits",
    "check_settings",
    "is_read_below",
    "refuse_misspelt",
    "variables_of_other_drills",
]

_COMMON: Final = (*known_variables.LIMITS, *known_variables.WORKLOAD)
"""Variables that every drill reads."""

_CLUSTER: Final = (
    *known_variables.CLUSTER,
    *known_variables.SUPERVISION,
    *known_variables.CLIENTS,
    *known_variables.LOGS,
)
"""Variables that describe the cluster."""

_NO_VARIABLES: Final = "the drill has no variables of its own, only limits such as `max_outage`"

_SIMILARITY: Final = 0.88
"""The minimum similarity of a typo to a known name: about one wrong letter in ten.

The threshold is high because an inventory has many variables that are meant for other tools.
"""

_LOGIN_PREFIXES: Final = ("ansible_", "api_")
_UNLISTED: Final = ("allow_quorum_loss", ASSUME_DEFAULTS)
"""Further variables that every drill reads."""

_COMPUTED: Final = re.compile(r"""\bvars\[|\bvarnames\b|['"](ansible\.builtin\.)?vars['"]""")
"""Matches templates that look up variables by computed names, which a text search cannot find."""

_MENTION: Final = re.compile(r"(?:^|\s)#[^{\n]*$|`[\w.-]+`", re.MULTILINE)
"""Matches a comment without a template, and a name that a saved warning quotes."""

_VARIABLES: Final = re.compile(r"^  vars:\n((?:    .*\n)+)", re.MULTILINE)
_NAME: Final = re.compile(r"^    (\w+):", re.MULTILINE)

_SUFFIXES: Final = frozenset({"", ".cfg", ".ini", ".j2", ".json", ".py", ".sh", ".yaml", ".yml"})
_LARGEST_FILE: Final = 262_144
_MOST_FILES: Final = 2000


def refuse_misspelt(
    given: Mapping[str, Any],
    playbooks: Iterable[Playbook],
    *,
    system: str,
    folders: Iterable[Path],
    others: Iterable[str],
    strict: bool = False,
) -> Iterator[str]:
    """Raise `UsageError` if the name of a `-e` variable looks like a typo of a drill variable.

    A name is accepted if a text search finds it, because the drill may then use the variable. The
    search covers the directories of the user's playbooks, the directories ``folders``, and the
    strings ``others``.

    Two cases yield a warning instead of raising an error. The first is a variable that belongs to
    another built-in drill. The second is a variable from `-e @FILE`, because several drills can
    share such a file.

    With ``strict``, every typed variable that the built-in ``playbooks`` do not read is an error.
    """
    books = list(playbooks)
    defined = {name for book in books for play in book.plays for name in play.settings.variables}
    known = sorted(defined.union(_COMMON))
    built_in = all(book.directory == shipped("playbooks") for book in books)
    elsewhere = _built_in_variables() - {*known} if built_in else frozenset()
    # An upgrade can run the user's tasks.
    strict = strict and built_in and all("raft_upgrade" not in book.modules for book in books)
    products = [f"{name.replace('-', '_')}_" for name in (system, *products_with("audit.yml"))]
    prefixes = (*_LOGIN_PREFIXES, *products, *(() if strict else ("raft_",)))
    accepted = {*known, *known_variables.NAMES, *_UNLISTED}
    unknown = [name for name in given if name not in accepted and not name.startswith(prefixes)]
    misspelt = {
        name: close
        for name in unknown
        if (close := nearest(name, [*known, *elsewhere]))
        or (strict and getattr(mark_of(name), "file", "-e") == "-e")
    }
    if not misspelt:
        return
    texts = _texts({*(() if built_in else (book.directory for book in books)), *folders})
    if texts is None:
        return
    texts += [*others, *(str(value) for value in given.values() if "{{" in str(value))]
    computed = any(map(_COMPUTED.search, texts))
    for name, close in misspelt.items():
        if any(re.search(rf"\b{re.escape(name)}\b", text) for text in texts):
            continue
        mark = mark_of(name) or mark_of(given[name])
        names = ", ".join(f"`{variable}`" for variable in sorted(defined))
        available = f"the drill's variables are {names}" if names else _NO_VARIABLES
        hint = f"did you mean {close}?" if close in known else available
        if mark is not None and mark.file != "-e":
            if not _limit_meant_by(name):  # otherwise `MisnamedLimits` reports it
                yield f"{mark}: nothing in this drill reads `{name}`; {hint}"
        elif name in elsewhere and not strict:
            yield f"nothing in this drill reads `{name}`; {hint}"
        elif not computed:
            raise UsageError(f"nothing in this drill reads the variable `{name}`", hint=hint)


def check_settings(
    given: Mapping[str, Any],
    inventory: Iterable[Mapping[str, Any]],
    playbooks: Iterable[Playbook],
    folders: Iterable[Path],
) -> Iterator[str]:
    """Yield a warning for each misspelt raftfleet variable in the inventory or in `-e` (``given``).

    Two kinds of typo raise `UsageError` instead. The first is a misspelt limit such as
    `max_outage`, or `raft_forbid_faults`, because the drill would run without it. The second is a misspelt
    `raft_*` variable on the command line. Other names only get a warning, because they may belong
    to another tool.

    A name that the user's playbooks, roles or templates use is not considered a typo.
    """
    known = (*_COMMON, *_CLUSTER)
    extra = {name: value for name, value in given.items() if name.startswith("raft_")}
    variables = {name: value for host in (*inventory, extra) for name, value in host.items()}
    misspelt = {
        name: matches[0]
        for name in variables
        if name not in known
        and (matches := difflib.get_close_matches(str(name), known, n=1, cutoff=_SIMILARITY))
    }
    if not misspelt:
        return
    directories = {playbook.directory for playbook in playbooks} - {shipped("playbooks")}
    texts = [*(_texts({*directories, *folders}) or ()), *map(str, variables.values())]
    for name, close in misspelt.items():
        if _is_read(name, texts):
            continue
        mark = mark_of(name) or mark_of(variables[name])
        mark = None if mark and mark.file == "-e" else mark
        problem, hint = f"nothing reads the variable `{name}`", f"did you mean {close}?"
        if close in {*LIMITS.values(), "raft_forbid_faults"} or (name in extra and mark is None):
            raise SourceError(problem, mark, hint=hint) if mark else UsageError(problem, hint=hint)
        yield f"{mark}: {problem}; {hint}" if mark else f"{problem}; {hint}"


class MisnamedLimits:
    """Finds the variables that name a limit with a prefix or in another letter case.

    Such a name can belong to another tool, so it is never refused. It is not reported if a file
    under ``folders`` or a template in ``others`` reads it. ``warn`` is called once for each name.
    """

    def __init__(
        self,
        folders: Callable[[], Iterable[Path]],
        others: Iterable[str],
        warn: Callable[[str], None],
    ) -> None:
        self._folders = folders
        self._others = list(others)
        self._warn = warn
        self._warnings: dict[str, str] = {}

    def __call__(self, names: Iterable[str]) -> tuple[str, ...]:
        """Return a warning for each of these variable names that sets no limit, but resembles one."""
        meant = {name: limit for name in dict.fromkeys(names) if (limit := _limit_meant_by(name))}
        for name, limit in meant.items():
            if name not in self._warnings:
                self._warnings[name] = self._report(name, limit)
        return tuple(filter(None, map(self._warnings.get, meant)))

    def _report(self, name: str, limit: str) -> str:
        folders = {folder.resolve() for folder in self._folders()}
        texts = [*self._others, *(text for folder in folders for text in _texts([folder]) or ())]
        if _is_read(name, (_MENTION.sub("", text) for text in texts)):
            return ""
        text, mark = f"`{name}` sets no limit and is ignored; did you mean {limit}?", mark_of(name)
        self._warn(f"{mark}: {text}" if mark and mark.file != "-e" else text)
        return text


def _limit_meant_by(name: object) -> str:
    """Return the limit that a name such as `raft_max_outage` or `maxOutage` resembles, or ""."""
    letters = re.sub(r"[\W_]", "", str(name)).casefold()
    similar = (limit for limit in LIMITS.values() if letters.endswith(limit.replace("_", "")))
    return next((limit for limit in similar if limit != name), "")


def is_read_below(name: str, folders: Iterable[Path]) -> bool:
    """Return whether a file in one of the directories uses a variable other than by defining it."""
    return _is_read(name, (text for folder in folders for text in _texts([folder]) or ()))


def _is_read(name: str, texts: Iterable[str]) -> bool:
    """Return whether a text uses a variable other than by defining it."""
    use = re.compile(rf"\b{re.escape(name)}\b(?![\"']?\s*[:=](?!=))")
    return any(map(use.search, texts))


def variables_of_other_drills(playbook: Path) -> frozenset[str]:
    """Return the variables of built-in drills that a playbook, if it is built in, does not declare."""
    is_built_in = playbook.parent == shipped("playbooks")
    return _built_in_variables() - _declared_in(playbook) if is_built_in else frozenset()


@cache
def _built_in_variables() -> frozenset[str]:
    return frozenset().union(*map(_declared_in, shipped("playbooks").glob("*.yml")))


def _declared_in(playbook: Path) -> set[str]:
    blocks = _VARIABLES.findall(playbook.read_text(encoding="utf-8"))
    return {name for block in blocks for name in _NAME.findall(block)}


def _texts(folders: Iterable[Path]) -> list[str] | None:
    """Return the text of each file under ``folders``, or None if there are too many files to read.

    Hidden directories are skipped. Run directories are skipped too, because an earlier run may have
    recorded the same misspelt variable name.
    """
    texts, count = [], 0
    for folder in folders:
        for place, inner, names in os.walk(folder):
            if "journal.jsonl" in names:
                inner.clear()
                continue
            count += len(names)
            if count > _MOST_FILES:
                return None
            inner[:] = [name for name in inner if not name.startswith((".", "__"))]
            for path in (Path(place, name) for name in names):
                with suppress(OSError, UnicodeDecodeError):
                    if path.suffix in _SUFFIXES and path.stat().st_size <= _LARGEST_FILE:
                        texts.append(path.read_text(encoding="utf-8"))
    return texts
