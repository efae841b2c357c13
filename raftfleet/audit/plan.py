"""Lists every command, query and connection that an audit can use. It contacts no host."""

import inspect
import json
from collections.abc import Callable, Iterator
from typing import Final

from raftfleet.systems.described.adapter import Described
from raftfleet.util.record import Record
lazy from raftfleet.playbook.templating.check_syntax import names_in
lazy from raftfleet.systems import System
lazy from raftfleet.systems.described.description import Description
lazy from raftfleet.systems.described.queries import QueryTemplate
lazy from raftfleet.systems.described.sections.ways import ConnectionMethod

from . import keys
lazy from .facts import Fact, Script
lazy from .rules import RuleSet

__all__ = [
    "DISCOVERY_SCRIPTS",
    "HELPER",
    "HELPER_SUMMARY",
    "HOST_SCRIPTS",
    "Action",
    "product_actions",
]

NODE_USER: Final = "the user of the node's process"
_CLIENT_PROBES: Final = "a TCP connection without data from the controller or from `via`. If it fails, a TCP SYN from each node, with audit_start.sh"
HOST_SCRIPTS: Final = {
    "setup.sh": "Reads the node's command line and environment in /proc, and its configuration files and client certificates with `cat`. Runs `hostname -I` and `systemctl show` or, for a container, the engine's `container inspect` and `cp`. If the unit or container does not exist, it lists the existing ones.",
    "audit_host.sh": "Reads the node's executable, open files, limits and mounts in /proc. Runs `systemctl show`, `cat`, `is-enabled` and `get-default`, and `df`, `findmnt`, `stat` and `date`. Reads the commands of the enabled services and `@reboot` jobs, and the shell scripts that they call, as root if that is permitted. For a node that was started by hand, it also searches `crontab -l`.",
    "audit_paths.sh": "Runs `stat`, `test`, `ls` and `getfacl` on the node's files, as the node's user if that is permitted.",
    "audit_start.sh": "Runs `systemctl show`, and audit_start.py in `python3 -I -S`. That reads the node's process in /proc, its unit files, its start scripts, the other enabled units, /etc/fstab and the saved firewall rules. In the node's network namespace, it resolves each entry of the fact `peer_addresses` and sends it a TCP SYN, but never completes the handshake. For a container, it copies `hosts` and `resolv.conf` into a mount namespace of its own. It then changes to the node's user, and checks the node's binaries, libraries, keys and `start_requirements`. It runs only `bash -n` on an edited start script, and `openssl pkcs12` with `-noout` or `-nokeys` on a key store.",
    "audit_certificates.sh": "Reads PEM files with `cat`. Runs `openssl s_client` for one TLS handshake with each TLS port of the node, without a login.",
    "audit_sessions.sh": "Reads the start time of the node's process and its TCP connections in /proc, if a certificate that only clients use has expired.",
    "proxies.sh": "Lists the processes of HAProxy, PgBouncer and keepalived in /proc, and reads their configuration files, with sudo if necessary and permitted. That includes the `auth_file` of poolers that are compared. Sends `show stat` to HAProxy's Unix socket, with `python3 -I -S`. Runs `hostname -I`, and `getent ahosts` for the names of their servers. To find virtual addresses, `ip` lists those of the host. It also runs on the hosts in `raft_proxy_hosts` and on each client's `via` host.",
    "proxy_units.sh": "Searches systemd's unit files for these proxies, and runs `systemctl show`, `cat` and `is-active`. It runs only if a proxy is running or enabled on one of the hosts, or if `raft_proxy_hosts` lists a host.",
    "client_sockets.sh": "Runs client_sockets.py in `python3 -I -S`, unless `raft_clients` is false. That reads the host's addresses and the kernel's counters of the connections to the node's client ports, as `ss -ti` does, as root also in a container's network, and resolves the names of the nodes and coordinators. If all nodes share a host, it also finds the processes of local clients in /proc, and reads their command lines and environments.",
    "audit_command.sh": "Runs the commands of facts. It changes to the node's user with `setpriv` or `sudo -u`.",
    "audit_guard.sh": "Runs `ls`, `find`, `head` and `readlink` on each program that a fact or a client needs, to check who can change it.",
}
"""The scripts in the directories `on_host/` that an audit can run, with the commands that they use."""

HELPER: Final = "ask_node.py"
HELPER_SUMMARY: Final = "Runs in `python3 -I -S`, and sends the queries that start on the node's host. It runs as root if only root can read the node's client certificate. It enters a container with the engine's `exec`, and resolves the names of peers with `getent ahosts`."

DISCOVERY_SCRIPTS: Final = {
    "running.sh": "Lists processes in /proc. Runs `systemctl show`, and for containers and static pods `ps` and `container inspect` of the engine and `cat` on the manifests, with `sudo -n` if necessary.",
    "unsupervised.sh": "Reads how a node without a supervisor was started, in /proc, and looks for its pid file with `find`. It runs as root if sudo permits that. `pgrep` then identifies its process. A server that has overwritten its command line is asked for its settings, and `cat` reads its configuration.",
    "container_network.sh": "Runs `container inspect` and `ip route get`, if a node's container does not publish a port. That finds the container's address.",
    "network.sh": "Reads the host's addresses and listening sockets, if a node does not respond. raftfleet then tries the node's other addresses, and a TLS handshake with its API.",
    "listening.sh": "Lists the listening ports and their processes, with `sudo -n` if that is permitted. It runs only if no node is found.",
}
"""The further scripts of an audit that has to discover the clusters first."""


class Action(Record, frozen=True):
    """A command, query or connection. ``how`` names its user, and ``text`` is its exact template."""

    name: str
    how: str
    about: str = ""
    text: str = ""


def product_actions(
    system: System, rules: RuleSet, script_user: str, user_of: Callable[[ConnectionMethod], str]
) -> Iterator[Action]:
    """Yield the connections, built-in queries and facts that are specific to a product.

    ``script_user`` runs the scripts on the hosts, and ``user_of`` returns the user of a connection.
    """
    of_defects = (name for defect in rules.defects for name in names_in(defect.when))
    others = (
        "data_directories",
        "client_addresses",
        *keys.STATE,
        *keys.DEFINITIONS,
        *keys.PASSWORDS,
        *keys.EVIDENCE,
        *keys.WHILE_STOPPING,
        keys.STOP_PROGRESS,
        "process_io",
    )
    used = rules.with_dependencies([*rules.needed, *of_defects, *others])
    facts = [fact for name, fact in rules.facts.items() if name in used]
    queries = dict(_built_in_queries(system.description)) if isinstance(system, Described) else {}
    of_facts = [fact.query for fact in facts if fact.query]
    ways = {query.way.name: query.way for query in (*queries.values(), *of_facts)}

    def through(query: QueryTemplate) -> str:
        return f"query on the connection `{query.way.name}`, as {user_of(query.way)}"

    yield from (_connection(way, user_of(way)) for way in ways.values())
    yield from (Action(name, through(query), text=_text(query)) for name, query in queries.items())
    if not queries:
        requests = "\n".join(system.audit_requests) or "(the adapter does not list its requests)"
        yield Action("status, version and settings", "requests to the node's API", text=requests)
    for fact in facts:
        if fact.query:
            text = _script(fact.script) if fact.script else _text(fact.query)
            yield Action(f"fact {fact.name}", through(fact.query), fact.about, text)
        elif fact.name in {"peer_addresses", "start_requirements"} and not fact.request:
            yield Action(f"fact {fact.name}", "input of audit_start.sh", fact.about, fact.value)
        elif fact.name == "client_addresses" and fact.source in {"", "function"}:
            if fact.uses:
                yield Action(f"fact {fact.name}", _CLIENT_PROBES, fact.about, fact.value)
        elif fact.source not in {"", "function"}:
            how, text = _request(fact, system, script_user)
            yield Action(f"fact {fact.name}", how, fact.about, text)


def _built_in_queries(description: Description) -> Iterator[tuple[str, QueryTemplate]]:
    sections = {
        "status": description.status,
        "version": description.version,
        "settings": description.settings,
        "members": description.member_list,
        "cluster ID": description.cluster_id,
        "coordinators": description.votes.store,
        "sessions, if other clients are connected": description.clients.sessions,
    }
    for name, section in sections.items():
        if section:
            yield name, section.ask
            yield from (
                (f"{name} ({key})", ask) for key, ask in getattr(section, "also", {}).items()
            )


def _connection(way: ConnectionMethod, user: str) -> Action:
    if way.kind == "program":
        how = f"client program on the node's host, as {user}"
    else:
        target = (
            f"the first reachable host in `{way.hosts}`, or else the node"
            if way.hosts
            else "the node"
        )
        how = f"{way.kind.upper()} from the node's host to the port `{way.port}` of {target}, as {user}"
    parts = {
        "": " ".join(way.program),
        "on connecting: ": way.login,
        "before facts: ": way.read_only,
        "after each query: ": way.mark,
    }
    text = "\n".join(label + part.strip() for label, part in parts.items() if part)
    return Action(f"connection {way.name}", how, text=text)


def _text(query: QueryTemplate) -> str:
    if query.way.kind != "http":
        return query.text
    lines = [f"{query.method} {query.text}", *map(": ".join, query.headers.items())]
    return "\n".join([*lines, json.dumps(query.body)] if query.body else lines)


def _script(script: Script) -> str:
    return "\n".join([*map("=".join, script.variables.items()), script.text])


def _request(fact: Fact, system: System, script_user: str) -> tuple[str, str]:
    """Return the fields ``how`` and ``text`` for a fact that uses no connection of a description."""
    match fact.source:
        case "command":
            binary = f"binary={fact.binary}\n" if fact.binary else ""
            text = _script(fact.script) if fact.script else fact.request
            how = f"command, as {NODE_USER if fact.as_node else script_user}"
            return how + f"; in a container, as {NODE_USER}" * fact.in_container, binary + text
        case "http":
            return f"HTTP to the port `{fact.port}`, without a login", f"GET {fact.request}"
        case "adapter":
            text = inspect.getdoc(system.audit_readers[fact.request]) or fact.request
            return "requests to the node's API, with the same login as the status", text
    return f"audit_{fact.source}.sh, as {script_user} or {NODE_USER}", fact.request
