"""The exceptions that raftfleet raises, and their exit codes.

    RaftfleetError
    ├── UsageError                 5  invalid command line, configuration or input
    │   ├── SourceError            5  invalid file content, with its position
    │   ├── UnsupportedNodeError   5  a server has a configuration that cannot be drilled
    │   ├── SandboxError           5  the sandbox cannot be created on this machine
    │   └── JournalError           5  a run directory cannot be read
    ├── TaskError                  2  an operation on a host failed
    │   ├── CommandFailedError     2  a remote command failed; carries its output
    │   ├── ConsentError           2  the user has not consented, or a cluster forbids faults
    │   ├── NodeError              2  an operation on a cluster node failed
    │   ├── PrerequisiteError      2  a prerequisite of a fault is missing; the drill is skipped
    │   ├── LockHeldError          2  another controller holds the cluster lock
    │   └── LockLostError          2  this controller does not hold the cluster lock
    ├── UnreachableError           4  a host did not respond
    │   ├── HostKeyError           4  a host's SSH key differs from its known key
    │   ├── AuthenticationError    4  a host or a node's API rejected the credentials
    │   ├── ForwardingError        4  a host refuses SSH port forwarding
    │   └── CertificateError       4  a node's API presented an untrusted certificate
    └── InterruptedRun           130  SIGINT, SIGTERM or SIGHUP
        └── UnfinishedRecovery     6  a node was still recovering at `raft_recovery_limit`

Any other uncaught exception is a bug in raftfleet (exit code 250). An error's message states what
happened and where. Its hint states what to do next.
"""

import enum
import re
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
lazy import difflib
lazy import unicodedata

from raftfleet.util.reasons import Cause, Reason, causes_of, joined
from raftfleet.util.record import Record
from raftfleet.util.redaction import mask_concealed, mask_source_line

__all__ = [
    "AuthenticationError",
    "CertificateError",
    "CommandFailedError",
    "ConsentError",
    "DecryptedText",
    "ExitCode",
    "ForwardingError",
    "HostKeyError",
    "InterruptedRun",
    "JournalError",
    "LockHeldError",
    "LockLostError",
    "Mark",
    "NodeError",
    "PrerequisiteError",
    "RaftfleetError",
    "SandboxError",
    "SourceError",
    "TaskError",
    "UnfinishedRecovery",
    "UnreachableError",
    "UnsupportedNodeError",
    "UsageError",
    "nearest",
    "nearest_hint",
    "try_all",
    "worst",
]


_WIDEST = 160
_BREAK = re.compile(r"\r\n|[\r\n\x85\u2028\u2029]")  # YAML's line breaks; splitlines() has more
_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")


class ExitCode(enum.IntEnum):
    """The exit codes of raftfleet.

    Attributes:
        PASSED: The command succeeded. Every drill has the verdict PASS, or an accepted failure.
        TASK_FAILED: A task or another operation on a host failed, or raftfleet refused to act, for
            example because another controller holds the cluster lock.
        DRILL_FAILED: A drill has the verdict FAIL: a check found a violation, or a limit was
            exceeded. An audit with a critical finding has this code too.
        UNREACHABLE: A host did not respond, or it rejected the login. This includes an untrusted
            host key or API certificate.
        USAGE: The command line, the inventory or another input is invalid, or a sandbox cannot be
            created on this machine.
        INCONCLUSIVE: A drill has the verdict INCONCLUSIVE: its fault had too little effect, or too
            little was observed. The verdict names the missing evidence. An incomplete audit has
            this code too.
        INTERRUPTED: raftfleet received SIGINT (Ctrl-C), SIGTERM or SIGHUP, or a run's terminal or
            output pipe was closed.
        DEFECT: raftfleet has an internal error. Please report it with the run directory.
    """

    PASSED = 0
    TASK_FAILED = 2
    DRILL_FAILED = 3
    UNREACHABLE = 4
    USAGE = 5
    INCONCLUSIVE = 6
    INTERRUPTED = 130
    DEFECT = 250


_PRECEDENCE = (
    ExitCode.DEFECT,
    ExitCode.INTERRUPTED,
    ExitCode.USAGE,
    ExitCode.DRILL_FAILED,
    ExitCode.TASK_FAILED,
    ExitCode.INCONCLUSIVE,
    ExitCode.UNREACHABLE,
    ExitCode.PASSED,
)


def worst(codes: Iterable[ExitCode]) -> ExitCode:
    """Combine several exit codes into the most severe one. Return PASSED if there are none."""
    return min(codes, key=_PRECEDENCE.index, default=ExitCode.PASSED)


def nearest(word: str, known: Iterable[str]) -> str | None:
    """Return the known word that is most similar to a misspelt one, ignoring case, or None."""
    folded = {candidate.casefold(): candidate for candidate in known}
    close = difflib.get_close_matches(word.casefold(), folded, n=1, cutoff=0.6)
    return folded[close[0]] if close else None


def nearest_hint[Hint: str | None](word: str, known: Iterable[str], otherwise: Hint) -> str | Hint:
    """Return a "did you mean" hint with the closest known word, or ``otherwise`` if none is close."""
    close = nearest(word, known)
    return f"did you mean {close}?" if close else otherwise


class DecryptedText(str):
    """The plaintext of an ansible-vault file. This type stops error messages from quoting it."""

    __slots__ = ()


class Mark(Record, frozen=True):
    """A position in a source file.

    ``line`` and ``column`` start at 1. ``source`` is the content of the whole file, if available.
    It is used to show the surrounding lines in errors.
    """

    file: str
    line: int
    column: int
    source: str | None = None

    def __str__(self) -> str:
        return f"{self.file}:{self.line}:{self.column}"

    @property
    def lines(self) -> tuple[str, ...]:
        """The lines of the source file, or an empty tuple if its content is not available."""
        return _lines(self.source or "")

    def excerpt(self) -> str:
        """Return the source line at this position, with its neighbours and a caret at the column.

        A very long line is truncated to the part around the column.
        """
        if self.source is None or isinstance(self.source, DecryptedText):
            return ""
        lines = self.lines
        first, last = max(1, self.line - 1), min(len(lines), self.line + 1)
        start = max(0, self.column - 1 - _WIDEST // 2) if self.column > _WIDEST else 0
        shown = []
        for number in range(first, last + 1):
            line = mask_source_line(lines[number - 1])[start:]
            shown.append(f"{number:>5} | {_CONTROL.sub('?', line[:_WIDEST])}")
            if number == self.line:
                before = line[: self.column - 1 - start]
                shown.append(f"      | {''.join(map(_blank, before))}^")
        return "\n".join(shown)


@lru_cache(maxsize=4)  # a file may have many errors
def _lines(source: str) -> tuple[str, ...]:
    lines = _BREAK.split(source)
    return tuple(lines if lines[-1] else lines[:-1])


def _blank(character: str) -> str:
    """Return whitespace as wide as ``character`` in a terminal, to align a caret below a line."""
    if character == "\t":
        return character
    if unicodedata.combining(character):
        return ""
    return "  " if unicodedata.east_asian_width(character) in "WF" else " "


class RaftfleetError(Exception):
    """Base class of all expected errors.

    ``message`` states what happened, and ``hint`` states what to do next.
    """

    exit_code: ExitCode = ExitCode.DEFECT

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        super().__init__(str(message))
        self.message = str(message)
        self.hint = hint
        self._causes = causes_of(message)

    @property
    def causes(self) -> tuple[Cause, ...]:
        """The causes of its message, and those of the error from which it was raised."""
        origin = self.__cause__
        return (*self._causes, *(origin.causes if isinstance(origin, RaftfleetError) else ()))

    def as_reason(self) -> Reason:
        """Return its message together with its causes."""
        return Reason(self.message, *self.causes)

    def __str__(self) -> str:
        return mask_concealed(f"{self.message}\nhint: {self.hint}" if self.hint else self.message)


class UsageError(RaftfleetError):
    """The command line, the configuration or an input file is invalid."""

    exit_code = ExitCode.USAGE


class SourceError(UsageError):
    """An error at a known position in a playbook, inventory or other input file.

    ``unsupported`` is true if Ansible accepts the input but raftfleet does not. ``more`` holds
    further errors that were found in the same pass, in file order.
    """

    def __init__(
        self,
        message: str,
        mark: Mark | None,
        *,
        hint: str | None = None,
        unsupported: bool = False,
    ) -> None:
        super().__init__(message, hint=hint)
        self.mark = mark
        self.unsupported = unsupported
        self.more: tuple[SourceError, ...] = ()

    def __str__(self) -> str:
        if self.mark is None:
            return super().__str__()
        parts = [f"{self.mark}: {self.message}", self.mark.excerpt()]
        if self.hint:
            parts.append(f"hint: {self.hint}")
        return mask_concealed("\n".join(part for part in parts if part))


class UnsupportedNodeError(UsageError):
    """A server of a known product has a configuration that cannot be drilled."""


class SandboxError(UsageError):
    """The sandbox hosts cannot be created on this machine with the requested settings."""


class TaskError(RaftfleetError):
    """An operation on a host failed."""

    exit_code = ExitCode.TASK_FAILED


class CommandFailedError(TaskError):
    """A command failed on a host. ``values`` holds its exit code, stdout and stderr."""

    def __init__(
        self, message: str, values: Mapping[str, object], *, hint: str | None = None
    ) -> None:
        super().__init__(message, hint=hint)
        self.values = values


class ConsentError(TaskError):
    """An action was refused. ``risks`` are the missing values of `--allow`, if consent would help."""

    def __init__(self, message: str, *, hint: str, risks: tuple[str, ...] = ()) -> None:
        super().__init__(message, hint=hint)
        self.risks = risks


class NodeError(TaskError):
    """An operation on a node of the cluster under test failed."""


class PrerequisiteError(TaskError):
    """A host is missing a prerequisite for injecting or undoing a fault. Nothing was changed."""


class LockHeldError(TaskError):
    """Another controller holds the cluster lock."""


class LockLostError(TaskError):
    """This controller does not hold the cluster lock, so it is not allowed to change hosts."""


class UnreachableError(RaftfleetError):
    """A host did not respond."""

    exit_code = ExitCode.UNREACHABLE


class HostKeyError(UnreachableError):
    """A host presented an SSH host key that differs from its known key."""

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        super().__init__(Reason(message, Cause.HOST_KEY_REJECTED), hint=hint)


class AuthenticationError(UnreachableError):
    """A host or a node's API rejected the credentials."""


class ForwardingError(UnreachableError):
    """A host's SSH server refuses port forwarding."""


class CertificateError(UnreachableError):
    """A node's API presented an untrusted TLS certificate."""


class JournalError(UsageError):
    """A run directory or its journal cannot be read."""


class InterruptedRun(RaftfleetError):  # noqa: N818 - an interruption is not an error
    """SIGINT, SIGTERM or SIGHUP ended the run early."""

    exit_code = ExitCode.INTERRUPTED

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        super().__init__(Reason(message, Cause.INTERRUPTED), hint=hint)


class UnfinishedRecovery(InterruptedRun):
    """A node was still advancing at `raft_recovery_limit`, so no further task is allowed to run."""

    exit_code = ExitCode.INCONCLUSIVE

    def __init__(self, message: str, *, hint: str | None = None) -> None:
        RaftfleetError.__init__(self, Reason(message, Cause.RECOVERY_UNFINISHED), hint=hint)


def try_all(steps: Iterable[Callable[[], object]]) -> None:
    """Call every function in ``steps`` even if some fail, then raise one error for all failures.

    An interruption (`InterruptedRun`) is raised immediately and skips the remaining functions.
    """
    failed: list[RaftfleetError] = []
    for step in steps:
        try:
            step()
        except InterruptedRun:
            raise
        except RaftfleetError as error:
            failed.append(error)
    if len(failed) == 1:
        raise failed[0]
    if failed:
        raise NodeError(
            joined((failure.as_reason() for failure in failed), "\n"), hint=failed[0].hint
        )
