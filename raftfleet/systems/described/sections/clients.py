"""The keys of a description's section about the user's own applications."""

from raftfleet.systems.described.keys import (
    Keys,
    expression,
    key,
    named,
    nested,
    optional,
    parsed_key,
    patterns,
    plain_texts,
    result,
    template,
)
from raftfleet.systems.described.queries import query

__all__ = ["ClientsSection"]


class _Sessions(Keys, heading="`clients.sessions`"):
    """How to list a node's connections.

    A connection has the fields `address` and, optionally, `login`, `command` and `internal`.
    `internal` is not empty for a connection of the cluster itself, such as that of a replica.
    """

    ask = key(query, required=True)
    """The query. It is sent only if a host other than the nodes is connected."""

    @parsed_key()
    def line(self) -> str:
        """A regular expression that matches each connection in the response. Its named groups are the fields."""
        return self.section.pattern("line", ("address",)) if "line" in self.section else ""

    value = key(result)
    """In place of `line`: an expression for a list with a mapping of the fields for each connection."""
    rejected_commands = key(result)
    """An expression for the list of commands that the node has rejected. A connection whose latest `command` is among them is the probable source of rejections."""

    def _prepare(self) -> None:
        if "value" not in self.section:
            self.section.need("line")


class _Counters(Keys, heading="`clients.counters`"):
    """How to read a node's counters of rejected requests.

    `read_only` and `access` map the text of each error to an expression for its count. The expression
    is none if the node has no such counter, and the rejections are then unknown.
    """

    ask = key(query, required=True)
    """The query."""
    read_only = key(named(result))
    """The counters of writes that were rejected because the node is not the leader."""
    access = key(named(result))
    """The counters of denied logins and permissions."""


class _Logged(Keys, heading="`clients.logged`"):
    """Regular expressions for the log lines that report a rejected request.

    The matched text is stored and quoted, so it must not include a query or data. The optional
    named groups `address` and `login` identify the client. If the match has parts that vary, such as
    a port, the group `error` selects the text.
    """

    read_only = key(patterns)
    """The lines about writes that were rejected because the node is not the leader."""
    access = key(patterns)
    """The lines about denied logins and permissions."""


class _Writes(Keys, heading="`clients.writes`"):
    """How to read a node's counters of accepted writes, from which drills measure the application's outage.

    Drills send the query to every node four times a second, so it has to be cheap. A write has to
    appear without delay, and on only one node, so a replica returns no counters.
    """

    ask = key(query, required=True)
    """The query."""
    counts = key(result, required=True)
    """An expression for a mapping from the name of an object, such as a database or a queue, to a number that grows with each write to it. It leaves out the product's own writes. It is none if the node has no such counters."""
    own = key(plain_texts)
    """The names of the counters to which each of raftfleet's own writes to the node adds 1. Drills subtract those writes."""


class ClientsSection(Keys, heading="`clients`"):
    """What the product reports about the user's applications: the `clients` section of a description.

    Without this section, drills follow the applications only in the hosts' socket tables, and
    can neither measure their outage nor detect that their requests are rejected.
    """

    @parsed_key()
    def ports(self) -> tuple[str, ...]:
        """The names of the ports that applications connect to. The default is the port named `client`, or else all `ports`."""
        names = tuple(map(str, self.section.texts("ports")))
        for name in names:
            if name not in self.context.ports:
                hint = f"choose from {', '.join(self.context.ports)}"
                raise self.section.error("ports", f"names the unknown port {name!r}", hint)
        return names

    other_ports = key(optional(expression))
    """An expression for the list of further port numbers that applications use, such as a TLS port beside the plain one. 0 is ignored."""
    writes = key(optional(nested(_Writes)))
    """How to count the writes that a node accepts."""
    sessions = key(optional(nested(_Sessions)))
    """How to list a node's connections with their logins."""
    counters = key(optional(nested(_Counters)))
    """How to read a node's counters of rejected requests."""
    logged = key(nested(_Logged))
    """The log lines that report rejected requests, for a product without such counters."""
    move_back = key(template)
    """How to make this node the leader again, as an instruction such as "run COMMAND". A verdict shows it if a client stays with the former leader, and `switchover` cannot name the new leader."""
