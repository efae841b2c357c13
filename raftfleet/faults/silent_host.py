"""The fault that makes hosts drop all packets, as if they were lost."""

from typing import ClassVar, Final, NamedTuple

from msgspec.structs import replace

from raftfleet.cluster.related.client_path import additional_addresses
from raftfleet.domain.cluster.cluster_state import SILENT_HOST
from raftfleet.transport import Command, Transport
from raftfleet.util.addresses import is_loopback
lazy from raftfleet.cluster import TaskControl
lazy from raftfleet.cluster.hosts.host_faults import FaultPlan

from .host_fault import functions_of
from .host_partition import HostPartition

__all__ = ["SilentHost"]

_TIMEOUT: Final = 10.0


class _Login(NamedTuple):
    """The ends of raftfleet's SSH connection, as the host sees them. The client can be a jump host."""

    client: str = ""
    server: str = ""
    ssh_port: str = ""


class SilentHost(HostPartition):
    """A partition that also drops the traffic of clients. Only the controller's SSH gets through."""

    effect: ClassVar[str] = "the fault drops all traffic of {}"
    _logins: dict[str, _Login] | None = None

    def missing(self, control: TaskControl) -> str:
        """Return why the hosts cannot be silenced without losing contact with them or with others."""
        if not control.other_clusters.is_real:
            return super().missing(control)
        transports = {node.name: control.transport(node.name) for node in control.nodes}
        for name in {*self.hosts} - transports.keys():
            transports[name] = control.path.get().hosts[name].transport
        self._logins = logins = {name: _login(transport) for name, transport in transports.items()}
        if missing := super().missing(control):
            return missing
        for target in self.hosts:
            client = logins[target].client
            if not client or is_loopback(client):
                return f"{target} is not reached directly over SSH, so the fault would also end raftfleet's own connection"
            addresses = additional_addresses(transports[target])
            for node, login in logins.items():
                if node not in self.hosts and login.client in addresses:
                    return f"{target} is the jump host of {node}, so the fault would also end the connection to {node}"
        return ""

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the firewall script, with the address and port of each host's SSH connection."""
        logins = self._logins or dict.fromkeys(self.hosts, _Login())
        return replace(
            super().plan(control),
            shown=SILENT_HOST,
            functions=functions_of("link", "silent_host"),
            variables={node: logins[node]._asdict() for node in self.hosts},
            does=dict.fromkeys(
                self.targets, "drop all packets of its host, except raftfleet's SSH"
            ),
        )


def _login(transport: Transport) -> _Login:
    outcome = transport.run(Command('echo "$SSH_CONNECTION"'), timeout=_TIMEOUT)
    words = [word.partition("%")[0] for word in outcome.out.split()]
    return _Login(words[0], words[2], words[3]) if len(words) == 4 else _Login()
