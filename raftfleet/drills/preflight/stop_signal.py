"""Refuses `-e stop_signal` for nodes whose supervisor would send another signal."""

from raftfleet.cluster.inspection.supervision import is_supervised
from raftfleet.cluster.process.stop import signal_name
from raftfleet.cluster.supervisors.external import ExternalSupervisor
from raftfleet.errors import UsageError
from raftfleet.util.threads import parallel_map
lazy from raftfleet.cluster import Control

__all__ = ["require_stop_signal"]

_TIMEOUT = 20.0


def require_stop_signal(control: Control, signal: str) -> None:
    """Raise `UsageError` unless a graceful stop sends ``signal`` to every selected node."""

    def obstacle(name: str) -> str:
        process = control.cluster.process(name)
        supervisor = process.supervisor
        if not isinstance(supervisor, ExternalSupervisor) or supervisor.takes_signal:
            return ""
        if not is_supervised(supervisor):
            return f"{name} is stopped by `stop` of its `raft_commands`"
        sent = signal_name(process.shell.ask("stop_signal.sh", timeout=_TIMEOUT).last("sends"))
        how = f"SIG{sent}" if sent else "its own signal"
        return "" if sent == signal else f"{name} is stopped by {supervisor}, with {how}"

    names = [n for n in control.cluster.names if control.limit is None or n in control.limit]
    if obstacles := [*filter(None, parallel_map(obstacle, names))]:
        raise UsageError(
            "\n  ".join([f"`stop_signal={signal}` would have no effect:", *obstacles]),
            hint="omit `stop_signal`. To test that signal, set it in the supervisor's configuration",
        )
