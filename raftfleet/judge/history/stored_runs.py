"""Adds run directories to a history: those of earlier releases, and those that could not add themselves."""

import glob
import hashlib
import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from raftfleet.errors import JournalError
from raftfleet.journal import list_runs, read_journal
from raftfleet.journal.events import RunStarted
from raftfleet.journal.reader import JOURNAL
from raftfleet.journal.run_folder import SUMMARY
from raftfleet.journal.run_order import Arrival
from raftfleet.judge.verdict import judge

from .database import HistoryError, HistoryLockedError, brief_lock_waits, history_path, transaction
from .extract import entries_of
from .writer import add_entries
lazy from .model import Entry

__all__ = [
    "abandoned_runs",
    "defer",
    "forget_deferred",
    "import_or_warn",
    "import_runs",
    "mark_unfinished",
    "run_directories",
]

_ABANDONED_AFTER: Final = 600.0
"""The seconds without a journal event after which an unfinished run counts as killed."""


def run_directories(folder: Path) -> Iterator[Path]:
    """Yield ``folder`` if it is a run directory, and otherwise the run directories below it."""
    # `import_runs` reports an unreadable directory, such as the run of another user.
    is_unreadable = folder.is_dir() and not os.access(folder, os.R_OK | os.X_OK)
    if is_unreadable or any(folder.glob(f"{JOURNAL}*")):
        yield folder
    else:
        for child in list_runs(folder):
            yield from run_directories(child)


def import_runs(path: Path, folders: Iterable[Path], warn: Callable[[str], None]) -> int:
    """Add the run directories that the history is missing, and return the number of new runs.

    A journal that cannot be read is reported to ``warn``. Raises `HistoryError`.
    """
    with transaction(path) as database:
        rows = database.execute(
            "SELECT name, json_extract(run, '$.directory') AS path FROM runs "
            "WHERE path NOT IN unfinished"
        )
        # A directory with another name, such as an unpacked artifact, can hold a new run by now.
        known = {directory for name, directory in rows if directory and directory.endswith(name)}
    known -= {*_deferred(path)}
    missing = [folder for folder in folders if str(folder.resolve()) not in known]
    entries: list[Entry] = []
    for folder in missing:
        try:
            if folder.exists():
                journal = read_journal(folder)
                if not journal.of(RunStarted):
                    warn(f"{folder}: the journal is empty or damaged")
                entries += entries_of(
                    judge(journal), journal, folder if folder.is_dir() else folder.parent
                )
        except JournalError as error:
            warn(f"{folder} was not added to the history: {error.message}")
        except OSError as error:
            warn(f"{folder} was not added to the history: {error.strerror}")
    is_needed = entries or (missing and path.exists())
    added = add_entries(path, entries, missing, Arrival(time.time())) if is_needed else 0
    forget_deferred(path, missing)
    return added


def import_or_warn(folders: Iterable[Path], warn: Callable[[str], None]) -> None:
    """Add run directories to the history, for a command that has to continue if that fails."""
    try:
        import_runs(history_path(), folders, warn)
    except HistoryError as error:
        warn(str(error))


def mark_unfinished(path: Path, folder: Path) -> None:
    """Note that a run has started, so that a later run can add it if it is killed."""
    try:
        with brief_lock_waits(), transaction(path, write=True) as database:
            directory = str(folder.resolve())
            database.execute("INSERT OR IGNORE INTO unfinished VALUES (?)", (directory,))
    except HistoryLockedError:
        defer(path, folder)


def defer(path: Path, folder: Path) -> None:
    """Create a link to a run beside a locked history, so that a later run can add it."""
    with suppress(OSError):  # `raftfleet history import` can still add the run
        _link(path, folder).symlink_to(folder.resolve())


def forget_deferred(path: Path, folders: Iterable[Path]) -> None:
    """Remove the links that `defer` has created for these runs."""
    for folder in folders:
        with suppress(OSError):
            _link(path, folder).unlink()


def _link(path: Path, folder: Path) -> Path:
    digest = hashlib.sha256(bytes(folder.resolve())).hexdigest()[:16]
    return path.parent / f"{path.name}.pending-{digest}"


def _deferred(path: Path) -> list[str]:
    links = path.parent.glob(f"{glob.escape(path.name)}.pending-*")
    return [str(link.resolve()) for link in links]


def abandoned_runs(path: Path, now: float) -> list[Path]:
    """Return the directories of the runs that were killed, or that ended while the history was locked."""
    with transaction(path) as database:
        directories = {directory for (directory,) in database.execute("SELECT * FROM unfinished")}
    return [
        folder
        for folder in map(Path, sorted(directories.union(_deferred(path))))
        if os.access(folder / SUMMARY, os.F_OK) or abs(now - _last_write(folder)) > _ABANDONED_AFTER
    ]


def _last_write(folder: Path) -> float:
    try:
        return (folder / JOURNAL).stat().st_mtime
    except OSError:
        return 0.0
