"""Parses the definition of a fact in an audit file."""

import graphlib
import inspect
import re
from collections.abc import Callable, Collection, Mapping
from typing import Any, Final
lazy from pathlib import Path

from raftfleet.errors import SourceError
from raftfleet.inventory import mark_of
from raftfleet.inventory.yaml_loader import read_text
from raftfleet.systems.described import is_described
from raftfleet.systems.described.keys import ANSWER
from raftfleet.systems.described.queries import QueryTemplate, read_query
from raftfleet.systems.facts import MODULES, function_named
from raftfleet.util.record import Record
lazy from raftfleet.playbook.templating.check_syntax import names_in
lazy from raftfleet.systems import System
lazy from raftfleet.systems.described.section import Section

from . import keys

__all__ = ["Fact", "Script", "check_cycles", "names_in_all", "parse_fact"]

_FACT_NAME: Final = re.compile(r"[a-z][a-z0-9_]*")
_RESERVED: Final = (*ANSWER, *keys.OF_FINDING, "item", "nodes", *keys.DERIVED_FACTS)


class Script(Record, frozen=True):
    """The verbatim text of a command or query, and the expressions for its shell variables."""

    text: str
    variables: Mapping[str, str]


class Fact(Record, frozen=True, kw_only=True):
    """How to read one fact. `keys.FACT` describes the fields.

    Attributes:
        source: The key that reads from the node, such as `command`, or "" if there is none.
        request: That key's expression, template or name.
        port: The name of the port, for `http`.
        query: The query, for `ask`.
        script: The file that replaces ``request``, or the text of ``query``.
    """

    name: str
    about: str = ""
    once: bool = False
    on_leader: bool = False
    applies: str = ""
    source: str = ""
    request: str = ""
    port: str = ""
    query: QueryTemplate | None = None
    script: Script | None = None
    function: Callable[..., Any] | None = None
    as_node: bool = False
    in_container: bool = False
    binary: str = ""
    runs: str = ""
    value: str = ""
    until: str = ""
    if_unknown: Mapping[str, Any] = {}
    secret: bool = False
    needs: str = ""
    placeholder_for: str = ""

    @property
    def parameters(self) -> tuple[str, ...]:
        """The facts that are passed to ``function``."""
        return (*inspect.signature(self.function).parameters,) if self.function else ()

    @property
    def reads_status(self) -> bool:
        """Whether ``value`` interprets the status of its request, and so handles a failure."""
        return "status" in names_in(self.value)

    @property
    def uses(self) -> frozenset[str]:
        """The names that reading the fact requires, apart from those in ``applies``."""
        request = self.query.text if self.query else self.request
        variables = self.script.variables.values() if self.script else ()
        names = names_in_all(request, self.value, self.binary, self.runs, *variables)
        return names.union(self.parameters) - {*ANSWER}


def names_in_all(*templates: str) -> frozenset[str]:
    """Return the variables that any of these templates uses."""
    return frozenset().union(*map(names_in, templates))


def parse_fact(
    facts: Section, name: str, names: Collection[str], system: System, directory: Path
) -> Fact:
    """Parse a fact that can use the variables ``names``. Its script is relative to ``directory``."""
    if not _FACT_NAME.fullmatch(name) or name in _RESERVED:
        hint = f"use lowercase letters, digits and _, and none of: {', '.join(_RESERVED)}"
        raise facts.error(name, "is not a valid name for a fact", hint)
    if not isinstance(facts.given[name], dict):
        facts.need(name)
        return Fact(name=name, value=facts.expression(name, names))
    fact = facts.section(name, keys.FACT)
    source, *others = [key for key in keys.SOURCES if key in fact] or [""]
    if others:
        raise fact.error(others[0], f"cannot be combined with `{source}`", "define two facts")
    if not source:
        fact.need("value")
    for key in ("as_node", "in_container", "binary", "runs"):
        if key in fact and source != "command":
            raise fact.error(key, "applies only to `command`")
    for other in (substitutes := fact.names("if_unknown")):
        if other not in names:
            raise substitutes.error(other, "is not a fact")
    # A template can use loops, which an expression cannot.
    is_template = str(fact.given.get("value")).startswith("{%")
    read_value = fact.template if is_template else fact.expression
    return Fact(
        name=name,
        about=fact.text("about"),
        once=fact.switch("once"),
        on_leader=fact.switch("on_leader"),
        applies=fact.expression("applies", names),
        source=source,
        **_request(fact, source, names, system, directory),
        as_node=fact.switch("as_node") or "binary" in fact,
        in_container=fact.switch("in_container"),
        binary=fact.expression("binary", names),
        runs=fact.expression("runs", names),
        value=read_value("value", (*names, *ANSWER) if source else names),
        until=fact.expression("until", (*MODULES, "samples")),
        if_unknown=dict(substitutes.given),
        secret=fact.switch("secret"),
        needs=str(fact.text("needs")),
        placeholder_for=str(fact.text("placeholder_for")),
    )


def _request(
    fact: Section, source: str, names: Collection[str], system: System, directory: Path
) -> dict[str, Any]:
    """Return the fields of a `Fact` that describe its request."""
    if source == "ask":
        ways = system.description.ways if is_described(system) else {}
        query = fact.names("ask")
        way = ways.get(next(iter(query))) if len(query.given) == 1 else None
        if way and way.kind == "program" and isinstance(query.given[way.name], dict):
            script = _script(query, way.name, names, directory)
            return {"query": QueryTemplate(way, ""), "script": script}
        return {"query": read_query(fact, "ask", ways, names)}
    if source == "http":
        target = fact.names("http")
        if len(target.given) != 1:
            raise fact.error("http", "must map the name of one port to a path")
        (port,) = target
        return {"port": port, "request": target.template(port, names)}
    if source == "adapter":
        return {"request": fact.word("adapter", system.audit_readers)}
    if source == "function":
        return {"function": _function(fact, names)}
    if source == "command" and isinstance(fact.given["command"], dict):
        return {"script": _script(fact, "command", names, directory)}
    read = fact.template if source == "command" else fact.expression
    return {"request": read(source, names)}


def _script(parent: Section, key: str, names: Collection[str], directory: Path) -> Script:
    section = parent.section(key, keys.SCRIPT)
    section.need("file")
    if not (path := directory / str(section.text("file"))).is_file():
        raise section.error("file", f"names {path}, which does not exist")
    for name in (variables := section.names("with")):
        if not (name.isascii() and name.isidentifier()):
            raise variables.error(name, "is not a valid name for a shell variable")
    return Script(
        read_text(path, str(path)).replace("\r\n", "\n"),
        {n: variables.expression(n, names) for n in variables},
    )


def _function(fact: Section, names: Collection[str]) -> Callable[..., Any]:
    if not (function := function_named(fact.text("function"))):
        raise fact.error("function", "is not a function in raftfleet/products/ or systems/facts/")
    if unknown := [n for n in inspect.signature(function).parameters if n not in names]:
        raise fact.error("function", f"needs the fact `{unknown[0]}`, which is not defined")
    return function


def check_cycles(facts: Mapping[str, Fact]) -> None:
    """Raise `SourceError` if a fact depends on itself."""
    graph = {name: fact.uses | names_in(fact.applies) for name, fact in facts.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        raise SourceError(
            f"a fact depends on itself: {' -> '.join(cycle)}",
            mark_of(facts[cycle[0]].value or facts[cycle[0]].request),
            hint="give one of these facts an expression that uses none of the others",
        ) from None
