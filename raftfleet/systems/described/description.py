"""Parses and validates a YAML system description, without contacting any host.

Most strings are Jinja templates or expressions, and carry their location in the YAML file.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from raftfleet.errors import SourceError
from raftfleet.inventory.marked import MarkedDict, mark_of
from raftfleet.playbook.templating.check_syntax import cached_on_disk
from raftfleet.systems.drivers import built_in_drivers
from raftfleet.systems.setting_errors import prefix_of

from .keys import (
    Context,
    Keys,
    key,
    named,
    nested,
    optional,
    parsed_key,
    plain_text,
    plain_texts,
    template,
    text,
)
from .recommendations import Rule, read_rules
from .section import Section
from .sections.clients import ClientsSection
from .sections.discovery import DiscoverySection
from .sections.logs import LogsSection
from .sections.operations import (
    AfterStartSection,
    FirstStartSection,
    MaintenanceSection,
    MembershipSection,
    RestartGuardSection,
    SwitchoverSection,
)
from .sections.progress import ProgressSection
from .sections.status import (
    ReadSection,
    SettingsSection,
    StateSection,
    StatusSection,
    VotesSection,
)
from .sections.timing import FailoverSection, StartSection, StopSection
from .sections.ways import ConnectionMethod
from .sections.writes import (
    ClientSection,
    DigestSection,
    MessagingSection,
    SetupSection,
    WritesSection,
)

__all__ = ["Description", "read_description"]

_NODE: Final = ("node", "address", "addresses")
_NAME: Final = re.compile(r"[a-z][a-z0-9_-]*")


def read_description(given: Any, name: str = "") -> Description:
    """Validate a system description that was loaded from YAML, and return it as a `Description`.

    ``name`` is the file name without `.yml`, or "" for a description in the inventory. Raises
    `SourceError` with the location of the first mistake.
    """
    with cached_on_disk(f"description of {name}"):
        return Description(
            Section(given, "", Description.declared, mark_of(given)), Context(), name
        )


def _ports(keys: Keys, name: str) -> Mapping[str, str]:
    ports = keys.section.names(name)
    marks = {port: mark for port in ports if (mark := ports.at(port))}
    return MarkedDict(named(template)(keys, name), values=marks)


class _Lacks(Keys, heading="`lacks`"):
    """The reasons why a description omits optional sections."""

    writes = key(plain_text())
    """Why the description has no `writes`."""
    logs = key(plain_text())
    """Why the description has no `logs`."""
    timing = key(plain_text())
    """Why the description has neither `failover` nor `stop`."""
    membership = key(plain_text())
    """Why the description has no `membership`."""
    switchover = key(plain_text())
    """Why the description has no `switchover`."""
    maintenance = key(plain_text())
    """Why the description has no `maintenance`."""


class Description(Keys, heading="Top level"):
    """A validated YAML system description. docs/reference/description-keys.md documents its keys."""

    @parsed_key()
    def name(self) -> str:
        """The system's name. It is required for a description inside an inventory. Otherwise it is the name of the file."""
        name = self.entry  # the name of the file
        declared = self.section.text("name", name)
        if not declared:
            raise SourceError(
                "a system that is described in the inventory needs a name",
                self.section.mark,
                hint="add a key such as `name: mydb` to the description",
            )
        if name and declared != name:
            raise self.section.error(
                "name",
                f"is {str(declared)!r}, but the file is called {name}.yml",
                "rename the file, or change `name` to match it",
            )
        if not _NAME.fullmatch(declared):
            raise self.section.error(
                "name",
                f"cannot be {str(declared)!r}",
                "use only lowercase letters, digits, - and _",
            )
        return str(declared)

    about = key(text)
    """A short title for the system."""
    driver = key(lambda keys, name: keys.section.word(name, built_in_drivers()))
    """The driver that client endpoints use by default, such as `postgresql`. See docs/reference/clients.md."""

    @parsed_key()
    def variables(self) -> MarkedDict:
        """The variables that an inventory can set, with their defaults. Their names must start with the system's name and `_`."""
        variables = self.section.names("variables").given
        prefix = prefix_of(self.name)
        for name in variables:
            if not re.fullmatch(rf"{re.escape(prefix)}\w+", str(name)):
                raise SourceError(
                    f"the variable name {name!r} must begin with `{prefix}`, the system's prefix",
                    variables.key_mark(name),
                    hint=f"rename it to {prefix}{name}; the prefix lets raftfleet detect misspelt variables",
                )
        return variables

    @parsed_key()
    def secret_variables(self) -> tuple[str, ...]:
        """The variables whose values are masked in all output, such as passwords. It can include variables of the product's role."""
        names = tuple(map(str, self.section.texts("secret_variables")))
        for name in names:  # a misspelt name would leave the real variable unmasked
            variable = name.partition(".")[0]
            if variable.startswith(prefix_of(self.name)) and variable not in self.variables:
                raise self.section.error(
                    "secret_variables",
                    f"lists `{variable}`, which is not in `variables`",
                    "correct the name, or add the variable to `variables`",
                )
        return names

    ports = key(_ports)
    """The node's ports, by name."""
    beside = key(_ports)
    """The ports of companion processes, such as an agent. `lose-store` and `store-outage` partition nodes from the port named `store`."""
    programs = key(plain_texts)
    """The names by which `raftfleet init` finds nodes. An entry is the name of a binary or, under an interpreter or JVM, of the script, module, jar file or main class. Words after the name have to appear on the command line, as in `kv server`."""
    processes = key(plain_texts)
    """The node's processes that can outlive each other, supervisor first. Faults target all of them, unless `raft_process` or the `pid` of `raft_commands` selects one."""
    unreachable = key(text)
    """A sentence that is shown if a running node does not respond, such as which setting enables its API."""
    data = key(template)
    """The data directory, or a template for a list that begins with it. Disk faults affect the file systems of all listed directories. The default is the directory of the largest file that the node has open for writing, other than logs."""

    @parsed_key()
    def watchdog(self) -> str:
        """An expression for the watchdog device that a node opens as leader, or none. `config` is the YAML file or directory that is the last argument of the node's command line."""
        return self.section.expression("watchdog", ("config",))

    ways = key(named(nested(ConnectionMethod)))
    """The connection methods for querying a node, by name."""
    status = key(nested(StatusSection), required=True)
    """How to read a node's local view of the cluster."""
    votes = key(nested(VotesSection))
    """How the leader is elected, and how many nodes a write needs."""
    version = key(optional(nested(ReadSection)))
    """How to read a node's version: `{ask: {api: /info}, value: json.version}`."""
    cluster_id = key(optional(nested(ReadSection)))
    """How to read an ID that only the nodes of one cluster share, in the same form as `version`. `raftfleet init` uses it to distinguish several clusters."""
    member_list = key(optional(nested(ReadSection, results=["node_id"])))
    """How to list all members except arbitrators, in the same form as `version`, for the comparison with the inventory. The value is a list of names or addresses, or maps names to addresses. By default, the members are those that `status` names."""
    topics = key(optional(nested(ReadSection)))
    """How to list the topics, queues or streams of which the node holds a replica, in the same form as `version`. The value maps each name to its number of replicas, of which a majority must be available. Use the names of `status.groups`."""
    led_topics = key(optional(nested(ReadSection, results=["called"])))
    """How to list the names of the `topics` of which the node is the leader, in the same form as `version`. Its value can use `called`, the node's name from `status.called`. Drills of the data leader need it for the topics that `status.groups` omits."""
    settings = key(optional(nested(SettingsSection)))
    """How to read variables from the running cluster."""
    discovery = key(nested(DiscoverySection))
    """How to read variables from a node's command line and configuration files."""

    @parsed_key()
    def state(self) -> Section:
        """The facts `health` and `objects`, which are compared before and after each drill. They have the keys of an audit's facts. See docs/reference/state-comparison.md."""
        return self.section.section("state", StateSection.declared)

    @parsed_key()
    def recommendations(self) -> tuple[Rule, ...]:
        """Rules that propose a better value for a setting, by the name of the rule."""
        return read_rules(self.section, self.context.known)

    start = key(nested(StartSection))
    """The time limit for starting a node."""
    progress = key(nested(ProgressSection))
    """How to follow a slow start or catch-up."""
    after_start = key(optional(nested(AfterStartSection)))
    """A step that a node needs after each start, such as unsealing."""
    restart_guard = key(optional(nested(RestartGuardSection)))
    """How to keep replicas from copying a restarted leader that has lost data."""
    first_start = key(optional(nested(FirstStartSection)))
    """How one node bootstraps a fully stopped cluster."""
    setup = key(optional(nested(SetupSection)))
    """An object, such as a stream, that has to exist before the product elects a leader."""

    @parsed_key()
    def writes(self) -> WritesSection | ClientSection | None:
        """How to write, read and delete test keys, with queries or with a Python client."""
        if "client" in self.section.names("writes"):
            return nested(ClientSection)(self, "writes")
        return optional(nested(WritesSection))(self, "writes")

    messaging = key(named(nested(MessagingSection)))
    """The clients that produce and consume test messages, by name. A product with `messaging` does not need `writes`."""
    clients = key(nested(ClientsSection))
    """What the product reports about the user's own applications: their sessions and rejected requests."""
    digest = key(optional(nested(DigestSection)))
    """How to compare the replicas' entire data, including the application's keys."""
    membership = key(optional(nested(MembershipSection)))
    """How to remove and add a member."""
    switchover = key(optional(nested(SwitchoverSection)))
    """The command that moves the leadership to another node."""
    maintenance = key(named(nested(MaintenanceSection)))
    """Maintenance commands by name, in the order in which they run."""
    logs = key(optional(nested(LogsSection)))
    """Where the node's logs are, and how to parse them."""
    failover = key(optional(nested(FailoverSection)))
    """The expected duration of a failover."""
    stop = key(nested(StopSection))
    """How a node exits gracefully."""

    @parsed_key()
    def lacks(self) -> dict[str, str]:
        """The reasons why optional sections are missing. Verdicts show them."""
        for part in self.section.section("lacks", _Lacks.declared):
            if part in self.section:
                raise self.section.error(
                    part,
                    "is defined, but is also listed in `lacks`",
                    f"`lacks` lists the parts that the product does not have: remove `{part}` from one of the two places",
                )
        return _Lacks.under(self.section, "lacks", self.context).as_dict()

    def _prepare(self) -> None:
        self.mark = self.section.mark
        # Ports use the variables, connection methods use the ports, and queries use those methods.
        self.context = Context((*self.variables, *_NODE), variables=tuple(self.variables))
        self.context = replace(self.context, ports=(*self.ports, *self.beside))
        self.context = replace(self.context, ways=self.ways)
        if self.membership and not {"voters", "members"}.intersection(self.status.section):
            raise self.section.error(
                "membership", "needs `status.voters` or `status.members`, to confirm each change"
            )
        if "switchover" in self.section and self.status.takes_writes:
            raise self.section.error(
                "switchover",
                "cannot be used in a system without a leader",
                "remove `switchover`, or replace `status.takes_writes` with `status.leader`",
            )
