"""Decides whether a run has damaged the cluster, and stores the resulting suspension of drills."""

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Protocol
from urllib.parse import quote
lazy from pathlib import Path

from msgspec.structs import replace

from raftfleet.errors import RaftfleetError
from raftfleet.journal import Journal, write_file
from raftfleet.judge.checks import Severity
from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.traits import Trait
from raftfleet.judge.verdict.accepted import accepted_until
from raftfleet.util.directories import make_directory
from raftfleet.util.redaction import redact
lazy from raftfleet.judge.verdict import Judgement

from .log import cluster_logger
lazy from .watch import ClusterMonitor

__all__ = ["Served", "Suspension", "reason_to_suspend"]


def reason_to_suspend(
    judgement: Judgement, journal: Journal, health_problem: Callable[[], str | None]
) -> str:
    """Return the damage or the tripped health probe that rules out further drills, or "".

    A loss of writes or a split brain that the user has accepted counts only if ``health_problem``
    returns a problem.
    """
    if judgement.exit_code and judgement.features.halted:
        return judgement.features.halted
    accepted = ""
    for drill in judgement.drills:
        for finding in drill.findings:
            if not (Trait.DAMAGE in traits_of(finding.check).flags or finding.loses_writes):
                continue
            is_violation = finding.severity is Severity.VIOLATION
            if is_violation and not accepted_until(replace(drill, findings=(finding,)), journal):
                return finding.message
            if is_violation or finding.known_defect:
                accepted = finding.message
    problem = accepted and health_problem()
    return f"{accepted}, and the cluster did not recover: {problem}" if problem else ""


class Served(Protocol):
    """A cluster's monitoring between drills, and the suspension of its drills."""

    watch: ClusterMonitor
    suspension: Suspension


class Suspension:
    """The suspension of a cluster's scheduled drills, stored in a file.

    It survives a reload and a restart, and ends only when the user deletes the file.
    """

    def __init__(self, directory: Path, cluster: str) -> None:
        self.cluster, self._path = cluster, directory / f"{quote(cluster, safe='')}.suspended"
        self._log = cluster_logger(cluster)
        self._unsaved = ""

    @property
    def reason(self) -> str:
        """Why drills are suspended, or "" if they are not. An unreadable file suspends them too."""
        try:
            return self._path.read_text("utf-8", "replace").strip() or f"{self._path} exists"
        except FileNotFoundError, NotADirectoryError:
            return self._unsaved
        except OSError as error:
            return f"cannot read {self._path}: {error.strerror}"

    @property
    def advice(self) -> str:
        """How to resume drills."""
        return f"Repair the cluster, then delete {self._path.absolute()} to resume drills"

    def obstacle(self) -> str:
        """Return why no drill is allowed to start, or "".

        Without a place to store a suspension, a restart would resume drills on a damaged cluster.
        """
        if self._unsaved:
            self.begin(self._unsaved)
        if reason := self.reason:
            return f"{reason}. {self.advice}"
        directory = self._path.parent
        with suppress(OSError):
            make_directory(directory)
        if directory.is_dir() and os.access(directory, os.W_OK | os.X_OK):
            return ""
        return f"{directory.absolute()} is not writable, so damage could not suspend drills"

    def begin(self, reason: str) -> None:
        """Suspend drills."""
        try:
            make_directory(self._path.parent)
            self._path.touch(0o600)  # on a full disk, an empty file can still be created
            self._unsaved = ""
            write_file(self._path, f"{redact(reason)}\n".encode(), durable=True)
        except (OSError, RaftfleetError) as error:
            self._unsaved = "" if os.path.lexists(self._path) else reason
            self._log.error("cannot store the suspension", extra={"error": str(error)})
        self.log()

    def log(self) -> None:
        """Log the suspension, if there is one."""
        if reason := self.reason:
            self._log.error(
                "scheduled drills suspended", extra={"why": reason, "hint": self.advice}
            )
