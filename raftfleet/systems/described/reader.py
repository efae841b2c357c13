"""Parses and validates a YAML system description, without contacting any host."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import replace

from raftfleet.errors import SourceError
from raftfleet.inventory.marked import MarkedDict, mark_of
from raftfleet.journal.values import Chooser
from raftfleet.playbook.templating.check_syntax import cached_on_disk
from raftfleet.portability import LinuxSignal
from raftfleet.systems.drivers import built_in_drivers

from . import keys
from .description import (
    ANSWER,
    AfterStartSection,
    ClientSection,
    ConfirmSection,
    ConnectionMethod,
    Description,
    DigestSection,
    FirstStartSection,
    MaintenanceSection,
    MayLoseSection,
    MembershipSection,
    OperationSection,
    QueryTemplate,
    ReadSection,
    SettingsSection,
    SetupSection,
    StatusSection,
    StoreSection,
    SwitchoverSection,
    VotesSection,
    WriteSection,
    WritesSection,
    prefix_of,
)
from .discovery import read_discovery
from .groups_reader import read_groups
from .logs_and_times import read_logs, read_seconds, read_timing
from .messaging import read_messaging
from .queries import read_query, uses_any
from .quotes import QUOTES
from .recommendations import read_rules
from .scripts import read_command_line, read_script
from .section import Section, check_pattern, check_templates_in

if TYPE_CHECKING:
    from collections.abc import Collection

__all__ = ["read_description"]

_NODE: Final = ("node", "address", "addresses")
_STATUS_EXPRESSIONS: Final = tuple(
    key for key in keys.STATUS if key not in {"ask", "also", "values", "discards", "name", "groups"}
)
_LEADER_KEYS: Final = ("leader", "term", "follows", "cannot_lead", "members", "discards", "groups")
_CHANGE: Final = ("acknowledged", "refused", "leader", "revision")
_CANDIDATE: Final = ("candidate", "candidate_address")
_FLAGS: Final = re.compile(r"\A\(\?([imsx]+)\)(.*)\Z", re.DOTALL)
_NAME: Final = re.compile(r"[a-z][a-z0-9_-]*")


def read_description(given: Any, name: str = "") -> Description:
    """Validate a system description that was loaded from YAML, and return it as a `Description`.

    ``name`` is the file name without `.yml`, or "" for a description in the inventory. Raises
    `SourceError` with the location of the first mistake.
    """
    with cached_on_disk(f"description of {name}"):
        return _Reader(Section(given, "", keys.TOP, mark_of(given)), name).description()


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
            name=self._name,
            mark=top.mark,
            about=top.text("about"),
            variables=self._variables,
            ports=self._ports,
            beside=self._beside,
            ways=self._ways,
            programs=tuple(map(str, top.texts("programs"))),
            processes=tuple(map(str, top.texts("processes"))),
            status=self._status(),
            discovery=read_discovery(top, self._variables),
            votes=self._votes(),
            settings=self._settings(),
            writes=self._writes(),
            messaging=read_messaging(top, self._known, self._ask),
            driver=top.word("driver", built_in_drivers()),
            setup=self._setup(),
            unreachable=top.text("unreachable"),
            digest=self._digest(),
            recommendations=read_rules(top, self._known),
            state=top.section("state", keys.STATE),
            logs=read_logs(top, self._known),
            timing=read_timing(top, self._known),
            first_start=self._first_start(),
            stop_signal=self._stop_signal(),
            lacks=self._lacks(),
            data=top.template("data", self._known),
            version=self._query("version"),
            cluster_id=self._query("cluster_id"),
            topics=self._query("topics"),
            led_topics=self._query("led_topics", names=("called",)),
            watchdog=top.expression("watchdog", ("config",)),
            after_start=self._after_start(),
            starts_within=read_seconds(top.section("start", keys.START), "within", self._known),
            membership=self._membership(),
            switchover=self._switchover(),
            maintenance=self._maintenance(),
            secret_variables=self._secret_variables(),
            shared_prefix=top.switch("shared_prefix"),
        )

    def _checked_name(self, name: str) -> str:
        declared = self._top.text("name", name)
        if not declared:
            raise SourceError(
                "a system that is described in the inventory needs a name",
                self._top.mark,
                hint="add a key such as `name: mydb` to the description",
            )
        if name and declared != name:
            raise self._top.error(
                "name",
                f"is {str(declared)!r}, but the file is called {name}.yml",
                "rename the file, or change `name` to match it",
            )
        if not _NAME.fullmatch(declared):
            raise self._top.error(
                "name",
                f"cannot be {str(declared)!r}",
                "use only lowercase letters, digits, - and _",
            )
        return str(declared)

    def _read_variables(self) -> MarkedDict:
        variables = self._top.names("variables").given
        prefix = prefix_of(self._name)
        for name in variables:
            if not re.fullmatch(rf"{re.escape(prefix)}\w+", str(name)):
                raise SourceError(
                    f"the variable name {name!r} must begin with `{prefix}`, the system's prefix",
                    variables.key_mark(name),
                    hint=f"rename it to {prefix}{name}; the prefix lets raftfleet detect misspelt variables",
                )
        return variables

    def _secret_variables(self) -> tuple[str, ...]:
        names = tuple(map(str, self._top.texts("secret_variables")))
        for name in names:  # a misspelt name would leave the real variable unmasked
            variable = name.partition(".")[0]
            if variable.startswith(prefix_of(self._name)) and variable not in self._variables:
                raise self._top.error(
                    "secret_variables",
                    f"lists `{variable}`, which is not in `variables`",
                    "correct the name, or add the variable to `variables`",
                )
        return names

    def _read_ports(self, key: str) -> MarkedDict:
        ports = self._top.names(key)
        return MarkedDict(
            {name: ports.template(name, self._known) for name in ports},
            values={name: mark for name in ports if (mark := ports.at(name))},
        )

    def _read_ways(self) -> dict[str, ConnectionMethod]:
        ways = self._top.names("ways")
        return {name: self._way(name, ways) for name in ways}

    def _way(self, name: str, ways: Section) -> ConnectionMethod:
        section = ways.section(name, keys.WAY)
        kinds = [kind for kind in ("program", "http", "tcp") if kind in section]
        if len(kinds) != 1:
            problem = " and ".join(f"`{kind}`" for kind in kinds) or "no `program`, `http` or `tcp`"
            raise ways.error(
                name,
                f"has {problem}",
                "a connection method must have exactly one of these keys: `program`, `http`, `tcp`",
            )
        kind = kinds[0]
        of_programs = ("mark", "user", "timeout", "runs", "read_only", "on_host", "environment")
        unsupported = {
            "program": ("until", "greeting", "hosts"),
            "http": ("until", "login", "greeting", "hosts", *of_programs),
            "tcp": ("error", *of_programs),
        }
        for key in unsupported[kind]:
            if key in section:
                raise section.error(
                    key,
                    f"cannot be used together with `{kind}`",
                    f"remove `{key}` from this connection method",
                )
        quotes, denied = section.word("quotes", QUOTES), self._denied(section)
        # `until` is later combined with another pattern, and global flags are valid only at the
        # start of a pattern. Convert them to scoped flags.
        until = _FLAGS.sub(r"(?\1:\2)", section.pattern("until"))
        if kind != "program":
            port = section.word(kind, (*self._ports, *self._beside))
            login = section.template("login", self._known)
            if login and not until:
                raise section.error(
                    "login",
                    "needs `until`, to detect the end of the login's response",
                    "set `until` to a regular expression that matches the end of a response",
                )
            greeting = _FLAGS.sub(r"(?\1:\2)", section.pattern("greeting"))
            way = ConnectionMethod(
                name, kind, port, until=until, quotes=quotes, login=login, denied=denied
            )
            hosts = section.word("hosts", self._variables)
            return replace(way, greeting=greeting, hosts=hosts, error=section.pattern("error"))
        if "mark" not in section:
            raise SourceError(
                f"`{section.where}` is missing `mark`, which raftfleet needs to find the end of each response",
                section.mark,
                hint="set it to a command that makes the client program print the text `{{ mark }}`, "
                'such as `mark: "ECHO {{ mark }}"`. raftfleet sends that command after each query',
            )
        mark = section.template("mark", (*self._known, "mark"))
        if "{{" not in mark:
            raise section.error(
                "mark",
                "has to print {{ mark }}",
                'raftfleet finds the end of each response by that text. Use a query such as "ECHO {{ mark }}"',
            )
        program = read_command_line(section, self._known)
        user = section.template("user", self._known)
        way = ConnectionMethod(
            name, kind, program=program, user=user, mark=mark, quotes=quotes, denied=denied
        )
        timeout = section.given.get("timeout", 0)
        if isinstance(timeout, bool) or not isinstance(timeout, int | float) or timeout < 0:
            raise section.error("timeout", "must be a number of seconds")
        return replace(
            way,
            environment=self._environment(section),
            login=read_script(section, "login", self._known),
            timeout=float(timeout),
            error=section.pattern("error"),
            runs=section.texts("runs", self._known),
            read_only=section.template("read_only", self._known),
            on_host=section.expression("on_host", self._known),
        )

    def _environment(self, way: Section) -> dict[str, str]:
        for name in (variables := way.names("environment")):
            if not (name.isascii() and name.isidentifier()):
                raise variables.error(name, "is not a valid name for an environment variable")
        return {name: variables.template(name, self._known) for name in variables}

    def _denied(self, way: Section) -> dict[str, str]:
        denied = way.names("denied")
        for pattern in denied:
            check_pattern(pattern, denied.where, denied.given.key_mark(pattern))
        return {pattern: denied.template(pattern, self._known) for pattern in denied}

    def _ask(
        self, section: Section, key: str = "ask", values: Collection[str] = ()
    ) -> QueryTemplate:
        return read_query(section, key, self._ways, self._known, values)

    def _stop_signal(self) -> str:
        section = self._top.section("stop", keys.STOP)
        signals = [signal.name.removeprefix("SIG") for signal in LinuxSignal]
        return section.word("signal", signals)

    def _lacks(self) -> dict[str, str]:
        section = self._top.section("lacks", keys.LACKS)
        for part in section:
            if part in self._top:
                raise self._top.error(
                    part,
                    "is defined, but is also listed in `lacks`",
                    f"`lacks` lists the parts that the product does not have: remove `{part}` from one of the two places",
                )
        return {part: str(section.text(part)) for part in section}

    def _status(self) -> StatusSection:
        self._top.need("status")
        section = self._top.section("status", keys.STATUS)
        if "takes_writes" not in section:
            section.need("leader")
        for key in _LEADER_KEYS if "takes_writes" in section else ():
            if key in section:
                raise section.error(
                    key,
                    "cannot be used together with `takes_writes`",
                    "`takes_writes` is for products without a leader: remove one of the two keys",
                )
        also, given = self._also(section), section.names("values")
        names = (*self._known, *ANSWER, *also, *given, "node_id", "node_ids", "prometheus")
        values = {name: given.expression(name, names) for name in given}
        expressions = {key: section.expression(key, names) for key in _STATUS_EXPRESSIONS}
        discards = section.switch("discards")
        return StatusSection(
            self._ask(section),
            also,
            values=values,
            discards=discards,
            name=str(section.text("name")),
            groups=read_groups(section, names, self._known),
            **expressions,
        )

    def _votes(self) -> VotesSection:
        section = self._top.section("votes", keys.VOTES)
        return VotesSection(
            chosen_by=Chooser(section.word("chosen_by", tuple(Chooser), Chooser.NODES)),
            replicas=section.expression("replicas", self._known),
            max_lag=section.expression("max_lag", self._known),
            hosts=section.word("hosts", self._variables),
            store=self._store(section) if "store" in section else None,
            stopped_leave=section.switch("stopped_leave"),
            failsafe=section.expression("failsafe", self._known),
            arbitrators=section.expression("arbitrators", self._known),
        )

    def _store(self, votes: Section) -> StoreSection:
        section = votes.names("store")
        names = (*self._known, *ANSWER)
        systems = {name: section.expression(name, names) for name in section if name != "ask"}
        return StoreSection(self._ask(section), systems)

    def _first_start(self) -> FirstStartSection | None:
        if "first_start" not in self._top:
            return None
        section = self._top.section("first_start", keys.FIRST_START)
        section.need("position", "command")
        ask = self._ask(section)
        if ask.way.kind != "program":
            raise section.error(
                "ask",
                "must use a connection method with the key `program`, because the query runs while the node is stopped",
            )
        position = section.expression("position", (*self._known, *ANSWER))
        return FirstStartSection(
            ask, position, section.template("command", (*self._known, "service"))
        )

    def _after_start(self) -> AfterStartSection | None:
        if "after_start" not in self._top:
            return None
        section = self._top.section("after_start", keys.AFTER_START)
        section.need("done")
        item = ("item",) if "for_each" in section else ()
        return AfterStartSection(
            name=str(section.text("name", "after_start")),
            ask=self._ask(section, values=item),
            for_each=section.expression("for_each", self._known),
            done=section.expression("done", (*self._known, *ANSWER)),
            impossible=section.expression("impossible", self._known),
        )

    def _membership(self) -> MembershipSection | None:
        if "membership" not in self._top:
            return None
        section = self._top.section("membership", keys.MEMBERSHIP)
        section.need("remove", "add")
        if not {"voters", "members"}.intersection(self._top.names("status")):
            raise self._top.error(
                "membership", "needs `status.voters` or `status.members`, to confirm each change"
            )
        also = self._also(section)
        names = ("member", "member_address", *also)
        remove, add = (self._change(section, key, (), names) for key in ("remove", "add"))
        unavailable = section.expression("unavailable", (*self._known, *also))
        return MembershipSection(remove, add, also, unavailable)

    def _switchover(self) -> SwitchoverSection | None:
        if "switchover" not in self._top:
            return None
        if "takes_writes" in self._top.names("status"):
            raise self._top.error(
                "switchover",
                "cannot be used in a system without a leader",
                "remove `switchover`, or replace `status.takes_writes` with `status.leader`",
            )
        section = self._top.section("switchover", keys.SWITCHOVER)
        operation = self._operation(section, _CANDIDATE)
        takes, needs = (
            uses_any(operation.command.ask, _CANDIDATE),
            section.switch("needs_candidate"),
        )
        if needs and not takes:
            raise section.error(
                "ask",
                "must contain {{ candidate }} or {{ candidate_address }}",
                "name the new leader in the query, or remove `needs_candidate`",
            )
        name = str(section.text("name", "switchover"))
        return SwitchoverSection(name, operation, takes, needs, section.switch("may_lose"))

    def _maintenance(self) -> tuple[MaintenanceSection, ...]:
        commands = self._top.names("maintenance")
        return tuple(
            MaintenanceSection(
                name,
                operation,
                section.switch("leader_only"),
                str(section.text("discards")),
                section.expression("disk_space", (*self._known, *operation.also)),
                section.expression("risk", (*self._known, *operation.also)),
            )
            for name in commands
            for section in [commands.section(name, keys.MAINTENANCE)]
            for operation in [self._operation(section, ())]
        )

    def _operation(self, section: Section, values: Collection[str]) -> OperationSection:
        section.need("acknowledged")
        also = self._also(section)
        names = (*self._known, *ANSWER, *values, *also)
        command = WriteSection(
            self._ask(section, values=(*values, *also)),
            section.expression("acknowledged", names),
            section.expression("refused", names),
        )
        confirm = None
        if "confirm" in section:
            given = section.section("confirm", keys.CONFIRM)
            given.need("done")
            done, failed = (given.expression(key, names) for key in ("done", "failed"))
            confirm = ConfirmSection(self._ask(given), done, failed)
        unavailable = section.expression("unavailable", (*self._known, *also))
        return OperationSection(command, also, unavailable, confirm)

    def _also(self, section: Section) -> dict[str, QueryTemplate]:
        also = section.names("also")
        return {name: self._ask(also, name) for name in also}

    def _settings(self) -> SettingsSection | None:
        if "settings" not in self._top:
            return None
        section = self._top.section("settings", (*keys.SETTINGS, *self._variables))
        also = self._also(section)
        names = (*self._known, *ANSWER, *also)
        expressions = {
            name: section.expression(name, names) for name in self._variables if name in section
        }
        required = section.texts("required")
        if unread := [name for name in required if name not in expressions]:
            raise section.error(
                "required",
                f"lists {unread[0]}, which has no expression under `settings`",
                "add the expression that reads the variable, or remove it from the list",
            )
        return SettingsSection(self._ask(section), also, expressions, required)

    def _writes(self) -> WritesSection | ClientSection | None:
        if "writes" not in self._top:
            return None
        if "client" in self._top.names("writes"):
            return self._client_writes()
        section = self._top.section("writes", keys.WRITES)
        section.need("write", "read", "remove", *(["create"] if "swap" in section else []))
        return WritesSection(
            write=self._change(section, "write", ("key", "value")),
            read=self._read(section),
            remove=self._change(section, "remove", ("key",)),
            prepare=self._ask(section, "prepare") if "prepare" in section else None,
            clean_up=self._change(section, "clean_up", ()) if "clean_up" in section else None,
            may_lose=self._may_lose(section, "may_lose"),
            harmless=self._ask(section, "harmless", ("key",)) if "harmless" in section else None,
            may_forget=self._may_lose(section, "may_forget"),
            create=self._change(section, "create", ("key",), ("value",))
            if "create" in section
            else None,
            swap=self._swap(section) if "swap" in section else None,
            read_many=self._read_many(section) if "read_many" in section else None,
        )

    def _client_writes(self) -> ClientSection:
        section = self._top.section("writes", keys.CLIENT_WRITES)
        section.need("address")
        options = section.names("options").given
        check_templates_in(options, self._known)
        return ClientSection(
            client=section.text("client"),
            address=section.template("address", self._known),
            options=options,
            forwarded=section.switch("forwarded"),
            may_lose=self._may_lose(section, "may_lose"),
            may_forget=self._may_lose(section, "may_forget"),
        )

    def _setup(self) -> SetupSection | None:
        if "setup" not in self._top:
            return None
        section = self._top.section("setup", keys.SETUP)
        section.need("name", "missing", "create", "remove")
        missing = section.section("missing", keys.QUERY)
        missing.need("value")
        return SetupSection(
            section.text("name"),
            ReadSection(self._ask(missing), missing.expression("value", (*self._known, *ANSWER))),
            self._change(section, "create", (), ("nodes", "definition")),
            self._change(section, "remove", ()),
            self._query("definition", section),
        )

    def _digest(self) -> DigestSection | None:
        if "digest" not in self._top:
            return None
        section = self._top.section("digest", keys.DIGEST)
        section.need("reached", "read")
        reached, read = (
            section.section("reached", keys.DIGEST_REACHED),
            section.section("read", keys.DIGEST_READ),
        )
        names = (*self._known, *ANSWER, "until")
        return DigestSection(
            ReadSection(self._ask(reached), reached.expression("value", names)),
            ReadSection(self._ask(read, values=("until",)), read.expression("value", names)),
            read.expression("since", names),
            reached.expression("size", names),
        )

    def _query(
        self, key: str, parent: Section | None = None, names: tuple[str, ...] = ()
    ) -> ReadSection | None:
        parent = self._top if parent is None else parent
        if key not in parent:
            return None
        section = parent.section(key, keys.QUERY)
        section.need("value")
        value = section.expression("value", (*self._known, *ANSWER, *names))
        return ReadSection(self._ask(section), value)

    def _may_lose(self, writes: Section, key: str) -> MayLoseSection | None:
        if key not in writes:
            return None
        if not isinstance(writes.given[key], dict):
            return MayLoseSection(writes.expression(key, self._known))
        section = writes.section(key, keys.LOSS)
        section.need("why")
        return MayLoseSection(
            section.expression("why", self._known), read_seconds(section, "seconds", self._known)
        )

    def _change(
        self, writes: Section, key: str, values: Collection[str], more: Collection[str] = ()
    ) -> WriteSection:
        """Parse the definition of a write operation, such as `writes.write` or `writes.remove`.

        The query template must use every variable named in ``values``. The variables named in
        ``more`` are optional.
        """
        section = writes.section(key, keys.CHANGE)
        section.need("acknowledged")
        names = (*self._known, *ANSWER, *values, *more)
        ask = self._ask(section, values=(*values, *more))
        for value in values:
            if not uses_any(ask, (value,)):
                raise section.error(
                    "ask",
                    f"must contain {{{{ {value} }}}}",
                    f"raftfleet replaces this placeholder with the {value} of each request",
                )
        return WriteSection(ask, *(section.expression(name, names) for name in _CHANGE))

    def _swap(self, writes: Section) -> WriteSection:
        part = self._change(writes, "swap", ("key", "value"), ("expected", "revision"))
        if not uses_any(part.ask, ("expected", "revision")):
            raise writes.error(
                "swap",
                "must contain {{ expected }} or {{ revision }}",
                "a compare-and-swap query has to state the value or revision that it replaces",
            )
        return part

    def _read_many(self, writes: Section) -> ReadSection:
        section = writes.section("read_many", keys.READ_MANY)
        section.need("values")
        ask = self._ask(section, values=("keys",))
        return ReadSection(ask, section.expression("values", (*self._known, *ANSWER, "keys")))

    def _read(self, writes: Section) -> ReadSection:
        section = writes.section("read", keys.READ)
        section.need("value")
        names = (*self._known, *ANSWER, "key")
        ask = self._ask(section, values=("key",))
        return ReadSection(
            ask,
            section.expression("value", names),
            section.expression("missing", names),
            section.switch("forwarded"),
            section.switch("any_replica"),
        )
