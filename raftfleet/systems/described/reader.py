"""Parses and validates a system description, without contacting any host."""

from __future__ import annotations

import re
from datetime import UTC, tzinfo
from signal import Signals
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

from msgspec.structs import replace

from raftfleet.errors import SourceError
from raftfleet.inventory.marked import MarkedDict, mark_of
from raftfleet.journal.values import Chooser
from raftfleet.playbook.templating.check_syntax import names_in
from raftfleet.systems.log_rules import LEVELS

from .description import (
    ANSWER,
    OUTPUT_WORD,
    Ask,
    Description,
    DigestPart,
    FirstStartPart,
    LogsPart,
    MayLosePart,
    ReadPart,
    Seconds,
    SettingsPart,
    StatusPart,
    StorePart,
    TimingPart,
    VotesPart,
    Way,
    WritePart,
    WritesPart,
    prefix_of,
)
from .quotes import QUOTES
from .section import Section, check_pattern, checked_template

if TYPE_CHECKING:
    from collections.abc import Collection

__all__ = ["read_description"]

_NODE: Final = ("node", "address", "addresses")
_KEYS: Final = (
    *("name", "about", "variables", "ports", "beside", "programs", "processes", "ways"),
    *("status", "votes", "settings", "writes", "digest", "logs", "stop", "failover", "lacks"),
    *("first_start", "data", "version", "watchdog"),
)
_WAY: Final = (
    *("program", "user", "mark", "http", "tcp", "until", "login"),
    *("greeting", "quotes", "denied", "hosts"),
)
_HTTP: Final = ("path", "method", "body", "headers")
_METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE")
_VIEW: Final = (
    *("leader", "takes_writes", "term", "position", "log_end", "history"),
    *("called", "follows", "voters", "learner", "sees", "no_failover", "cannot_lead"),
)
_OF_LEADERS: Final = ("leader", "term", "follows", "cannot_lead")
_WRITES: Final = (
    "prepare",
    "write",
    "read",
    "read_many",
    "remove",
    "clean_up",
    "create",
    "swap",
    "may_lose",
    "may_forget",
    "harmless",
)
_CHANGE: Final = ("acknowledged", "refused", "leader", "revision")
_STOP: Final = ("signal", "within", "status")
_FAILOVER: Final = ("from", "to", "silent", "again", "store", "hands_over", "shares_terms")
_LOGS: Final = ("files", "line", "time", "zone", "levels", "markers", "harmless", "problems")
_MARKERS: Final = (
    *("shutdown_requested", "terminating", "forced", "recovering", "joining"),
    *("snapshot_receiving", "snapshot_received", "snapshot_taking", "snapshot_taken"),
)
_HOST: Final = "host"
_LACKED: Final = ("writes", "logs", "timing", "membership")
_FLAGS: Final = re.compile(r"\A\(\?([imsx]+)\)(.*)\Z", re.DOTALL)
_NAME: Final = re.compile(r"[a-z][a-z0-9_-]*")


def read_description(given: Any, name: str = "") -> Description:
    """Validate a description that was loaded from YAML. ``name`` is the stem of its file, if any.

    Raises `SourceError` with the location of the first mistake.
    """
    return _Reader(Section(given, "", _KEYS, mark_of(given)), name).description()


class _Reader:
    def __init__(self, top: Section, name: str) -> None:
        self._top = top
        self._name = self._checked_name(name)
        self._variables = self._read_variables()
        self._known = (*self._variables, *_NODE)
        self._ports, self._beside = self._read_ports("ports"), self._read_ports("beside")
        self._ways = self._read_ways()

    def description(self) -> Description:
        top = self._top
        return Description(
            self._name,
            top.mark,
            top.text("about"),
            self._variables,
            self._ports,
            self._beside,
            tuple(map(str, top.texts("programs"))),
            tuple(map(str, top.texts("processes"))),
            self._status(),
            self._votes(),
            self._settings(),
            self._writes(),
            self._digest(),
            _logs(top, self._known),
            _timing(top, self._known),
            self._first_start(),
            self._stop_signal(),
            self._lacks(),
            top.template("data", self._known),
            self._version(),
            watchdog=top.expression("watchdog", ("config",)),
        )

    def _checked_name(self, name: str) -> str:
        said = self._top.text("name", name)
        if not said:
            raise SourceError(
                "a system that is described in the inventory needs a name",
                self._top.mark,
                hint="for example name: mydb",
            )
        if name and said != name:
            raise self._top.error("name", f"is {str(said)!r}, but the file is called {name}.yml")
        if not _NAME.fullmatch(said):
            raise self._top.error(
                "name", f"cannot be {str(said)!r}", "it has small letters, digits, - and _"
            )
        return str(said)

    def _read_variables(self) -> MarkedDict:
        found = self._top.names("variables").given
        prefix = prefix_of(self._name)
        for name in found:
            if not re.fullmatch(rf"{re.escape(prefix)}\w+", str(name)):
                raise SourceError(
                    f"variables: the name {name!r} does not begin with {prefix}",
                    found.key_mark(name),
                    hint=f"{prefix}{name}: then a misspelt one in an inventory is noticed",
                )
        return found

    def _read_ports(self, key: str) -> MarkedDict:
        ports = self._top.names(key)
        return MarkedDict(
            {one: ports.template(one, self._known) for one in ports},
            values={one: mark for one in ports if (mark := ports.at(one))},
        )

    def _read_ways(self) -> dict[str, Way]:
        ways = self._top.names("ways")
        return {name: self._way(name, ways) for name in ways}

    def _way(self, name: str, ways: Section) -> Way:
        one = ways.section(name, _WAY)
        kinds = [kind for kind in ("program", "http", "tcp") if kind in one]
        if len(kinds) != 1:
            problem = " and ".join(kinds) or "no program, http or tcp"
            raise ways.error(name, f"has {problem}", "a way is one of program, http and tcp")
        kind = kinds[0]
        needless = {
            "program": ("until", "greeting", "hosts"),
            "http": ("until", "login", "greeting", "mark", "user", "hosts"),
            "tcp": ("mark", "user"),
        }
        for key in needless[kind]:
            if key in one:
                raise one.error(key, f"means nothing beside {kind}")
        quotes, denied = one.word("quotes", QUOTES), self._denied(one)
        # `until` is later combined with another pattern, and global flags are valid only at the
        # start of a pattern. Convert them to scoped flags.
        until = _FLAGS.sub(r"(?\1:\2)", one.pattern("until"))
        if kind != "program":
            port = one.word(kind, (*self._ports, *self._beside))
            login = one.template("login", self._known)
            if login and not until:
                raise one.error("login", "needs until, which says where the answer to it ends")
            greeting = _FLAGS.sub(r"(?\1:\2)", one.pattern("greeting"))
            way = Way(name, kind, port, until=until, quotes=quotes, login=login, denied=denied)
            return replace(way, greeting=greeting, hosts=one.word("hosts", self._variables))
        if "mark" not in one:
            raise SourceError(
                f"{one.where} lacks mark, a question whose answer shows {{{{ mark }}}}",
                one.mark,
                hint='for example "ECHO {{ mark }}": an answer ends where the mark comes',
            )
        mark = one.template("mark", (*self._known, "mark"))
        if "{{" not in mark:
            raise one.error("mark", "has to print {{ mark }}")
        program = one.texts("program", self._known)
        user = one.template("user", self._known)
        way = Way(name, kind, program=program, user=user, mark=mark, quotes=quotes, denied=denied)
        return replace(way, login=one.template("login", self._known))

    def _denied(self, way: Section) -> dict[str, str]:
        """Read `denied`, which maps patterns for responses that deny access to hints."""
        denied = way.names("denied")
        for pattern in denied:
            check_pattern(pattern, denied.where, denied.given.key_mark(pattern))
        return {pattern: denied.template(pattern, self._known) for pattern in denied}

    def _ask(self, section: Section, key: str = "ask", values: Collection[str] = ()) -> Ask:
        """Read a query. ``values`` names the placeholders that it is allowed to use."""
        section.need(key)
        if not self._ways:
            raise section.error(key, "cannot be asked: there are no ways")
        one = section.section(key, self._ways)
        if len(one.given) != 1:
            raise section.error(
                key, "wants one way and what to ask it", f"ways: {', '.join(self._ways)}"
            )
        (name,) = one
        way, names = self._ways[name], (*self._known, *values)
        if way.kind != "http" or not isinstance(one.given[name], dict):
            asked = Ask(way, one.template(name, names))
        else:
            asked = self._request(
                way, Section(one.given[name], one.name_of(name), _HTTP, one.at(name)), names
            )
        if way.kind != "http" and not way.quotes and _uses(asked.text, values):
            raise SourceError(
                f"ways.{name} does not say how values are written in questions",
                one.at(name),
                hint=f"give it quotes: {', '.join(QUOTES)}",
            )
        return asked

    def _request(self, way: Way, one: Section, names: Collection[str]) -> Ask:
        one.need("path")
        headers = one.names("headers")
        body = one.given.get("body")
        if isinstance(body, dict | list):
            _check_inside(body, names)
        elif body is not None:
            body = one.template("body", names)
        return Ask(
            way,
            one.template("path", names),
            one.word("method", _METHODS, "GET" if body is None else "POST"),
            body,
            {name: headers.template(name, names) for name in headers},
        )

    def _stop_signal(self) -> str:
        one = self._top.section("stop", _STOP)
        signals = [one.name.removeprefix("SIG") for one in Signals]
        return one.word("signal", signals)

    def _lacks(self) -> dict[str, str]:
        one = self._top.section("lacks", _LACKED)
        for part in one:
            if part in self._top:
                raise self._top.error(part, "is there, and `lacks` says that it is not")
        return {part: str(one.text(part)) for part in one}

    def _status(self) -> StatusPart:
        self._top.need("status")
        one = self._top.section("status", ("ask", "also", "values", *_VIEW))
        if "takes_writes" not in one:
            one.need("leader")
        for key in _OF_LEADERS if "takes_writes" in one else ():
            if key in one:
                raise one.error(key, "means nothing beside takes_writes, as there is no leader")
        also, given = self._also(one), one.names("values")
        names = (*self._known, *ANSWER, *also, *given)
        values = {name: given.expression(name, names) for name in given}
        expressions = {key: one.expression(key, names) for key in _VIEW}
        return StatusPart(self._ask(one), also, values=values, **expressions)

    def _votes(self) -> VotesPart:
        known = ("chosen_by", "replicas", "max_lag", "hosts", "store", "stopped_leave", "failsafe")
        one = self._top.section("votes", known)
        return VotesPart(
            Chooser(one.word("chosen_by", tuple(Chooser), Chooser.NODES)),
            one.expression("replicas", self._known),
            one.expression("max_lag", self._known),
            one.word("hosts", self._variables),
            self._store(one) if "store" in one else None,
            one.switch("stopped_leave"),
            one.expression("failsafe", self._known),
        )

    def _store(self, votes: Section) -> StorePart:
        one = votes.names("store")
        names = (*self._known, *ANSWER)
        systems = {name: one.expression(name, names) for name in one if name != "ask"}
        return StorePart(self._ask(one), systems)

    def _first_start(self) -> FirstStartPart | None:
        if "first_start" not in self._top:
            return None
        one = self._top.section("first_start", ("ask", "position", "command"))
        one.need("position", "command")
        ask = self._ask(one)
        if ask.way.kind != "program":
            raise one.error("ask", "has to ask a program, as the node does not run")
        position = one.expression("position", (*self._known, *ANSWER))
        return FirstStartPart(ask, position, one.template("command", (*self._known, "service")))

    def _also(self, section: Section) -> dict[str, Ask]:
        also = section.names("also")
        return {name: self._ask(also, name) for name in also}

    def _settings(self) -> SettingsPart | None:
        if "settings" not in self._top:
            return None
        one = self._top.section("settings", ("ask", "also", *self._variables))
        also = self._also(one)
        names = (*self._known, *ANSWER, *also)
        said = {name: one.expression(name, names) for name in self._variables if name in one}
        return SettingsPart(self._ask(one), also, said)

    def _writes(self) -> WritesPart | None:
        if "writes" not in self._top:
            return None
        one = self._top.section("writes", _WRITES)
        one.need("write", "read", "remove", *(["create"] if "swap" in one else []))
        return WritesPart(
            self._change(one, "write", ("key", "value")),
            self._read(one),
            self._change(one, "remove", ("key",)),
            self._ask(one, "prepare") if "prepare" in one else None,
            self._change(one, "clean_up", ()) if "clean_up" in one else None,
            self._may_lose(one, "may_lose"),
            self._ask(one, "harmless", ("key",)) if "harmless" in one else None,
            self._may_lose(one, "may_forget"),
            self._change(one, "create", ("key",), ("value",)) if "create" in one else None,
            self._swap(one) if "swap" in one else None,
            self._read_many(one) if "read_many" in one else None,
        )

    def _digest(self) -> DigestPart | None:
        if "digest" not in self._top:
            return None
        one = self._top.section("digest", ("reached", "read"))
        one.need("reached", "read")
        reached, read = (
            one.section("reached", ("ask", "value", "size")),
            one.section("read", ("ask", "value", "since")),
        )
        names = (*self._known, *ANSWER, "until")
        return DigestPart(
            ReadPart(self._ask(reached), reached.expression("value", names)),
            ReadPart(self._ask(read, values=("until",)), read.expression("value", names)),
            read.expression("since", names),
            reached.expression("size", names),
        )

    def _version(self) -> ReadPart | None:
        if "version" not in self._top:
            return None
        one = self._top.section("version", ("ask", "value"))
        one.need("value")
        return ReadPart(self._ask(one), one.expression("value", (*self._known, *ANSWER)))

    def _may_lose(self, writes: Section, key: str) -> MayLosePart | None:
        if key not in writes:
            return None
        if not isinstance(writes.given[key], dict):
            return MayLosePart(writes.expression(key, self._known))
        one = writes.section(key, ("why", "seconds"))
        one.need("why")
        return MayLosePart(
            one.expression("why", self._known), _seconds(one, "seconds", self._known)
        )

    def _change(
        self, writes: Section, key: str, values: Collection[str], more: Collection[str] = ()
    ) -> WritePart:
        """Read a write operation. Its query must use the placeholders ``values`` and may use ``more``."""
        one = writes.section(key, ("ask", *_CHANGE))
        one.need("acknowledged")
        names = (*self._known, *ANSWER, *values, *more)
        ask = self._ask(one, values=(*values, *more))
        for value in values:
            if not _uses(ask, (value,)):
                raise one.error("ask", f"does not hold {{{{ {value} }}}}")
        return WritePart(ask, *(one.expression(name, names) for name in _CHANGE))

    def _swap(self, writes: Section) -> WritePart:
        part = self._change(writes, "swap", ("key", "value"), ("expected", "revision"))
        if not _uses(part.ask, ("expected", "revision")):
            raise writes.error("swap", "does not hold {{ expected }}, nor its {{ revision }}")
        return part

    def _read_many(self, writes: Section) -> ReadPart:
        section = writes.section("read_many", ("ask", "values"))
        section.need("values")
        ask = self._ask(section, values=("keys",))
        return ReadPart(ask, section.expression("values", (*self._known, *ANSWER, "keys")))

    def _read(self, writes: Section) -> ReadPart:
        one = writes.section("read", ("ask", "value", "missing"))
        one.need("value")
        names = (*self._known, *ANSWER, "key")
        ask = self._ask(one, values=("key",))
        return ReadPart(ask, one.expression("value", names), one.expression("missing", names))


def _check_inside(value: Any, names: Collection[str]) -> None:
    for item in value.values() if isinstance(value, dict) else value:
        if isinstance(item, dict | list):
            _check_inside(item, names)
        else:
            checked_template(item, names)


def _uses(value: Any, names: Collection[str]) -> bool:
    """Return whether a query, or a part of a query, uses any of the given variables."""
    if isinstance(value, Ask):
        return any(_uses(part, names) for part in (value.text, value.body, value.headers))
    if isinstance(value, dict | list):
        return any(
            _uses(one, names) for one in (value.values() if isinstance(value, dict) else value)
        )
    return isinstance(value, str) and not names_in(value).isdisjoint(names)


def _logs(top: Section, names: Collection[str]) -> LogsPart | None:
    """Read the `logs` section, if present. Raises `SourceError` if it is invalid."""
    if "logs" not in top:
        return None
    one = top.section("logs", _LOGS)
    one.need("line")
    levels = one.names("levels")
    markers = one.section("markers", _MARKERS)
    for key in ("harmless", "problems"):
        for text in one.texts(key):
            check_pattern(text, one.name_of(key), one.at(key))
    return LogsPart(
        one.texts("files", names) or (OUTPUT_WORD,),
        one.pattern("line", ("time", "message")),
        one.text("time"),
        _zone(one),
        {name: levels.word(name, LEVELS) for name in levels},
        {name: markers.text(name) for name in markers},
        one.texts("harmless"),
        one.texts("problems"),
    )


def _zone(one: Section) -> tzinfo | None:
    name = one.text("zone")
    if name == _HOST:
        return None
    try:
        return ZoneInfo(str(name)) if name else UTC
    except (OSError, ValueError):
        raise one.error(
            "zone", f"does not know {str(name)!r}", f"for example Europe/Berlin, or {_HOST}"
        ) from None


def _timing(top: Section, names: Collection[str]) -> TimingPart | None:
    """Read the `failover` and `stop` sections, if present. Raises `SourceError` if they are invalid."""
    if "failover" not in top and "stop" not in top:
        return None
    failover = top.section("failover", _FAILOVER)
    if "failover" in top:
        failover.need("from", "to")
    stop = top.section("stop", _STOP)
    status = stop.given.get("status", 0)
    if isinstance(status, bool) or not isinstance(status, int):
        raise stop.error("status", f"wants the number of an exit status, not {status!r}")
    return TimingPart(
        _span(failover, names),
        _span(failover.section("silent", ("from", "to")), names),
        _seconds(failover, "again", names),
        _seconds(failover, "store", names),
        failover.switch("hands_over"),
        failover.expression("shares_terms", names),
        _seconds(stop, "within", names),
        status,
    )


def _span(section: Section, names: Collection[str]) -> tuple[Seconds, Seconds] | None:
    first, last = _seconds(section, "from", names), _seconds(section, "to", names)
    return (first, last) if first and last else None


def _seconds(section: Section, key: str, names: Collection[str]) -> Seconds | None:
    """Read a duration in seconds, given as a number, a template or an expression."""
    if key not in section:
        return None
    text = section.text(key)
    whole = section.template(key, names) if "{{" in text else section.expression(key, names)
    return Seconds(section.name_of(key), whole, section.at(key))
