"""Opens the history file, and checks its schema version and its integrity.

The file uses SQLite's rollback journal instead of a write-ahead log. It is therefore complete by
itself after every transaction, and can be copied or cached.
"""

import os
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import Final

import msgspec

from raftfleet.errors import UsageError
from raftfleet.util.directories import make_directory
from raftfleet.util.messages import say

__all__ = ["HistoryError", "HistoryLockedError", "brief_lock_waits", "history_path", "transaction"]

_APPLICATION_ID: Final = int.from_bytes(b"raft")
_VERSION: Final = 1
_BRIEF_TIMEOUT: Final = 2.0
_LOCK_TIMEOUT: Final = ContextVar("seconds to wait for a locked history", default=60.0)
_DAMAGE: Final = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_ERROR)


class HistoryError(UsageError):
    """The history file cannot be read or written."""


class HistoryLockedError(HistoryError):
    """Another program has held a lock on the history file for the whole timeout."""


@contextmanager
def brief_lock_waits() -> Iterator[None]:
    """Make this thread's transactions give up on a locked history after a few seconds."""
    with _LOCK_TIMEOUT.set(_BRIEF_TIMEOUT):
        yield


def history_path() -> Path:
    """Return the path of the history: `RAFTFLEET_HISTORY`, or `.raftfleet/history.sqlite`."""
    name = os.environ.get("RAFTFLEET_HISTORY") or ".raftfleet/history.sqlite"
    return Path(os.path.expanduser(name))  # noqa: PTH111 - pathlib raises for an unknown user


@contextmanager
def transaction(path: Path, *, write: bool = False) -> Iterator[sqlite3.Connection]:
    """Open the history for one transaction. A missing file is empty, and only ``write`` creates it.

    Raises `HistoryError`, and leaves the file unchanged in that case.
    """
    try:
        if write:
            make_directory(path.parent)
        source = path.absolute() if write or path.exists() else ":memory:"
        connection = sqlite3.connect(source, timeout=_BRIEF_TIMEOUT, isolation_level=None)
        with closing(connection) as database:
            _begin(database, path, write=write)
            if database.execute("SELECT count(*) FROM sqlite_master").fetchone()[0]:
                _check(database, path, integrity=write)
            elif write:
                _make_private(path)
                _create(database)
            else:
                with closing(sqlite3.connect(":memory:")) as empty:
                    _create(empty)
                    yield empty
                return
            yield database
            database.execute("COMMIT")
    except (msgspec.DecodeError, UnicodeDecodeError, LookupError, TypeError) as error:
        # SQLite has no checksums, so a damaged row can have any content.
        raise _damaged(path, error) from None
    except (sqlite3.Error, OSError) as error:
        code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT) & 0xFF
        if isinstance(error, sqlite3.Error) and code in _DAMAGE:
            raise _damaged(path, error) from None
        raise (HistoryLockedError if code == sqlite3.SQLITE_BUSY else HistoryError)(
            f"cannot {'write' if write else 'read'} the history {path}: {error}",
            hint="check the permissions, the free space and other programs that use the file, "
            "or set RAFTFLEET_HISTORY to another file",
        ) from None


def _begin(database: sqlite3.Connection, path: Path, *, write: bool) -> None:
    """Begin a transaction and take its lock. Report a wait that is not brief."""
    timeout = _LOCK_TIMEOUT.get()
    try:
        database.execute("BEGIN IMMEDIATE" if write else "BEGIN")
        database.execute("PRAGMA schema_version")
    except sqlite3.OperationalError as error:
        if error.sqlite_errorcode != sqlite3.SQLITE_BUSY or timeout <= _BRIEF_TIMEOUT:
            raise
        say(f"waiting up to {timeout:g} s for another program to unlock the history {path}")
    database.execute(f"PRAGMA busy_timeout = {timeout * 1000:.0f}")
    if not database.in_transaction:
        database.execute("BEGIN IMMEDIATE")


def _make_private(path: Path) -> None:
    """Protect a new history like a run directory, because failure messages can quote logs."""
    if path.is_file():  # not /dev/null
        with suppress(OSError):
            path.chmod(0o600)


def _create(database: sqlite3.Connection) -> None:
    # `executescript` would commit, and let a concurrent writer in.
    for statement in Path(__file__).with_name("schema.sql").read_text("utf-8").split(";"):
        database.execute(statement)
    database.execute(f"PRAGMA application_id = {_APPLICATION_ID}")
    database.execute(f"PRAGMA user_version = {_VERSION}")


def _check(database: sqlite3.Connection, path: Path, *, integrity: bool) -> None:
    if database.execute("PRAGMA application_id").fetchone()[0] != _APPLICATION_ID:
        raise HistoryError(
            f"{path} is a SQLite database, but not a raftfleet history", hint="use another file"
        )
    if (version := database.execute("PRAGMA user_version").fetchone()[0]) > _VERSION:
        raise HistoryError(
            f"the history {path} has schema version {version}, but this raftfleet supports only {_VERSION}",
            hint="upgrade raftfleet, or set RAFTFLEET_HISTORY to another file",
        )
    if integrity and (result := database.execute("PRAGMA quick_check(1)").fetchone()[0]) != "ok":
        raise _damaged(path, result.splitlines()[-1])


def _damaged(path: Path, why: object) -> HistoryError:
    return HistoryError(
        f"the history {path} is damaged ({why!s:.80}), and was left unchanged",
        hint="restore it from a backup or move it away. Then run `raftfleet history import` to add the stored runs",
    )
