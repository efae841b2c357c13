"""Checks whether a running node could start again and reach its peers.

Arguments: the node's PID. Standard input has the request as one line of JSON, and then the properties
of the node's unit. It prints `network JSON`, `access JSON` and `start JSON`.
"""

from __future__ import annotations

import glob
import json
import os
import sys
from contextlib import suppress
from typing import Any

from .audit_credentials import check_key_pairs, check_keystore, check_pem_files, check_token
from .audit_java import check_java
from .audit_names import adopt_resolver, is_name
from .audit_network import enter_network, listeners, probe_all
from .audit_programs import check_held_resources, check_programs
from .audit_reboot import check_reboot, competing_units
from .audit_requirements import StartCheck
from .audit_resets import firewall_resets
from .audit_service import Process, Service
from .audit_unit import check_unit, check_unit_as_user, read_only_paths, unit_access

DATA_KINDS = ("writable", "content", "present", "absent", "subdirectories")
PATHLESS_KINDS = ("listen", "memory", "locked_memory", "hostname", "token")
CREDENTIAL_KINDS = {"token": check_token, "keystore": check_keystore}


def _listen_names(request: dict[str, Any]) -> list[dict[str, Any]]:
    return [n for n in request["requirements"] if n["kind"] == "listen" and is_name(n["value"])]


def _network(pid: str, service: Service, request: dict[str, Any]) -> dict[str, Any]:
    targets = [
        (host, port, source) for (host, port), source in zip(request["targets"], request["sources"])
    ]
    hosts = [host for host, _, _ in targets] + [*filter(None, request["sources"])]
    owner = service.process.owner
    enter_network(pid)
    if _listen_names(request) or any(map(is_name, hosts)):
        adopt_resolver(service, in_container=request["container"] or service.has_own_root)
        with suppress(OSError):  # root's groups could read more of the resolver's files
            os.setgroups(service.identity[2])
    return {
        "listening": sorted({port for _, port, _ in listeners()}),
        "resets": firewall_resets(request["on_demand_ports"]),
        "probes": probe_all(targets, owner, request["timeout"], service.hosts_file)
        if targets
        else [],
    }


def _check_requirement(check: StartCheck, need: dict[str, Any]) -> None:
    function = CREDENTIAL_KINDS.get(need["kind"]) or getattr(StartCheck, need["kind"])
    check.attempt(need["source"], function, check, need)


def _check_container(check: StartCheck, request: dict[str, Any]) -> None:
    """Check only names and data. The image does not change, and its entry script can correct permissions."""
    for need in _listen_names(request):
        check.attempt(need["source"], check.listen_address, dict(need, certain=False))
    sys.meta_path.clear()  # no module may come from the container
    os.chroot(check.process.directory + "/root")
    os.chdir("/")
    check.service.become_user()
    for need in request["requirements"]:
        if need["kind"] in DATA_KINDS:
            _check_requirement(check, dict(need, certain=False))
        elif need["kind"] in CREDENTIAL_KINDS:
            check.unknown.append(f"cannot check {need['source']} in a container")


def _check_without_files(check: StartCheck, request: dict[str, Any]) -> None:
    check.unknown.append("the node's unit has its own root directory")
    check.service.become_user()
    for need in request["requirements"]:
        if need["kind"] in PATHLESS_KINDS:
            _check_requirement(check, need)


def _check_host(check: StartCheck, request: dict[str, Any]) -> None:
    service, needs, directories = check.service, request["requirements"], request["directories"]
    runtime_paths, files = request["runtime_paths"], [*map(service.on_host, request["files"])]
    read_only = read_only_paths(check, [*runtime_paths])
    check.attempt("the unit", check_unit, check)
    check.attempt("the next boot", check_reboot, check, {*request["peer_ports"]})
    service.become_user()
    check.attempt("the unit", check_unit_as_user, check)
    check.attempt("the start commands", check_programs, check)
    check.attempt("the JVM", check_java, check)
    check.attempt("competing units", competing_units, check, directories)
    check.attempt("the node's files", _check_files, check, request)
    for need in needs:
        _check_requirement(check, need)
    patterns = [need["value"] for need in needs if need["kind"] == "writable"]
    check.attempt("the open files", check_held_resources, check, directories, patterns)
    check.attempt("the certificates", check_pem_files, check, files)
    if request["has_all_files"]:
        check.attempt("the private keys", check_key_pairs, check, files)
    _print("access", unit_access(check, runtime_paths, read_only))


def _check_files(check: StartCheck, request: dict[str, Any]) -> None:
    service = check.service
    for path in request["directories"]:
        check.writable({"value": glob.escape(path), "source": "a data directory", "certain": True})
    for path in request["files"]:
        check.readable({"value": path, "source": "read at the start", "certain": True})
    for path in request["configuration"]:
        # The start can have skipped or not needed a file that was already unreadable.
        is_suspect = check.process.precedes(path) or path in " ".join(check.process.arguments)
        if is_suspect and not service.is_privileged and path not in service.environment_files:
            check.access(path, os.R_OK, "the node's configuration", optional=True)


def _print(key: str, value: object) -> None:
    sys.stdout.write(f"{key} {json.dumps(value)}\n")
    sys.stdout.flush()


def main() -> None:
    """Print the results, or nothing if the process cannot be inspected."""
    line, _, properties = sys.stdin.buffer.read().decode("utf-8", "replace").partition("\n")
    pid, request = sys.argv[1], json.loads(line)
    try:
        process = Process(pid)
    except (OSError, LookupError):
        return
    service = Service(process, "" if request["container"] else properties, request["command"])
    check, needs = StartCheck(service), request["requirements"]
    try:
        network = _network(pid, service, request)
        pairs = zip(request["targets"], network["probes"])
        closed = [target for target, probe in pairs if probe["result"] != "open"]
        # The rules about peers report those addresses.
        skipped = [n for n in needs if n["kind"] == "token" and [n["value"], n["port"]] in closed]
    except OSError as error:
        network = {"error": f"cannot test connections without completing them: {error.strerror}"}
        # This can be another namespace than the node's, with another resolver.
        skipped = _listen_names(request)
        check.unknown += [f"cannot resolve {need['value']} as the node would" for need in skipped]
        for need in needs:
            need["certain"] &= need["kind"] != "listen"
    _print("network", network)
    request["requirements"] = [need for need in needs if need not in skipped]
    on_host = _check_without_files if service.has_own_root else _check_host
    check.attempt(
        "the next start", _check_container if request["container"] else on_host, check, request
    )
    _print("start", {"problems": [*check.problems.values()], "unknown": check.unknown})


if __name__ == "__main__":
    main()
