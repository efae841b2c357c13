"""Parses a query of a YAML system description, which has the form `{METHOD: QUERY}`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import SourceError
from raftfleet.playbook.templating.check_syntax import names_in

from . import keys
from .description import QueryTemplate
from .quotes import QUOTES
from .scripts import read_script
from .section import Section, check_templates_in

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from .description import ConnectionMethod

__all__ = ["read_query", "uses_any"]

_METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE")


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
    query = section.section(key, ways)
    if len(query.given) != 1:
        raise section.error(
            key,
            "must map exactly one connection method to a query",
            f"connection methods defined under `ways`: {', '.join(ways)}",
        )
    (name,) = query
    way, names = ways[name], (*known, *values)
    if way.kind == "program":
        ask = QueryTemplate(way, read_script(query, name, names))
    elif way.kind == "tcp" or not isinstance(query.given[name], dict):
        ask = QueryTemplate(way, query.template(name, names))
    else:
        ask = _request(
            way,
            Section(query.given[name], query.name_of(name), keys.REQUEST, query.at(name)),
            names,
        )
    if way.kind != "http" and not way.quotes and uses_any(ask.text, values):
        raise SourceError(
            f"raftfleet inserts keys or values into this query, but its connection method `ways.{name}` does not specify how to quote them",
            query.at(name),
            hint=f"set `ways.{name}.quotes` to the style that the server or program accepts, such as `sql` for 'it''s'. The styles are {', '.join(QUOTES)}; see docs/guides/write-a-description.md",
        )
    return ask


def _request(way: ConnectionMethod, section: Section, names: Collection[str]) -> QueryTemplate:
    section.need("path")
    headers = section.names("headers")
    body = section.given.get("body")
    if isinstance(body, dict | list):
        check_templates_in(body, names)
    elif body is not None:
        body = section.template("body", names)
    return QueryTemplate(
        way,
        section.template("path", names),
        section.word("method", _METHODS, "GET" if body is None else "POST"),
        body,
        {name: headers.template(name, names) for name in headers},
        section.switch("download"),
    )


def uses_any(value: Any, names: Collection[str]) -> bool:
    """Return whether a template, or any template inside a query or mapping, uses these variables."""
    if isinstance(value, QueryTemplate):
        return any(uses_any(part, names) for part in (value.text, value.body, value.headers))
    if isinstance(value, dict | list):
        return any(
            uses_any(item, names) for item in (value.values() if isinstance(value, dict) else value)
        )
    return isinstance(value, str) and not names_in(value).isdisjoint(names)
