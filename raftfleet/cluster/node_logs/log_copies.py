"""Stores the collected lines of a node's logs in the run directory."""

import os
from pathlib import PurePosixPath

from raftfleet.systems.log_values import mask_values
from raftfleet.util.redaction import mask_concealed
lazy from raftfleet.journal import Recorder
lazy from raftfleet.systems.protocol import System

__all__ = ["LogCopies", "relative_path"]


class LogCopies:
    """The copies of one node's logs, without secrets and users' data."""

    def __init__(self, node: str, system: System, recorder: Recorder) -> None:
        self._node, self._system, self._recorder = node, system, recorder

    def masked(self, content: bytes) -> bytes:
        """Return log content with users' data masked."""
        text = mask_values(self._system.name, content.decode(errors="surrogateescape"))
        return text.encode(errors="surrogateescape")

    def append(self, kept: PurePosixPath, content: bytes) -> str:
        """Append log content, with secrets masked, to the log's copy.

        Returns the copy's relative path, or "" if this run stores no files.
        """
        folder = self._recorder.folder
        if folder is None:
            return ""
        path = PurePosixPath("logs", self._node) / kept
        target = folder / path
        # With `parents=True`, only the last directory would get the mode.
        for parent in reversed(path.parents[:-1]):
            (folder / parent).mkdir(mode=0o700, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW | os.O_CLOEXEC
        with os.fdopen(os.open(target, flags, 0o600), "ab") as out:
            text = self._system.redact(content).decode(errors="surrogateescape")
            out.write(mask_concealed(text).encode(errors="surrogateescape"))
        return str(path)


def relative_path(path: str) -> PurePosixPath | None:
    """Convert a path on a host to a relative path for its copy.

    Returns None if the path is empty, or contains `..` or unprintable characters.
    """
    parts = PurePosixPath(path.lstrip("/")).parts
    if not parts or ".." in parts or any(not part.isprintable() for part in parts):
        return None
    return PurePosixPath(*parts)
