"""Identifies the build that each node runs, and compares it with the build in the inventory."""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from typing import Final

from raftfleet.cluster.concurrently import on_each
from raftfleet.cluster.hosts.host_shell import plain
from raftfleet.cluster.process.start_script import START, start_file
from raftfleet.cluster.supervisors import ExternalCommands, is_externally_managed
from raftfleet.errors import RaftfleetError, UsageError
from raftfleet.journal.events import SettingsDiffer
from raftfleet.journal.events.cluster import short_checksum
from raftfleet.systems.program import named_binary
from raftfleet.systems.protocol import Artifact, Node, System, needed
lazy from raftfleet.cluster.hosts.host_shell import HostShell, Reply
lazy from raftfleet.journal import Recorder

from .program_names import INTERPRETERS

__all__ = ["Builds"]

_TIMEOUT: Final = 120.0


class Builds:
    """The binaries and configuration files of a cluster's nodes, as installed and as running.

    ``checksums`` has the SHA-256 of each node's running binary at the latest inspection. It omits an
    interpreter, and the binary of a unit, container or pod unless the inventory names one.
    """

    def __init__(self, system: System, shells: Mapping[str, HostShell], recorder: Recorder) -> None:
        self._system, self._shells, self._recorder = system, shells, recorder
        self._warnings: set[str] = set()
        self.checksums: dict[str, str] = {}

    def identify(self, *, warn: bool) -> None:
        """Read the checksums. With ``warn``, record a warning for a binary that is not the current one."""
        differences, _ = self._inspect(with_configuration=False)
        for names, text in _grouped(differences) if warn else ():
            if text not in self._warnings:
                self._warnings.add(text)
                which = "inventory's" if self._named[names[0]] else "new"
                advice = f"To test the {which} binary, run `raftfleet down` and `raftfleet up`"
                is_valid = not isinstance(self._named[names[0]], UsageError)
                self._recorder.record(
                    SettingsDiffer(nodes=names, text=f"{text}. {advice}" if is_valid else text)
                )

    def differences(self) -> list[str]:
        """Describe each binary and configuration file that is not known to be the inventory's.

        The binary of an externally managed node also differs if its file was replaced since the start.
        Raises `RaftfleetError` if a host cannot be inspected.
        """
        differences, errors = self._inspect(with_configuration=True)
        for error in errors.values():
            raise error
        return [text for _, text in _grouped(differences)]

    @cached_property
    def _named(self) -> dict[str, Artifact | UsageError | None]:
        """The inventory's binaries. They are read once, because a compiler can replace them during a run."""
        binaries: dict[str, Artifact | UsageError | None] = {}
        for name, shell in self._shells.items():
            try:
                is_external = is_externally_managed(shell.node.variables)
                binaries[name] = named_binary(self._system, shell.node, is_external=is_external)
            except UsageError as error:
                binaries[name] = error
        return binaries

    def _inspect(
        self, *, with_configuration: bool
    ) -> tuple[dict[str, list[str]], dict[str, RaftfleetError]]:
        named, checksums = self._named, {}
        differences: dict[str, list[str]] = {name: [] for name in self._shells}

        def inspect(name: str) -> None:
            shell, binary = self._shells[name], named[name]
            if isinstance(binary, UsageError):
                differences[name].append(
                    f"cannot compare the binary with the inventory's ({binary.message})"
                )
                binary = None
            node = shell.node
            is_external = is_externally_managed(node.variables)
            is_deployed = self._system.deploy and not is_external
            compares = is_external and (
                with_configuration or isinstance(shell.supervisor, ExternalCommands)
            )
            if not (is_deployed or named[name] or compares):
                return
            files = self._files(node) if is_deployed and with_configuration else {}
            path = str(node.home / binary.target) if is_deployed and binary else ""
            home = str(node.home) if is_deployed else ""
            reply = shell.ask(
                "build.sh",
                *files,
                timeout=_TIMEOUT,
                home=home,
                binary=path,
                named="yes" if binary else "",
                compares="yes" if compares else "",
                interpreters=INTERPRETERS,
            )
            checksums[name] = reply.last("running")
            if files and "file" not in reply:
                differences[name].append("nothing is deployed")
                return
            differences[name] += _binary_differences(reply, binary, path) if binary else ()
            differences[name] += _file_differences(reply, files)
            for file in map(plain, reply.all("replaced")):
                differences[name].append(f"{file} was replaced after the node started")

        errors = on_each(self._shells, inspect)
        self.checksums = {name: checksums[name] for name in self._shells if checksums.get(name)}
        return differences, errors

    def _files(self, node: Node) -> dict[str, str]:
        """Return the configuration files that a deployment would write, by absolute path."""
        deploy = needed(self._system.deploy, "deploy", self._system)
        nodes = [shell.node for shell in self._shells.values()]
        files = {**deploy.files(node, nodes), START: start_file(self._system, node)}
        return {str(node.home / path): text for path, text in files.items()}


def _binary_differences(reply: Reply, binary: Artifact, path: str) -> Iterator[str]:
    actual = {"installed": reply.last("installed")} if path else {}
    if path and binary.interpreted:  # a script can exec another binary, so only its age is evidence
        if actual["installed"] == binary.digest and path in reply.all("newer"):
            yield "the binary was replaced after the node started"
    elif "alive" in reply:
        actual["running"] = reply.last("running")
    for digest in dict.fromkeys(actual.values()):
        if digest != binary.digest:
            which = " and ".join(state for state in actual if actual[state] == digest)
            checksum = short_checksum(digest) if digest else "missing or unreadable"
            yield f"the {which} binary is {checksum}, but the inventory's is {short_checksum(binary.digest)}"


def _file_differences(reply: Reply, files: Mapping[str, str]) -> Iterator[str]:
    for path, text in files.items():
        if f"{hashlib.sha256(text.encode()).hexdigest()} {path}" not in reply.all("file"):
            yield f"{path} differs from the inventory's configuration"
        elif path in reply.all("newer"):
            yield f"{path} was changed after the node started"


def _grouped(by_node: Mapping[str, Iterable[str]]) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield each difference once, with the nodes that have it."""
    for text in dict.fromkeys(text for texts in by_node.values() for text in texts):
        names = tuple(name for name, texts in by_node.items() if text in texts)
        yield names, f"{', '.join(names)}: {text}"
