"""Parses a query of a YAML system description, which has the form `{METHOD: QUERY}`."""

from collections.abc import Collection, Mapping
from typing import Any, Final

from msgspec import field

from raftfleet.errors import SourceError
from raftfleet.util.record import Record
lazy from raftfleet.playbook.templating.check_syntax import names_in

from .keys import (
    Context,
    Keys,
    key,
    named,
    parsed_key,
    switch,
    template,
)
from .quotes import QUOTES
from .scripts import read_script
from .section import Section, check_templates_in
lazy from .sections.ways import ConnectionMethod

__all__ = ["QueryTemplate", "preliminary_queries", "query", "read_query", "uses_any"]

_METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE")


class QueryTemplate(Record, frozen=True):
    """A template for a query to a node, as written under `ask` in a YAML system description.

    ``text`` is the query itself or, for HTTP, the request path. ``body`` is the HTTP request body,
    and is sent as JSON if it is a mapping. With ``download``, the body of an HTTP response is read
    completely, but only its first bytes are kept.
    """

    way: ConnectionMethod
    text: str
    method: str = "GET"
    body: Any = None
    headers: Mapping[str, str] = field(default_factory=dict)
    download: bool = False


class _Request(Keys, heading="HTTP queries"):
    """The mapping that defines an HTTP request.

    A query for an `http` connection method is a path, or a mapping with these keys.
    """

    path = key(template, required=True)
    """The request's path. Values in it are URL-encoded."""

    @parsed_key()
    def method(self) -> str:
        """The HTTP method. The default is `GET`, or `POST` if there is a body."""
        return self.section.word("method", _METHODS, "GET" if self.body is None else "POST")

    @parsed_key()
    def body(self) -> Any:
        """The request's body. A mapping is sent as JSON. A body that is just `{{ value }}` is sent unchanged."""
        body = self.section.given.get("body")
        if isinstance(body, dict | list):
            check_templates_in(body, self.context.known)
            return body
        return None if body is None else template(self, "body")

    headers = key(named(template))
    """A mapping of request headers."""
    download = key(switch)
    """`true` reads the response completely, but keeps only its first 1024 bytes. Use it for snapshots."""


def query(keys: Keys, name: str, *inserted: str) -> QueryTemplate:
    """Parse a query. It can use the variables ``inserted``, besides those of its context."""
    context = keys.context.adding(inserted=inserted)
    return read_query(keys.section, name, context.ways, context.known, context.inserted)


def preliminary_queries(keys: Keys, name: str) -> dict[str, QueryTemplate]:
    """Parse the named queries under `also`, into which no values are inserted."""
    also = keys.section.names(name)
    return {entry: read_query(also, entry, keys.context.ways, keys.context.known) for entry in also}


def read_query(
    section: Section,
    key: str,
    ways: Mapping[str, ConnectionMethod],
    known: Collection[str],
    values: Collection[str] = (),
) -> QueryTemplate:
    """Parse the query under ``key``, which uses one of the connection methods in ``ways``.

    Its template can use the variables ``known``, and the ``values`` that are quoted on insertion.
    """
    section.need(key)
    if not ways:
        raise section.error(
            key,
            "needs a connection method, but the description defines none under `ways`",
            "add one under `ways`, with the key `program`, `http` or `tcp`",
        )
    given = section.section(key, ways)
    if len(given.given) != 1:
        raise section.error(
            key,
            "must map exactly one connection method to a query",
            f"connection methods defined under `ways`: {', '.join(ways)}",
        )
    (name,) = given
    way, names = ways[name], (*known, *values)
    if way.kind == "program":
        ask = QueryTemplate(way, read_script(given, name, names))
    elif way.kind == "tcp" or not isinstance(given.given[name], dict):
        ask = QueryTemplate(way, given.template(name, names))
    else:
        http = _Request.under(given, name, Context(names))
        ask = QueryTemplate(way, http.path, http.method, http.body, http.headers, http.download)
    if way.kind != "http" and not way.quotes and uses_any(ask.text, values):
        raise SourceError(
            f"raftfleet inserts keys or values into this query, but its connection method `ways.{name}` does not specify how to quote them",
            given.at(name),
            hint=f"set `ways.{name}.quotes` to the style that the server or program accepts, such as `sql` for 'it''s'. The styles are {', '.join(QUOTES)}; see docs/extending/write-a-description.md",
        )
    return ask


def uses_any(value: Any, names: Collection[str]) -> bool:
    """Return whether a template, or any template inside a query or mapping, uses these variables."""
    if isinstance(value, QueryTemplate):
        return any(uses_any(part, names) for part in (value.text, value.body, value.headers))
    if isinstance(value, dict | list):
        return any(
            uses_any(item, names) for item in (value.values() if isinstance(value, dict) else value)
        )
    return isinstance(value, str) and not names_in(value).isdisjoint(names)
