"""Computes a RobustMQ node's validated server.toml values, ports and paths.

The variable `robustmq_config` is merged over the defaults. `raft_port_offset` is added to every
port, so that several nodes can share a machine.
"""

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from raftfleet.domain.values import Port
from raftfleet.errors import Mark, nearest_hint
from raftfleet.systems.setting_errors import mark_at, setting_error
from raftfleet.util.messages import warn_once
from raftfleet.util.record import Record
lazy from raftfleet.systems.protocol import Node

from .server_keys import UNKNOWN, Key, Value, checked, server_keys
from .variables import PREFIX, Variables, read_variables

__all__ = ["REPLICAS", "Settings", "endpoint", "settings_of"]

REPLICAS = "runtime.default_topic_replica_num"
_OVERLAY = f"{PREFIX}config"
_HIGHEST = 0xFFFF


class Settings(Record, frozen=True):
    """One RobustMQ node's settings. ``values`` maps each dotted key of server.toml to its value."""

    node: Node
    variables: Variables
    values: Mapping[str, Value]

    def ports(self) -> Iterator[tuple[Key, Port]]:
        """Yield (server.toml key, port) for each port that the node listens on."""
        for key in server_keys().values():
            if key.kind == "port" and self.has_role(key.role):
                yield key, Port(key.port, self.number(key.name), key.protocol)

    def has_role(self, role: str) -> bool:
        """Return whether the node has a RobustMQ role: `meta`, `broker` or `engine`."""
        roles = self.values["roles"]
        return isinstance(roles, list) and role in roles

    def setting(self, key: str) -> object:
        """Return the setting with the given dotted key, or the broker's default if it is not set."""
        return self.values.get(key, server_keys()[key].default)

    def number(self, key: str) -> int:
        """Return the integer setting with the given dotted key."""
        value = self.values[key]
        assert isinstance(value, int)  # noqa: S101 - its kind was checked
        return value

    def path(self, value: Value) -> PurePosixPath:
        """Make a configured path absolute, by resolving it against the installation directory."""
        return PurePosixPath(_normal(self.node.home / str(value)))

    @property
    def data_paths(self) -> tuple[PurePosixPath, ...]:
        """The node's data directories: `data_path` (Raft), then those in `storage_runtime.data_path`."""
        engine = self.values["storage_runtime.data_path"]
        assert isinstance(engine, list)  # noqa: S101 - its kind was checked
        return (self.path(self.values["data_path"]), *(self.path(path) for path in engine))

    @property
    def credentials(self) -> tuple[str, str]:
        """The admin API's user and password, from server.toml or else the broker's defaults."""
        return str(self.setting("admin.username")), str(self.setting("admin.password"))

    @property
    def log_path(self) -> PurePosixPath:
        """The directory of the node's log files."""
        return self.path(self.values["log.log_path"])


def settings_of(node: Node, nodes: Sequence[Node] = ()) -> Settings:
    """Return a node's server.toml settings. Raises `UsageError` for an invalid value.

    Pass all nodes of the cluster as ``nodes`` to include the peer list (`meta_addrs`), and to
    limit a topic's replicas to the number of nodes that can store one.
    """
    variables = read_variables(node.name, node.variables)
    values = {key.name: key.write for key in server_keys().values() if key.write is not None}
    engines = sum(settings_of(peer).has_role("engine") for peer in nodes)
    values[REPLICAS] = min(variables.topic_replicas, engines or variables.topic_replicas)
    for key, value, mark in _flat(node.name, variables.config):
        values[key.name] = _accepted(node.name, key, value, mark)
    values |= {
        "cluster_name": variables.cluster_name,
        "broker_id": _broker_id(node),
        "broker_ip": node.identity.address,
    }
    _check_address(node)
    _check_roles(node, values, variables)
    _shift_ports(node, values, variables.port_offset)
    if nodes:
        values["meta_addrs"] = _meta_addrs(nodes)
    ordered = {name: values[name] for name in server_keys() if name in values}
    return Settings(node, variables, ordered | values)


def endpoint(node: Node) -> str:
    """Return ``address:port`` of a node's gRPC port, as the other nodes see it."""
    variables = read_variables(node.name, node.variables)
    number: Value | None = server_keys()["grpc_port"].write
    for key, value, mark in _flat(node.name, variables.config):
        if key.name == "grpc_port":
            number = _accepted(node.name, key, value, mark)
    assert isinstance(number, int)  # noqa: S101 - its kind was checked
    return f"{node.identity.address}:{number + variables.port_offset}"


def _meta_addrs(nodes: Sequence[Node]) -> dict[str, str]:
    """Map each node's Raft id to its address. The ids are sorted as strings, as in RobustMQ."""
    return {node.identity.id: endpoint(node) for node in sorted(nodes, key=lambda n: n.identity.id)}


def _flat(
    node: str, overlay: Mapping[str, object], prefix: str = ""
) -> Iterator[tuple[Key, object, Mark | None]]:
    """Yield the dotted key, value and source location of each setting in `robustmq_config`.

    An unknown key causes a warning, because a newer broker can have it.
    """
    known = server_keys()
    for word, value in overlay.items():
        name = f"{prefix}{word}"
        if name in known:
            yield known[name], value, mark_at(overlay, word, of_value=True)
        elif any(key.startswith(f"{name}.") for key in known):
            if not isinstance(value, dict):
                raise setting_error(
                    f"{node}: {_OVERLAY}: {name} is a section and must be a mapping",
                    mark_at(overlay, word, of_value=True),
                )
            yield from _flat(node, value, f"{name}.")
        elif "." in str(word):
            problem = f"{node}: {_OVERLAY}: {name} is not a known key of server.toml"
            raise setting_error(problem, mark_at(overlay, word), "write each section as a mapping")
        else:
            mark, hint = mark_at(overlay, word), _hint(str(word), prefix)
            text = f"{mark or _OVERLAY}: {name} is not a known key of server.toml, so a deployment passes it on unchecked"
            warn_once(f"{text}; {hint}" if hint else text)
            yield Key(name, UNKNOWN), value, mark_at(overlay, word, of_value=True)


def _hint(word: str, prefix: str) -> str:
    known = server_keys()
    siblings = {key.removeprefix(prefix).split(".")[0] for key in known if key.startswith(prefix)}
    elsewhere = [key for key in known if key.rsplit(".", 1)[-1] == word]
    if elsewhere:
        return f"did you mean {' or '.join(elsewhere[:3])}?"
    hint = nearest_hint(word, sorted(siblings), "")
    if hint:
        return hint.replace("did you mean ", f"did you mean {prefix}")
    return nearest_hint(f"{prefix}{word}", known, "")


def _accepted(node: str, key: Key, value: object, mark: Mark | None) -> Value:
    if key.fixed:
        raise setting_error(
            f"{node}: {_OVERLAY}: {key.name} cannot be set directly",
            mark,
            f"remove it: it is derived from {key.fixed}",
        )
    try:
        return checked(key, value)
    except ValueError as error:
        raise setting_error(f"{node}: {_OVERLAY}: {key.name} {error}", mark) from None


def _broker_id(node: Node) -> int:
    text = node.identity.id
    if not text.isascii() or not text.isdecimal() or text != str(int(text)) or int(text) == 0:
        raise setting_error(
            f"{node.name}: raft_node_id must be a positive integer, not {text!r}",
            mark_at(node.variables, "raft_node_id", of_value=True),
            "RobustMQ's broker ids are numeric, for example raft_node_id: 1",
        )
    return int(text)


def _check_address(node: Node) -> None:
    """Raise `UsageError` if the node has an IPv6 address, because RobustMQ listens on IPv4 only."""
    try:
        version = ipaddress.ip_address(node.identity.address).version
    except ValueError:
        return
    if version != 4:
        given = next(
            (name for name in ("raft_address", "ansible_host") if node.variables.get(name)), ""
        )
        raise setting_error(
            f"{node.name}: the broker listens on IPv4 only, so other nodes cannot reach it at "
            f"{node.identity.address}",
            mark_at(node.variables, given, of_value=True),
            "SSH may still use IPv6: set raft_address to the host's IPv4 address",
        )


def _check_roles(node: Node, values: Mapping[str, Value], variables: Variables) -> None:
    roles = values["roles"]
    mark = mark_at(variables.config, "roles", of_value=True)
    if not isinstance(roles, list) or "meta" not in roles:
        raise setting_error(
            f"{node.name}: {_OVERLAY}: roles must include meta, or the node runs no Raft group",
            mark,
            "roles: [meta, broker, engine]",
        )
    if roles == ["meta"]:
        raise setting_error(
            f"{node.name}: {_OVERLAY}: a node with the role meta alone exits with status 1",
            mark,
            "roles: [meta, broker, engine]",
        )


def _shift_ports(node: Node, values: dict[str, Value], offset: int) -> None:
    for key in server_keys().values():
        if key.kind != "port":
            continue
        base = values[key.name]
        assert isinstance(base, int)  # noqa: S101 - its kind was checked
        if base + offset > _HIGHEST:
            raise setting_error(
                f"{node.name}: {key.name} {base} plus raft_port_offset {offset} exceeds {_HIGHEST}",
                mark_at(node.variables, "raft_port_offset", of_value=True),
                "choose a smaller raft_port_offset",
            )
        values[key.name] = base + offset


def _normal(path: PurePosixPath) -> str:
    parts: list[str] = []
    for part in path.parts:
        if part == "..":
            parts[:] = parts[:-1] if len(parts) > 1 else parts
        else:
            parts.append(part)
    return str(PurePosixPath(*parts))
