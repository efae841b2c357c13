"""Discovers the configuration of nodes that raftfleet did not deploy.

The inventory can then omit that configuration. Discovery inspects the running process or, for a
stopped node, the command line in its unit or container. It changes nothing on the host.
"""

import re
import shlex
from base64 import b64decode
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import PurePosixPath
from typing import Any, Final

from raftfleet.cluster.api.settings import ON_HOST
from raftfleet.cluster.hosts.host_shell import HostShell, Reply, plain
from raftfleet.cluster.nodes import identity_of
from raftfleet.cluster.supervisors import (
    EXTERNAL_SUPERVISORS,
    ExternalCommands,
    external_supervisor,
)
from raftfleet.errors import UnsupportedNodeError, UsageError, nearest_hint
from raftfleet.inventory.hash_behaviour import merged
from raftfleet.systems.protocol import Discovery, Node, RunningProcess, System
from raftfleet.systems.unread_config import ASSUME_DEFAULTS, UNREAD_CONFIG
from raftfleet.util.addresses import is_loopback
from raftfleet.util.record import Record
from raftfleet.util.unavailable import Unavailable
lazy from raftfleet.transport.protocol import Transport

from .container_setup import ContainerSetup
from .node_certificates import with_certificates
from .pod_setup import PodSetup
from .program_names import is_interpreter, matching_program, program_name

__all__ = ["UNREAD_CONFIG", "NodeSetup", "find_setup", "read_setup"]

_INCLUDE_DEPTH: Final = 4

_TIMEOUT: Final = 20.0
_ARGUMENTS: Final = re.compile(r"argv\[\]=(.*?) ; ", re.DOTALL)
_VARIABLE: Final = re.compile(r"\$(?:\{(\w+)\}|(\w+))")


def find_setup(
    system: System,
    cluster: str,
    name: str,
    variables: dict[str, Any],
    transport: Transport,
) -> dict[str, Any]:
    """Return a node's variables, completed with the settings discovered on its host.

    Inventory variables take precedence, unless they cannot be evaluated. Raises `UnreachableError` if the host does not respond, and
    `UsageError` if the unit or container does not exist or runs a different binary.
    """
    node = Node(identity_of(name, variables, name), home=PurePosixPath("/"), variables=variables)
    supervisor = external_supervisor(system, node, cluster)
    if supervisor is None:
        return variables
    shell = HostShell(node, cluster, transport, supervisor=supervisor)
    reply = shell.ask("setup.sh", timeout=_TIMEOUT)
    if "refused" in reply:
        raise _no_such(shell.node, reply)
    container = _container(reply, system, f"{name}: {supervisor}")
    discovered = _settings_of_process(system, shell, reply, container)
    reply_keys = {"raft_addresses": "addresses", "raft_output_file": "output"}
    reply_keys |= {
        name: name for name in ("kubernetes_config", "kubernetes_server", "kubernetes_port")
    }
    discovered |= {
        name: plain(reply.last(key)).strip() for name, key in reply_keys.items() if key in reply
    }
    if isinstance(container, ContainerSetup):
        discovered |= {key: container.host_path(discovered[key]) for key in ON_HOST & {*discovered}}
        if own := container.addresses:
            discovered["raft_addresses"] = " ".join([*own, discovered.get("raft_addresses", "")])
    if container:
        if "engine" in reply:
            discovered["raft_container_engine"] = reply.last("engine")
        if "api_address" not in variables:
            node_id = system.node_id(name, {**discovered, **variables}) or name
            identity = identity_of(name, variables, node_id)
            known = replace(node, identity=identity, variables={**discovered, **variables})
            discovered |= container.api_variables(
                name, system.ports(known), system.client_ports(known)
            )
    elif "raft_address" not in variables:
        discovered |= _route_to_loopback(node, str(discovered.get("raft_address")))
    # An inventory that lists some of the product's options does not hide the node's other options.
    options = {key: value for key, value in discovered.items() if key == f"{system.name}_config"}
    usable = {
        key: value
        for key, value in variables.items()
        if not (isinstance(value, Unavailable) and key in discovered)
    }
    return {**discovered, **merged(options, usable)}


def _route_to_loopback(node: Node, advertised: str) -> dict[str, str]:
    """Return the variables that reach a node through its host, if it advertises a loopback address.

    On the controller, that address could lead to an unrelated server.
    """
    host, _, port = node.identity.machine.rpartition(":")
    is_controller = node.identity.machine == "local" or (is_loopback(host) and port == "22")
    if is_controller or "api_address" in node.variables or not is_loopback(advertised):
        return {}
    return {"api_via": "ssh", "api_address": advertised}


class NodeSetup(Record, frozen=True):
    """How a node's process runs now, and how its supervisor would start it.

    Attributes:
        running: The running process without its files, or None if the node is down.
        knows_environment: Whether the environment of the running process could be read.
        planned: The next start, with its configuration files. Where the supervisor does not show
            that start, it is assumed to be like the last.
        unreadable: The supervisor's environment files that could not be read.
        unread: The configuration files that could not be read, or do not exist.
    """

    running: RunningProcess | None
    knows_environment: bool
    planned: RunningProcess
    unreadable: tuple[str, ...]
    unread: tuple[str, ...]


def read_setup(system: System, shell: HostShell, timeout: float) -> NodeSetup:
    """Read a node's command line, environment and configuration files from its host."""
    reply = shell.ask("setup.sh", timeout=timeout)
    if "refused" in reply:
        raise _no_such(shell.node, reply)
    container = _container(reply, system, f"{shell.node.name}: {shell.supervisor}")
    running = _process(reply, shell, container, ())
    planned = running
    if container:
        if not (isinstance(container, ContainerSetup) and _is_wrapped(running)):
            planned = replace(
                running, arguments=container.arguments, environment=container.environment
            )
    elif "planned.command" in reply:
        environment = _planned_environment(reply)
        arguments = _planned_arguments(_text(reply.last("planned.command")), environment)
        planned = replace(running, arguments=arguments, environment=environment)
    unread: list[str] = []
    if system.discovery:
        # A unit often starts a wrapper script, whose command line does not name the files.
        is_direct = bool(system.discovery.config_files(planned)) and (
            planned.arguments[:1] == running.arguments[:1]
        )
        with_files, unread = _with_files(planned if is_direct else running, system.discovery, shell)
        planned = replace(planned, files=with_files.files)
    return NodeSetup(
        running if "arguments" in reply else None,
        "environment" in reply,
        planned,
        tuple(map(plain, reply.all("unreadable"))),
        tuple(unread),
    )


def _is_wrapped(process: RunningProcess) -> bool:
    """Return whether an entry script has built the command line, as it would at the next start."""
    has_title = len([word for word in process.arguments if word.strip()]) == 1
    is_direct = process.arguments[:1] == process.started_with[:1]
    return not (is_direct or (has_title and " " in process.arguments[0]))


def _settings_of_process(
    system: System, shell: HostShell, reply: Reply, container: ContainerSetup | PodSetup | None
) -> dict[str, Any]:
    """Return the variables that the product's adapter derives from a node's process and files."""
    discovery, node = system.discovery, shell.node
    if discovery is None:
        return {}
    try:
        process = _process(reply, shell, container, discovery.programs)
    except UsageError as error:
        if "raft_system" not in node.variables:
            error.hint = "set `raft_system`, or run `raftfleet init` to detect the product"
        raise
    readable = "environment" in reply or not system.reads_environment
    process, missed = _with_files(process, discovery, shell)
    hidden = [] if readable else reply.all("unreadable")
    hidden = [*hidden, *missed] if system.needs_config_files else hidden
    if hidden and node.variables.keys().isdisjoint(("raft_node_id", ASSUME_DEFAULTS)):
        raise _hidden(node.name, plain(hidden[0]))
    try:
        settings = discovery.variables(process)
    except UsageError as error:
        kind = UnsupportedNodeError if isinstance(error, UnsupportedNodeError) else UsageError
        raise kind(f"{node.name}: {error.message}", hint=error.hint) from None
    unread = {}
    if paths := hidden or ([] if process.files else missed):
        unread[UNREAD_CONFIG] = plain(paths[0])
    elif not (container or process.started_with or (process.arguments and readable)):
        unread[UNREAD_CONFIG] = ""
    read_files = partial(_read, shell)
    return with_certificates(settings, node.variables, node.identity.address, read_files) | unread


def _with_files(
    process: RunningProcess, discovery: Discovery, shell: HostShell
) -> tuple[RunningProcess, list[str]]:
    """Read a node's configuration files from its host, including the files that they include.

    Returns a copy of ``process`` with the files' contents, and the paths that could not be read.
    """
    asked: list[str] = []
    for _ in range(_INCLUDE_DEPTH):
        paths = [path for path in discovery.config_files(process) if path not in asked]
        if not paths:
            break
        asked += paths
        process = replace(process, files={**process.files, **_read(shell, paths)})
    return process, [path for path in asked if path not in process.files and "*" not in path]


def _container(reply: Reply, system: System, source: str) -> ContainerSetup | PodSetup | None:
    if "container" in reply:
        return ContainerSetup.of(_text(reply.last("container")))
    if "manifest" in reply:
        programs = system.discovery.programs if system.discovery else ()
        return PodSetup.of(_text(reply.last("manifest")), programs, source)
    return None


def _read(shell: HostShell, paths: Sequence[str]) -> dict[str, str]:
    """Return the contents of files on the host, by path. Unreadable files are omitted."""
    reply = shell.ask("setup.sh", *paths, timeout=_TIMEOUT)
    return {path: _text(text) for text, path in (line.split(" ", 1) for line in reply.all("file"))}


def _process(
    reply: Reply,
    shell: HostShell,
    container: ContainerSetup | PodSetup | None,
    programs: Sequence[str],
) -> RunningProcess:
    if container and "environment" not in reply:
        environment = container.environment
    else:
        environment = _environment(reply)
    if container:
        arguments = planned = container.arguments
    else:
        arguments = planned = _planned_arguments(_text(reply.last("planned.command")), environment)
    if "arguments" in reply:
        arguments = _text(reply.last("arguments")).removesuffix("\0").split("\0")
    elif isinstance(shell.supervisor, ExternalCommands) and (manual := shell.supervisor.manual):
        arguments = planned = [*manual.arguments]
        environment = {"PWD": manual.folder, **manual.environment}
    if program := plain(reply.last("program")):
        _check_program(programs, program, arguments, f"{shell.node.name}: {shell.supervisor}")
    folder, user = (plain(reply.last(key, "")) for key in ("folder", "user"))
    logs = sorted({*map(plain, reply.all("log"))}) if "lists_logs" in reply else None
    return RunningProcess(
        arguments, environment, folder=folder, started_with=planned, user=user, open_logs=logs
    )


def _check_program(
    programs: Sequence[str], process_name: str, arguments: Sequence[str], source: str
) -> None:
    """Raise `UsageError` if the process of a node's unit or container is not the product."""
    if not programs or matching_program(programs, process_name, arguments):
        return
    # A product that is named by its Java class is often started by a launcher or a script.
    if "." in programs[0] and (is_interpreter(process_name) or process_name.endswith("sh")):
        return
    raise UsageError(
        f"{source} runs {plain(program_name(process_name, arguments))}, not {programs[0]}, "
        "so it does not appear to be the node",
        hint="set `raft_service`, `raft_container` or `raft_commands` to the unit, container or commands of the node itself. "
        "If a unit runs a container, set both `raft_service` and `raft_container`",
    )


def _no_such(node: Node, reply: Reply) -> UsageError:
    wanted = next(
        str(node.variables[name]) for name in EXTERNAL_SUPERVISORS if node.variables.get(name)
    )
    return UsageError(
        f"{node.name}: {plain(reply.last('refused'))}",
        hint=nearest_hint(
            wanted,
            map(plain, reply.all("known")),
            plain(reply.last("hint", "run `raftfleet init` to detect how the node is managed")),
        ),
    )


def _hidden(node: str, path: str) -> UsageError:
    return UsageError(
        f"{node}: cannot read the node's configuration file {path}",
        hint=f"allow `cat -- {path}` in sudoers (docs/guides/privileges.md), or set `raft_node_id` and all "
        "non-default settings in the inventory",
    )


def _environment(reply: Reply) -> dict[str, str]:
    if "environment" in reply:
        return _assignments(_text(reply.last("environment")).split("\0"))
    return _planned_environment(reply)


def _planned_environment(reply: Reply) -> dict[str, str]:
    words = []
    for number, line in enumerate(_text(reply.last("planned.environment")).splitlines()):
        with suppress(ValueError):  # a quote that is never closed
            parts = shlex.split(line, comments=True)
            # The first line is the unit's Environment=. A line of an environment file is one assignment.
            words += [" ".join(parts).removeprefix("export ")] if number else parts
    return _assignments(words)


def _assignments(words: Sequence[str]) -> dict[str, str]:
    return {name: value for name, sets, value in (word.partition("=") for word in words) if sets}


def _planned_arguments(command: str, environment: Mapping[str, str]) -> list[str]:
    """Return a unit's command line, with variables expanded as systemd expands them."""
    match = _ARGUMENTS.search(command)
    words = []
    for word in match[1].split(" ") if match else ():
        whole = re.fullmatch(r"\$(\w+)", word)
        if whole:
            words += environment.get(whole[1], "").split()
        else:
            words.append(
                _VARIABLE.sub(
                    lambda variable: environment.get(variable[1] or variable[2], ""), word
                )
            )
    return words


def _text(encoded: str) -> str:
    return b64decode(encoded).decode("utf-8", "replace")
