"""Render templates, and report errors with their line numbers.

This module imports Jinja, so it is itself imported only when the first template is rendered.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from jinja2 import TemplateError, TemplateNotFound, TemplateSyntaxError
from jinja2.exceptions import (
    SecurityError,
    TemplateAssertionError,
    TemplateRuntimeError,
    UndefinedError,
)
from msgspec.structs import replace

from raftfleet.errors import Mark, RaftfleetError, nearest, nearest_hint
from raftfleet.inventory import mark_of
from raftfleet.inventory.vault import EncryptedValue
from raftfleet.inventory.yaml_loader import read_text

from .environment import RENDERING, LazyContext, compiled, environment_of, template_line
from .errors import EncryptedValueError, TemplatingError, mark_of_line
from .filters import NOT_SUPPORTED
from .finalize import finalize, listed
from .template_file import Syntax, TemplateFile, with_line_ends
from .undefined import Missing, MissingUsedError, TemplateLine
lazy from .values import TemplateVariables

__all__ = ["render", "render_final"]

_SHOWN = 60  # the longest list of dict keys to show in a hint, in characters
_PACKAGE = f"{Path(__file__).parents[2]}/"


def render(text: str, scope: TemplateVariables) -> Any:
    """Render the template in a variable's value. A lone `{{ expression }}` keeps its type.

    A list or dict in the result can contain undefined items, which raise an error only when they
    are used. Raises `TemplatingError` if the template fails or the result itself is undefined.
    """
    value = _guarded(_render, text, scope, "inline")
    if isinstance(value, Missing):
        raise value.failure or _undefined(value.error(), scope, mark_of(text))
    return value


def render_final(
    text: str, scope: TemplateVariables, *, of_file: bool = False, condition: bool = False
) -> Any:
    """Render a template to its final value, which contains no undefined items.

    Raises `TemplatingError` if the result or any item in it is undefined. Set ``of_file`` if the
    text is a template file, or ``condition`` if it is a condition such as `when`.
    """
    kind = "file" if of_file else "condition" if condition else "inline"
    return _guarded(lambda *a: finalize(_render(*a)), text, scope, kind)


def _render(text: str, scope: TemplateVariables, kind: str) -> Any:
    if isinstance(text, EncryptedValue):
        raise EncryptedValueError(text.problem.message, text.mark, hint=text.problem.hint)
    syntax: Syntax = ()
    if not text:
        return text
    folders: tuple[str, ...] = ()
    if isinstance(text, TemplateFile):
        syntax, folders, scope = text.syntax, text.folders, scope.over(text.variables)
    is_ours = bool((mark := mark_of(text)) and mark.file.startswith(_PACKAGE))
    template = compiled(str(text), kind, syntax, on_disk=is_ours)
    context = LazyContext(template.environment, scope, None, template.blocks)  # type: ignore[arg-type]
    token = RENDERING.set((scope, folders))
    try:
        value = template.environment.concat(template.root_render_func(context))
    finally:
        RENDERING.reset(token)
    if not isinstance(value, str):
        return listed(value)
    return value if isinstance(text, TemplateFile) else with_line_ends(value, text)


def _guarded(work: Callable[..., Any], text: str, scope: TemplateVariables, kind: str) -> Any:
    """Call ``work``, converting any error into a `TemplatingError` with a source position."""
    try:
        return work(text, scope, kind)
    except RaftfleetError as error:
        raise _located(error, mark_of(text)) from None
    except RecursionError:
        raise TemplatingError(
            "cannot evaluate the template: variables, macros or includes refer to each other endlessly",
            mark_of(text),
            hint="look for a variable, macro or included template that uses itself, "
            "directly or through another",
        ) from None
    except Exception as error:  # noqa: BLE001 - a template can trigger any exception
        raise _translate_error(error, text, scope) from None


def _located(error: RaftfleetError, mark: Mark | None) -> RaftfleetError:
    return error.located(mark) if isinstance(error, TemplatingError) else error


def _translate_error(error: Exception, text: str, scope: TemplateVariables) -> TemplatingError:
    mark = _error_mark(error, text)
    if isinstance(error, MissingUsedError):
        return _undefined(error, scope, mark)
    if isinstance(error, TemplateAssertionError):
        return TemplatingError(
            str(error.message), mark, hint=_unknown_plugin_hint(str(error.message))
        )
    if isinstance(error, TemplateSyntaxError):
        return TemplatingError(f"invalid template: {error.message}", mark)
    if isinstance(error, TemplateNotFound):
        looked = ", ".join(text.folders) if isinstance(text, TemplateFile) else ""
        hint = f"looked in {looked}" if looked else None
        return TemplatingError(f"there is no template {error.name!r}", mark, hint=hint)
    if isinstance(error, SecurityError):
        return TemplatingError(
            f"Jinja's sandbox blocked an unsafe operation in the template: {error}",
            mark,
            hint="remove that operation. For example, templates cannot use attributes "
            "that start with `_`",
        )
    if isinstance(error, TemplateRuntimeError | TemplateError):
        return TemplatingError(str(error), mark, undefined=isinstance(error, UndefinedError))
    # The messages of filters are self-explanatory. Other errors need their exception type.
    kind = "" if type(error) in {TypeError, ValueError} else f"{type(error).__name__}: "
    return TemplatingError(f"the template failed: {kind}{error}", mark)


def _undefined(
    error: MissingUsedError, scope: TemplateVariables, mark: Mark | None
) -> TemplatingError:
    if error.failure is not None:
        return error.failure.located(mark)
    known = scope if error.known is None else error.known
    close = nearest(error.name, known)
    hint = f"did you mean {close}?" if close else None
    if not close and error.known and len(keys := ", ".join(error.known)) <= _SHOWN:
        hint = f"known: {keys}"
    return TemplatingError(str(error), mark, hint=hint, undefined=True)


def _unknown_plugin_hint(message: str) -> str | None:
    """Return a hint such as "did you mean upper?" for an unknown Jinja filter or test."""
    name = message.split("'")[1] if message.count("'") > 1 else ""
    if name in NOT_SUPPORTED:
        return NOT_SUPPORTED[name]
    environment = environment_of("inline")
    return nearest_hint(
        name, environment.filters if "filter" in message else environment.tests, None
    )


def _error_mark(error: Exception, text: str) -> Mark | None:
    """Return the source position of an error in a template or in a template that it includes."""
    at = _line(error)
    if at is not None and at.file is not None:
        return Mark(
            at.file, at.line, 1, read_text(Path(at.file), at.file, exact=True, any_size=True)
        )
    if isinstance(text, TemplateFile) and text.mark is not None:
        return replace(text.mark, line=text.mark.line + at.line - 1) if at else text.mark
    return mark_of_line(text, mark_of(text), at.line if at else None)


def _line(error: Exception) -> TemplateLine | None:
    """Return the template line at which an error occurred."""
    if isinstance(error, TemplateSyntaxError):
        return TemplateLine(error.lineno, error.filename if error.name else None)
    if isinstance(error, MissingUsedError) and error.place:
        return error.place
    line, step = None, error.__traceback__
    while step is not None:
        line = template_line(step.tb_frame, step.tb_lineno) or line
        step = step.tb_next
    return line
