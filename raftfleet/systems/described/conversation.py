"""Renders a description's queries for one node, and evaluates expressions over the responses."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from raftfleet.errors import AuthenticationError
from raftfleet.inventory import mark_of
from raftfleet.inventory.marked import MarkedStr
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.playbook.templating.values import is_text_template
from raftfleet.systems.protocol import AccessError
from raftfleet.systems.queries import MARK, HttpQuery, ProgramQuery, TcpQuery

from .quotes import QUOTES
from .responses import Heard
from .settings import hosts_in, ports_of, settings_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from raftfleet.systems.protocol import Access
    from raftfleet.systems.queries import Query, Response

    from .description import Ask, Description

Values: TypeAlias = "Mapping[str, str | int | list[str]]"
"""The values to insert into a query template, such as ``key`` and ``value``, by name."""

__all__ = ["Conversation", "Expressions", "SenselessAnswerError", "heard", "number_of"]

_HALVES: Final = re.compile(r"([0-9A-Fa-f]{1,8})/([0-9A-Fa-f]{1,8})")
_RETURN: Final = "carriage_return"
_DENIED: Final = (401, 403)
_HEADERS: Final = "give the question the headers that the node wants of users"
_SHOWN: Final = 200
_ONLY_VALUE: Final = ("{{ value }}", "{{value}}")


class SenselessAnswerError(AccessError):
    """An expression could not be evaluated on a response. ``why`` has its location in the file."""

    def __init__(self, why: TemplatingError) -> None:
        place = f" ({why.mark.file}:{why.mark.line})" if why.mark else ""
        super().__init__(f"its answer makes no sense: {why.message}{place}")
        self.why = why


class Expressions:
    """Evaluates expressions over responses and a node's variables.

    An expression that fails for any reason other than an undefined value raises
    `SenselessAnswerError`.
    """

    def __init__(self, layers: Sequence[Mapping[str, Any]]) -> None:
        self._layers = layers
        self._scope = Scope(layers)

    def knowing(self, name: str, expression: str) -> Expressions:
        """Return a copy in which the value of an expression is available as the variable ``name``."""
        return Expressions(({name: self.value(expression)}, *self._layers))

    def value(self, expression: str) -> Any:
        """Return the value of an expression, or None if the expression is empty or undefined."""
        try:
            return self._scope.evaluate(expression, of_file=True) if expression else None
        except TemplatingError as error:
            if error.undefined:
                return None
            raise SenselessAnswerError(error) from None

    def why_none(self, expression: str) -> str:
        """Return the error message from evaluating an expression, or "" if it succeeds."""
        try:
            self._scope.evaluate(expression, of_file=True)
        except TemplatingError as error:
            return error.message
        return ""

    def text(self, expression: str) -> str:
        """Return the value of an expression as a string, or "" if it is None."""
        value = self.value(expression)
        return "" if value is None else str(value)

    def number(self, expression: str) -> int | None:
        """Return the value of an expression as an integer, or None if it is empty or undefined."""
        try:
            return number_of(self.value(expression))
        except ValueError as error:
            raise SenselessAnswerError(TemplatingError(str(error), mark_of(expression))) from None

    def holds(self, expression: str) -> bool | None:
        """Return the value of a condition, or None if it is empty or undefined."""
        value = self.value(expression)
        if value is None or isinstance(value, bool):
            return value
        problem = f"{value!r} is neither true nor false"
        raise SenselessAnswerError(TemplatingError(problem, mark_of(expression)))


def number_of(value: Any) -> int | None:
    """Convert a term or a log position to an integer. None and "" become None.

    A string can be decimal, hexadecimal (0x1f), or two 32-bit hexadecimal halves (0/3000148).
    """
    if value is None or value == "":
        return None
    if isinstance(value, int) and not isinstance(value, bool):
        return value
    text = str(value).strip()
    if halves := _HALVES.fullmatch(text):
        return (int(halves[1], 16) << 32) + int(halves[2], 16)
    try:
        return int(text, 16 if text.lower().startswith("0x") else 10)
    except ValueError:
        raise ValueError(f"{value!r} is neither a term nor a position in a log") from None


class Conversation:
    """Builds and sends a description's queries for one node, using that node's variables."""

    def __init__(self, description: Description, at: Access) -> None:
        self.at = at
        self._variables = settings_of(description, at.node)
        self._ports = {port.name: port.number for port in ports_of(description, at.node)}

    def question(self, ask: Ask, values: Values | None = None) -> Query:
        """Render a query, with ``values`` quoted as its connection method requires."""
        values, way = values or {}, ask.way
        if way.kind == "http":
            return self._request(ask, values)
        write = QUOTES.get(way.quotes, str)
        text = self._filled(ask.text, _written(values, write))
        if way.kind == "tcp":
            hosts = hosts_in(way.hosts, self._variables)
            if not way.until:
                return TcpQuery(self._ports[way.port], text, hosts=hosts)
            login = self._filled(way.login)
            # A server that keeps the connection open waits for a line ending.
            text, login = (f"{one}\n" if one and one[-1] != "\n" else one for one in (text, login))
            greeting = way.greeting
            return TcpQuery(self._ports[way.port], text, way.until, login, hosts, greeting)
        return ProgramQuery(
            tuple(self._filled(word) for word in way.program),
            text,
            self._filled(way.mark, {"mark": MARK}),
            self._filled(way.user),
            self._filled(way.login),
        )

    def _request(self, ask: Ask, values: Values) -> HttpQuery:
        in_url = _written(values, QUOTES["url"])
        body = ask.body
        if isinstance(body, dict | list):
            text = json.dumps(self._scope(values).template(body))
        elif body in _ONLY_VALUE and not ask.way.quotes:
            text = str(values["value"])
        else:
            write = QUOTES[ask.way.quotes or "json"]
            text = self._filled(body or "", _written(values, write))
        return HttpQuery(
            self._ports[ask.way.port],
            self._filled(ask.text, in_url),
            ask.method,
            text,
            tuple((name, self._filled(one, in_url)) for name, one in ask.headers.items()),
        )

    def _filled(self, template: str, values: Values | None = None) -> str:
        if is_text_template(template) and "\r" in template:  # Jinja makes "\r\n" a lone "\n"
            whole = template.replace("\r", f"{{{{ {_RETURN} }}}}")
            template, values = (
                MarkedStr(whole, mark_of(template)),
                {**(values or {}), _RETURN: "\r"},
            )
        text = self._scope(values or {}).template(template)
        return "" if text is None else str(text)  # None results from `{% if ... %}` without an else

    def _scope(self, values: Values) -> Scope:
        return Scope((values, self._variables))

    def understood(
        self,
        ask: Ask,
        said: Response,
        more: Mapping[str, Any] | None = None,
    ) -> Expressions:
        """Return an evaluator for expressions over a response. ``more`` holds additional variables."""
        return Expressions((heard(ask, said), more or {}, self._variables))

    def check_allowed(self, ask: Ask, values: Values | None = None, *, timeout: float) -> None:
        """Send a query, and raise `AuthenticationError` if the response denies access."""
        try:
            said = self.at.ask(self.question(ask, values), timeout=timeout)
        except AccessError as error:
            if why := self._why_denied(ask, str(error)):
                raise why from None
            raise
        if ask.way.kind == "http" and said.status in _DENIED:
            text = f"HTTP status {said.status}: {said.text}"
            raise self._why_denied(ask, text) or self._denied(text, _HEADERS)
        if why := self._why_denied(ask, said.text):
            raise why

    def _why_denied(self, ask: Ask, answer: str) -> AuthenticationError | None:
        for pattern, hint in ask.way.denied.items():
            if re.search(pattern, answer):
                return self._denied(answer, self._filled(hint))
        return None

    def _denied(self, answer: str, hint: str) -> AuthenticationError:
        said = " ".join(answer.split())[:_SHOWN]
        return AuthenticationError(f"{self.at.node.name}: access denied: {said}", hint=hint)

    def asked(self, ask: Ask, values: Values | None = None, *, timeout: float) -> Expressions:
        """Send a query and return an evaluator for its response. Raises `AccessError`."""
        said = self.at.ask(self.question(ask, values), timeout=timeout)
        return self.understood(ask, said, values)


def _written(values: Values, write: Callable[[str], str]) -> Values:
    """Quote the strings in ``values`` for use in a query. Numbers are left unchanged."""

    def written(value: str | int | list[str]) -> str | int | list[str]:
        if isinstance(value, list):
            return [write(item) for item in value]
        return write(value) if isinstance(value, str) else value

    return {name: written(value) for name, value in values.items()}


def heard(ask: Ask, said: Response) -> Heard:
    """Return the variables through which expressions access a response."""
    return Heard(said, exact=ask.way.kind == "http")
