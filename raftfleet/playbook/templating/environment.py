r"""The Jinja environments for playbooks: sandboxed, strict, with native types and caching.

The environments differ in how they treat backslashes in string literals. Inside `{{ }}` in a
playbook, a backslash is literal (`regex_replace('\d', '')`). Inside `{% %}`, in template files and
in conditionals, Jinja's escapes apply.
"""

import functools
import threading
import types
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextvars import ContextVar
from pathlib import Path
from typing import Any, cast

import jinja2
from jinja2 import BaseLoader, Environment, Template, TemplateNotFound, nodes, pass_context
from jinja2.lexer import Lexer
from jinja2.nativetypes import NativeCodeGenerator
from jinja2.runtime import Context, Macro
from jinja2.sandbox import SandboxedEnvironment
from jinja2.utils import missing
from jinja2.visitor import NodeTransformer

from raftfleet.errors import RaftfleetError
from raftfleet.inventory.yaml_loader import MarkedStr, read_text
from raftfleet.util.disk_cache import DiskCache

from .filters import FILTERS
from .finalize import joined
from .lookups import GLOBALS
from .other_functions import PluginsWithFallback
from .tests import TESTS
from .undefined import Missing, MissingUsedError, TemplateLine, first_missing
from .values import TemplateVariables, is_text_template
lazy from .template_file import Syntax

__all__ = [
    "RENDERING",
    "LazyContext",
    "compiled",
    "environment_of",
    "evaluated",
    "template_line",
    "with_full_names",
    "with_literal_backslashes",
]


RENDERING: ContextVar[tuple[TemplateVariables, tuple[str, ...]]] = ContextVar("RENDERING")
"""The variables of the template being rendered, and the directories for its includes."""


class _TemplateLoader(BaseLoader):
    """Finds the files for Jinja's `{% include %}` and `{% import %}`.

    It searches next to the including template first, then in the task's template directories.
    """

    def get_source(
        self, environment: Environment, template: str
    ) -> tuple[str, str, Callable[[], bool]]:
        """Return a template's source and path. Raise `TemplateNotFound` if it does not exist."""
        del environment
        for path in filter(Path.is_file, _places(template)):
            return read_text(path, str(path), any_size=True), str(path), lambda: False
        raise TemplateNotFound(template)


def _places(name: str) -> Iterator[Path]:
    scope, folders = RENDERING.get()
    for folder in folders:
        yield Path(folder) / name
    try:
        yield scope.find("templates", name)
    except RaftfleetError:
        return


_EVALUATOR = "evaluated literal"  # contains a space, so no template can use this name
_LOOKUPS = frozenset({"lookup", "query", "q"})


class _EmbeddedTemplates(NodeTransformer):
    """Rewrites a Jinja syntax tree so that `{{ }}` inside string literals is evaluated.

    By default this applies only to the arguments of lookups, as in `lookup('env', '{{ name }}')`.
    If ``everywhere`` is true, it applies to all string literals, as in `when: "'{{ x }}' == 'a'"`.
    Both cases match Ansible. The values of variables are not affected.
    """

    def __init__(self, *, everywhere: bool) -> None:
        self._depth = int(everywhere)

    def visit_Call(self, node: nodes.Call) -> nodes.Node:  # noqa: N802 - Jinja's name
        """Visit a function call. If it is a lookup, evaluate `{{ }}` in its string arguments."""
        inside = isinstance(node.node, nodes.Name) and node.node.name in _LOOKUPS
        self._depth += inside
        self.generic_visit(node)
        self._depth -= inside
        return node

    def visit_Const(self, node: nodes.Const) -> nodes.Node:  # noqa: N802 - Jinja's name
        """Wrap a string literal that contains a template in a filter that evaluates it."""
        if not self._depth or not is_text_template(_as_marked(node.value)):
            return node
        return nodes.Filter(node, _EVALUATOR, [], [], None, None, lineno=node.lineno)


def _as_marked(value: Any) -> Any:
    return MarkedStr(value) if isinstance(value, str) else value


@pass_context
def evaluated(context: Context, text: str) -> Any:
    """Evaluate a template that is embedded in a string literal."""
    variables = cast("TemplateVariables", context.parent)
    return variables.evaluate(MarkedStr(text))


_COMPILING = threading.RLock()
_CACHED = 4096
# The generated code depends on which filters and tests receive the context.
_WITH_CONTEXT = (n for n, f in (*FILTERS.items(), *TESTS.items()) if hasattr(f, "jinja_pass_arg"))
_CODE = DiskCache(__file__, jinja2.__version__, *_WITH_CONTEXT)
_BITWISE = frozenset({"__and__", "__lshift__", "__or__", "__rshift__", "__xor__"})
_HANDLE_UNDEFINED = frozenset(
    {"d", "default", "defined", "mandatory", "ternary", "type_debug", "undefined"}
)


class _NativeCode(NativeCodeGenerator):
    """A Jinja code generator that keeps the type of a constant, so that `{{ 1 }}` is not a string."""

    def _output_const_repr(self, group: Iterable[Any]) -> str:
        return repr(joined(list(group)))


class LazyContext(Context):
    """A Jinja context that reads variables from a scope on demand instead of copying them."""

    def derived(self, locals: dict[str, Any] | None = None) -> Context:  # noqa: A002
        """Return a derived context that also has the given local variables, such as a loop's."""
        context = type(self)(self.environment, self.parent, self.name, {})
        given = {key: value for key, value in (locals or {}).items() if value is not missing}
        context.vars = {**self.vars, **given}
        context.eval_ctx = self.eval_ctx
        context.blocks.update((name, list(blocks)) for name, blocks in self.blocks.items())
        return context

    def get_all(self) -> Any:
        """Return the variables to pass to an included template."""
        return self.parent.over(self.vars) if self.vars else self.parent  # type: ignore[attr-defined]

    def resolve_or_missing(self, key: str) -> Any:
        """Return a variable or a global function by name, or Jinja's ``missing``."""
        if key in self.vars:
            return self.vars[key]
        if key in self.parent:
            return self.parent[key]
        if key == "vars":  # Ansible's `vars`: all variables by name
            return self.parent
        return self.environment.globals.get(key, missing)


class _LazyTemplate(Template):
    """A Jinja template whose variables stay lazily evaluated across `{% include %}`.

    Jinja's own class would copy, and therefore evaluate, every variable.
    """

    def new_context(
        self,
        vars: Any = None,  # noqa: A002
        shared: bool = False,  # noqa: FBT001, FBT002
        locals: Mapping[str, Any] | None = None,  # noqa: A002
    ) -> Context:
        """Return the Jinja context for rendering this template when another template includes it.

        The context has the including template's variables only if ``shared`` is true.
        """
        scope, _ = RENDERING.get()
        parent: Any = vars if shared else scope.without_variables()
        context = LazyContext(self.environment, parent, self.name, self.blocks)
        context.vars = {key: value for key, value in (locals or {}).items() if value is not missing}
        return context


class _Environment(SandboxedEnvironment):
    code_generator_class = _NativeCode
    context_class = LazyContext
    template_class = _LazyTemplate
    conditional = False

    def _parse(self, source: str, name: str | None, filename: str | None) -> nodes.Template:
        if name and self.keep_trailing_newline:  # strip an included file's final newline
            source = source.removesuffix("\n")
        tree = super()._parse(source, name, filename)
        if source.count("{{") + source.count("{%") > 1:
            _EmbeddedTemplates(everywhere=self.conditional).visit(tree)
        return tree

    def call(self, context: Context, function: Any, /, *arguments: Any, **options: Any) -> Any:
        """Call a function from a template. If an argument is undefined, the result is undefined.

        The same applies to a method of an undefined value. For example,
        `undefined_variable.split(',') | default([])` evaluates to `[]`.
        """
        work = functools.partial(super().call, context)
        if isinstance(function, Macro):  # a macro can have a default for an undefined argument
            return work(function, *arguments, **options)
        return _result(work, (function, *arguments), options)

    def is_safe_attribute(self, owner: Any, name: str, value: Any) -> bool:
        """Return whether the sandbox lets a template access an attribute.

        The bitwise methods of integers are allowed, because Jinja has no bitwise operators.
        """
        bitwise = isinstance(owner, int) and name in _BITWISE
        return bitwise or super().is_safe_attribute(owner, name, value)

    @staticmethod
    def concat(values: Iterable[Any]) -> Any:
        """Join a template's output. A single value keeps its type, and no output gives None."""
        parts: list[Any] = []
        places: dict[int, TemplateLine | None] = {}
        for value in values:
            if isinstance(value, Missing) and isinstance(values, types.GeneratorType):
                places[len(parts)] = template_line(_output_frame(values))
            parts.append(value)
        if sum(part is not None for part in parts) > 1:
            for index, place in places.items():
                parts[index].raise_error(place)
        return joined(parts)


def _output_frame(template: types.GeneratorType[Any, Any, Any]) -> types.FrameType | None:
    """Return the Python stack frame of the innermost Jinja template that is being rendered.

    ``template`` is the generator that renders the outermost template. The frame belongs to that
    template, or to a template that it includes or extends.
    """
    while True:
        frame = template.gi_frame
        # Jinja's generated code iterates over an included template in a variable named `gen`.
        inner = template.gi_yieldfrom or (frame.f_locals.get("gen") if frame else None)
        if not isinstance(inner, types.GeneratorType) or inner.gi_frame is None:
            return frame
        template = inner


def with_literal_backslashes(
    tokens: Iterator[tuple[int, str, str]],
) -> Iterator[tuple[int, str, str]]:
    """Double the backslashes in string literals inside `{{ }}`, so that Jinja does not decode them.

    String literals inside `{% %}` are left unchanged, as in Ansible.
    """
    inside = False
    for at, kind, text in tokens:
        if kind in {"variable_begin", "variable_end"}:
            inside = kind == "variable_begin"
        yield at, kind, text.replace("\\", "\\\\") if inside and kind == "string" else text


class _LiteralBackslashes(Lexer):
    """A lexer that treats backslashes in string literals inside `{{ }}` as literal."""

    def tokeniter(
        self,
        source: str,
        name: str | None,
        filename: str | None = None,
        state: str | None = None,
    ) -> Iterator[tuple[int, str, str]]:
        """Yield Jinja's tokens, with the backslashes in string literals doubled."""
        return with_literal_backslashes(super().tokeniter(source, name, filename, state))


class _InlineEnvironment(_Environment):
    @functools.cached_property
    def lexer(self) -> Lexer:
        """The Jinja lexer for playbooks, which does not decode backslash escapes inside `{{ }}`."""
        return _LiteralBackslashes(self)


class _ConditionEnvironment(_Environment):
    conditional = True


_KINDS: dict[str, type[_Environment]] = {
    "file": _Environment,
    "inline": _InlineEnvironment,
    "condition": _ConditionEnvironment,
}


def _result(
    work: Callable[..., Any], arguments: tuple[Any, ...], options: Mapping[str, Any]
) -> Any:
    """Call the Jinja filter, test or function ``work``, converting an iterator result to a list.

    If the call uses an undefined value, the result is undefined too, so that a later `default()`
    can replace it.
    """
    given = (*arguments, *options.values())
    for value in given:
        if isinstance(value, Missing):
            return value
    try:
        result = work(*arguments, **options)
        return list(result) if isinstance(result, Iterator) else result
    except MissingUsedError as error:
        return error.value
    except Exception:
        inner = first_missing(given)
        if inner is None:
            raise
        return inner


def _propagating_undefined(work: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a Jinja filter or test so that an undefined input gives an undefined result.

    For example, `undefined_variable | upper | default('x')` then evaluates to `x`.
    """

    @functools.wraps(work)
    def wrapper(*arguments: Any, **options: Any) -> Any:
        return _result(work, arguments, options)

    return wrapper


def _raising_on_error(work: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a filter or test such as `default` or `defined` so that it does not hide real errors.

    For example, `x | default(1)` still fails if `x` is defined as a template that divides by zero.
    It returns 1 if the template of `x` only uses an undefined variable.
    """

    @functools.wraps(work)
    def checked(value: Any, *arguments: Any, **options: Any) -> Any:
        if isinstance(value, Missing) and value.has_template_error:
            value.raise_error()
        return work(value, *arguments, **options)

    return checked


def with_full_names(named: Mapping[str, Any]) -> dict[str, Any]:
    """Return the filters or tests under their fully qualified `ansible.builtin.` names."""
    return {f"ansible.builtin.{name}": named[name] for name in named if "." not in name}


def _prepared(environment: _Environment) -> _Environment:
    environment.filters.update(FILTERS)
    environment.tests.update(TESTS)
    kinds: tuple[dict[str, Any], ...] = (environment.filters, environment.tests)
    for named in kinds:
        for name, work in named.items():
            wrapped = _raising_on_error if name in _HANDLE_UNDEFINED else _propagating_undefined
            named[name] = wrapped(work)
    environment.globals.update(GLOBALS)
    for named in kinds:
        named.update(with_full_names(named))
    environment.filters[_EVALUATOR] = evaluated
    tables: Any = environment  # Jinja types them as plain dicts
    tables.filters = PluginsWithFallback("filter", tables.filters, _propagating_undefined)
    tables.tests = PluginsWithFallback("test", tables.tests, _propagating_undefined)
    return environment


_OPTIONS: dict[str, Any] = {
    "undefined": Missing,
    "trim_blocks": True,
    "loader": _TemplateLoader(),
    "cache_size": 0,
}


@functools.cache
def environment_of(kind: str, syntax: Syntax = ()) -> _Environment:
    """Return the Jinja environment for a ``kind`` of template: file, inline or condition.

    ``syntax`` holds additional Jinja options, such as custom delimiters.
    """
    return _prepared(_KINDS[kind](**{**_OPTIONS, **dict(syntax)}))


@functools.lru_cache(maxsize=_CACHED)  # a hit must not wait for the lock
def compiled(text: str, kind: str, syntax: Syntax = (), *, on_disk: bool = False) -> Template:
    """Compile a template, with caching. ``on_disk`` is only for templates that contain no secrets."""
    with _COMPILING:  # the threads of all hosts need the same template at the same time
        return _compiled(text, kind, syntax, on_disk=on_disk)


@functools.lru_cache(maxsize=_CACHED)
def _compiled(text: str, kind: str, syntax: Syntax, *, on_disk: bool) -> Template:
    environment, key = environment_of(kind, syntax), ascii((text, kind, syntax))
    if not (code := _CODE.get(key) if on_disk else None):
        code = environment.compile(text)
        if on_disk:
            _CODE.set(key, code)
    return _LazyTemplate.from_code(environment, code, environment.make_globals(None))


def template_line(frame: types.FrameType | None, at: int | None = None) -> TemplateLine | None:
    """Map a line of a template's compiled Python code to the line in the template."""
    template = frame.f_globals.get("__jinja_template__") if frame else None
    if frame is None or template is None:
        return None
    line = template.get_corresponding_lineno(at or frame.f_lineno)
    return TemplateLine(line, template.filename if template.name else None)
