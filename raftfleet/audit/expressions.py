"""Evaluates the expressions of audit files, which can call the functions that `systems.facts` finds."""

import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from raftfleet.errors import RaftfleetError
from raftfleet.inventory import mark_of
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.systems.described.responses import NotJsonError
from raftfleet.systems.facts import MODULES, function_named
from raftfleet.systems.facts.unknown import UnknownFactError
lazy from raftfleet.playbook.templating.check_syntax import names_in
lazy from raftfleet.playbook.templating.undefined import deferred

__all__ = ["internal_error", "value_of"]


class _DeclaredUnknownError(TemplatingError):
    """An expression has called `undef`."""


class _FunctionError(RaftfleetError):
    """Carries a function's exception through Jinja, which would reduce it to a message."""

    def __init__(self, error: UnknownFactError) -> None:
        super().__init__(str(error))
        self.error = error


def value_of(scope: Scope, template: str) -> Any:
    """Evaluate an expression or template of an audit file.

    Raises `TemplatingError` for `undef`, for a response that is not JSON, and for a mistake in a
    user's file. Raises `UnknownFactError` if a function does, or for an internal error.
    """
    names = names_in(template) & {*MODULES, "undef"}
    functions = {name: _Module(MODULES[name]) if name in MODULES else _undef for name in names}
    try:
        return (scope.over(functions) if functions else scope).evaluate(template, of_file=True)
    except _FunctionError as failure:
        raise failure.error from None
    except _DeclaredUnknownError, NotJsonError:
        raise
    except TemplatingError as error:
        mark = mark_of(template)
        if mark and Path(mark.file).resolve().is_relative_to(Path(__file__).resolve().parents[1]):
            raise _internal(error.message, mark.file, mark.line) from None
        raise


def internal_error(error: Exception) -> UnknownFactError:
    """Describe an unexpected exception. Its message is omitted, because it can quote a password."""
    package = str(Path(__file__).parents[1])
    frames = traceback.extract_tb(error.__traceback__)
    frame = [frame for frame in frames if frame.filename.startswith(package)][-1]
    return _internal(type(error).__name__, frame.filename, frame.lineno)


def _internal(problem: str, file: str, line: int | None) -> UnknownFactError:
    place = "/".join(Path(file).parts[-2:])
    reason = f"internal error in raftfleet, please report it: {problem} ({place}:{line})"
    return UnknownFactError(reason, internal=True)


class _Module:
    """Provides the functions of a module as attributes."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if function := function_named(f"{self._name}.{name}"):
            return partial(_call, function)
        raise AttributeError(name)


def _undef(hint: str = "the fact is undefined") -> object:
    return deferred(_DeclaredUnknownError(hint, None, undefined=True))


def _call(function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
    try:
        return function(*arguments, **options)
    except UnknownFactError as error:
        raise _FunctionError(error) from None
    except Exception as error:  # noqa: BLE001 - the other rules are still checked
        raise _FunctionError(internal_error(error)) from None
