"""Injects and undoes the faults that are implemented as shell scripts on the hosts.

Before a fault is injected anywhere, every target host stores an undo script and starts a dead man's
switch. The switch runs that script if this run stops renewing the cluster lock (see
`on_host/deadman.sh`).
"""

import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from secrets import token_hex
from typing import Any, Final

from msgspec import field

from raftfleet.cluster.inspection.node_network import NodeNetwork, read_network
from raftfleet.cluster.inspection.privileges import MissingPrivilege, missing_privileges
from raftfleet.cluster.inspection.sudoers import PRINT_ALL
from raftfleet.cluster.inspection.watchdogs import Watchdog, Watchdogs
from raftfleet.cluster.process.reboots import LONGEST_BOOT, RebootWatch
from raftfleet.cluster.related.client_path import ClientPath
from raftfleet.domain.values import REBOOT, Interval
from raftfleet.errors import NodeError, RaftfleetError, try_all
from raftfleet.journal import events as ev
from raftfleet.systems.protocol import Durability
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_dict
lazy from raftfleet.cluster.cluster import Cluster

from .fault_monitor import FaultMonitor
from .host_clocks import SHELL_TICK
from .proxy_host_shells import ProxyHostShells
from .undo_log import UndoLog, killed_at_logout
lazy from .host_shell import HostShell, Reply

__all__ = ["FaultPlan", "HostFaults"]


_TIMEOUT: Final = 20.0
_PREPARE: Final = 2.0
"""A fault that hosts inject simultaneously is scheduled at least this many seconds ahead."""
_SLOWER: Final = 4
"""For busy hosts, it is scheduled further ahead: this many times the duration of its setup."""
_APART: Final = 0.01
"""Maximum seconds between the first and the last host for a fault to count as simultaneous."""
_NO_MOMENTS: Final[Mapping[str, float]] = frozendict()


class FaultPlan(Record, frozen=True):
    """Describes how to inject and undo one fault with shell scripts on the target hosts.

    Attributes:
        kind: The kind of fault, and the prefix of its ID.
        shown: The name of the fault in the journal.
        targets: The target nodes.
        functions: A shell script that defines ``fault_check`` (prints ``missing`` and each missing
            prerequisite), ``fault_inject``, ``fault_holds`` (tests whether the fault is in effect)
            and ``fault_undo`` (must be idempotent). If the fault can be ended from outside, it also
            defines ``fault_interference`` (see `on_host/fault.sh`).
        variables: The shell variables for these functions, for each of the `hosts`.
        peers: The nodes from which the targets are partitioned.
        in_effect: A callback that checks from outside the hosts that the fault took effect.
        does: The text that `--plan` prints for each target instead of ``shown``.
        clock_ahead: The seconds by which the fault advances the targets' clocks.
        settings: The fault's intensity parameters, for the journal.
        unseen: A callback that returns why raftfleet would be unable to verify the fault's effect,
            or "" if it can. It is called after the hosts' prerequisites are checked.
        rights: The root commands that are needed on externally managed hosts, as keys of
            `ExternalSupervisor.root_commands` and `ExternalSupervisor.fault_commands`.
        concurrently: Whether all hosts inject the fault at the same instant, as in a power failure.
            The script receives the planned boot-clock time in ``moment``, and prints the actual
            time as ``cut_at``. Because such a fault kills the nodes, the script also receives the
            variables of `NodeProcess.start_again`, and the logs are collected beforehand.
        reboots: The signal with which a reboot of the hosts ends the nodes, or "" without a reboot.
        whole_host: Whether the fault also disrupts the other clusters on the hosts. A reboot does.
        also_on: The further nodes, or hosts of the `ClientPath`, whose hosts run the script.
        summary: The step in the outline of `--plan`, if ``shown`` does not describe it.
        note: What `--plan` states about the fault's effect on proxies and virtual addresses.
    """

    kind: str
    shown: str
    targets: tuple[str, ...]
    functions: str
    variables: Mapping[str, Mapping[str, str]]
    peers: tuple[str, ...] = ()
    in_effect: Callable[[], bool] = lambda: True
    does: Mapping[str, str] = field(default_factory=dict)
    clock_ahead: int = 0
    settings: Mapping[str, float] = field(default_factory=dict)
    unseen: Callable[[], str] = lambda: ""
    rights: tuple[str, ...] = ()
    concurrently: bool = False
    reboots: str = ""
    whole_host: bool = False
    also_on: tuple[str, ...] = ()
    summary: str = ""
    note: str = ""

    @property
    def hosts(self) -> tuple[str, ...]:
        """The targets, and then the further hosts that run the script."""
        return (*self.targets, *self.also_on)


class HostFaults:
    """Injects and undoes one run's script-based faults, such as partitions and pauses.

    ``path`` returns the hosts that run a proxy but no node.
    """

    def __init__(self, cluster: Cluster, path: Callable[[], ClientPath] = ClientPath) -> None:
        self._cluster = cluster
        self._proxy_hosts = ProxyHostShells(cluster, lambda name: path().hosts[name])
        self._recorder = cluster.recorder
        self._missing_by_node: dict[str, tuple[MissingPrivilege, ...]] = {}
        self._forgetting: set[str] = set()
        self._confirmed: dict[str, ev.FaultConfirmed] = {}
        self._monitored: dict[str, tuple[FaultPlan, FaultMonitor]] = {}
        self._undoing: dict[str, threading.Lock] = {}
        self._watchdogs = Watchdogs()

    def _shell(self, name: str) -> HostShell:
        if name in self._cluster.names:
            return self._cluster.process(name).shell
        return self._proxy_hosts.shell(name)

    def watchdog(self, node: str) -> Watchdog | None:
        """Return the kernel watchdog device that a node has open or would open as leader, if any."""
        return self._watchdogs.of(self._cluster.system, self._cluster.process(node).shell)

    @property
    def arbitrators(self) -> int:
        """The number of arbitrators: voting members that are not in the inventory."""
        return self._recorder.cluster_state.votes.arbitrators or 0

    def network_of(self, node: str) -> NodeNetwork:
        """Read a node's IP addresses and listening sockets from its host."""
        shell = self._cluster.process(node).shell
        return read_network(shell, [port.number for port in self._cluster.system.ports(shell.node)])

    def missing_prerequisites(self, plan: FaultPlan) -> str:
        """Return why a fault cannot be injected on its target hosts, or "" if it can.

        For example, a host is missing a tool or a sudo privilege.
        """
        problems = []
        for node, reply in self._on_each(plan, "check").items():
            if "killed_at_logout" in reply:
                error = killed_at_logout(node)
                problems.append(f"{error.message}: {error.hint}")
            missing = [self._with_install_hint(node, text) for text in reply.all("missing")]
            if refused := [
                privilege
                for privilege in self._missing_privileges(node)
                if privilege.use in plan.rights
            ]:
                missing = [f"the sudo privilege for a {plan.kind}: {_how_to_allow(refused)}"]
            problems += [f"{node}: its host lacks {prerequisite}" for prerequisite in missing]
        return "; ".join(problems) or plan.unseen()

    def _with_install_hint(self, node: str, missing: str) -> str:
        """Add the host's installation command to a text of the form `TOOL, which is needed ...`."""
        transport = self._shell(node).transport
        hint = transport.software(timeout=_TIMEOUT).install_hint(missing.partition(",")[0])
        return f"{missing}: {hint}" if hint else missing

    def _missing_privileges(self, node: str) -> tuple[MissingPrivilege, ...]:
        if node not in self._cluster.names:
            return ()
        if node not in self._missing_by_node:
            shell = self._cluster.process(node).shell
            running = self._cluster.settings.as_running(node)
            self._missing_by_node[node] = missing_privileges(
                self._cluster.system, self._cluster.name, running, shell.transport
            )
        return self._missing_by_node[node]

    def inject(self, plan: FaultPlan) -> bool:
        """Store an undo script on every target host, then inject the fault.

        Returns whether the fault took effect. If it did not, it is undone immediately. Raises
        `LockHeldError` if the fault would disrupt a cluster that another run has locked.
        """
        self._prepare(plan)
        fault = f"{plan.kind}-{token_hex(4)}"
        intent = self._recorder.record(
            ev.FaultIntent(
                fault=fault,
                kind=plan.shown,
                targets=plan.targets,
                peers=plan.peers,
                clock_ahead=plan.clock_ahead,
                settings=dict(plan.settings),
                also_on=plan.also_on,
            )
        )
        injected_at: dict[str, Interval] = {}
        replies: dict[str, Reply] = {}
        failed = ""
        try:
            took = self._cluster.clock.monotonic()
            self._on_each(plan, "arm", fault)
            took = self._cluster.clock.monotonic() - took
            moments = {}
            if plan.concurrently:
                self._cluster.collect_logs(plan.targets)
                if not plan.reboots:
                    self._forgetting.add(fault)
                moments = self._moments(plan, max(_PREPARE, _SLOWER * took))
            if plan.reboots:
                injected_at = self._reboot(plan, fault, moments)
            else:
                replies = self._on_each(plan, "inject", fault, moments)
                holds = self._on_each(plan, "holds", fault)
                held = all("holds" in reply for reply in holds.values())
                failed = "" if held and plan.in_effect() else "its effect was not seen"
                if plan.concurrently and not failed:
                    injected_at = {
                        node: self._injected_at(node, reply) for node, reply in replies.items()
                    }
            if plan.reboots != REBOOT:  # each orderly shutdown takes its own time
                failed = failed or _too_far_apart(injected_at)
        except RaftfleetError as error:
            failed = error.message
        if failed:
            self.undo_on(fault, plan.hosts)
            self._recorder.record(ev.FaultFailed(fault=fault, reason=failed))
            return False
        at = _hull(injected_at.values()) if injected_at else _span(replies.values())
        self._confirmed[fault] = ev.FaultConfirmed(
            fault=fault, at=at, struck=injected_at, host_times=_host_times(replies, plan.targets)
        )
        self._recorder.record(self._confirmed[fault])
        if plan.reboots:
            back = Interval(at.hi, self._cluster.clock.monotonic())
            self._recorder.record(ev.FaultUndone(fault=fault, at=back))
        elif "fault_interference()" in plan.functions:
            self._monitor(plan, intent, at.hi)
        return True

    def _reserve_hosts(self, plan: FaultPlan) -> None:
        if (plan.whole_host or plan.reboots) and self._cluster.lock:
            self._cluster.lock.reserve_hosts(plan.targets)

    def _prepare(self, plan: FaultPlan) -> None:
        self._reserve_hosts(plan)
        self._proxy_hosts.lock([host for host in plan.hosts if host not in self._cluster.names])
        if plan.kind == "power-off":
            self._cluster.restarts.before_stop(plan.targets, Durability.POWER_LOSS, undo_later=True)
        self._cluster.remember_led(plan.targets)

    def _monitor(self, plan: FaultPlan, intent: ev.FaultIntent, since: float) -> None:
        """Watch for interference with a fault. The rest of the fault is then undone on all hosts."""
        monitor = FaultMonitor(self._recorder, self._cluster.clock, intent, since)
        self._monitored[intent.fault] = plan, monitor
        verify = partial(self._on_host, plan, "verify", intent.fault, _NO_MOMENTS)
        monitor.start(verify, partial(self._undo, intent))

    def release(self) -> None:
        """Stop watching the faults that stay active when the run ends, and unlock the proxies' hosts."""
        for _, monitor in tuple(self._monitored.values()):
            monitor.stop()
        self._proxy_hosts.release()

    def _moments(self, plan: FaultPlan, seconds: float) -> dict[str, float]:
        """Schedule a simultaneous fault ``seconds`` from now. Return that instant by target node.

        Each value is in seconds since the node's host booted.
        """
        shells = {node: self._cluster.process(node).shell for node in plan.targets}
        for shell in shells.values():
            self._cluster.clocks.fresh(shell)
        moment = self._cluster.clock.monotonic() + seconds
        return {
            node: self._cluster.clocks.to_host_time(shell, moment) for node, shell in shells.items()
        }

    def _reboot(
        self, plan: FaultPlan, fault: str, moments: Mapping[str, float]
    ) -> dict[str, Interval]:
        """Reboot the target hosts, wait for them, and return when each node stopped responding."""
        cluster = self._cluster
        watches = {node: RebootWatch(cluster, node) for node in plan.targets}
        scheduled = {
            node: cluster.clocks.to_controller_time(cluster.process(node).shell, Interval(t, t)).lo
            for node, t in moments.items()
        }
        replies = self._on_each(plan, "inject", fault, moments)
        if not_set := [node for node, reply in replies.items() if "injected" not in reply]:
            missing = " and ".join(replies[not_set[0]].all("missing"))
            reason = f"it now lacks {missing}" if missing else "it did not confirm the request"
            raise NodeError(f"cannot reboot the host of {not_set[0]}: {reason}")
        timeout = LONGEST_BOOT + plan.settings.get("delay", 0.0)
        return parallel_dict(
            lambda n: watches[n].await_boot(plan.reboots, scheduled[n], timeout), plan.targets
        )

    def _injected_at(self, node: str, reply: Reply) -> Interval:
        """Return when a host injected the fault, on the controller's clock."""
        shell = self._cluster.process(node).shell
        return self._cluster.clocks.to_controller_time(shell, Interval(*reply.pair("cut_at")))

    def _on_each(
        self, plan: FaultPlan, act: str, fault: str = "", moments: Mapping[str, float] = _NO_MOMENTS
    ) -> dict[str, Reply]:
        """Run `fault.sh` on all target hosts in parallel, and return its output by node.

        ``act`` selects the script's action, such as ``check`` (test the prerequisites) or ``arm``
        (store a script with which the host undoes the fault by itself). ``fault`` is the fault's ID.
        ``moments`` maps nodes to a time of injection, so that all hosts act simultaneously.
        """
        return parallel_dict(partial(self._on_host, plan, act, fault, moments), plan.hosts)

    def _on_host(
        self, plan: FaultPlan, act: str, fault: str, moments: Mapping[str, float], node: str
    ) -> Reply:
        lock, shell = self._cluster.lock, self._shell(node)
        by = lock.holder.lines() if lock else ""
        variables: dict[str, Any] = {**plan.variables[node], "fault": fault}
        if node in moments:
            variables |= {"moment": f"{moments[node]:.6f}"}
            variables |= self._cluster.process(node).start_again(by)
        if act == "arm":
            variables |= shell.dead_man_scripts(f"{plan.functions}\nfault_undo", by, **variables)
        ask = shell.ask if act in {"check", "holds", "verify"} else shell.change
        return ask("fault.sh", timeout=_TIMEOUT, act=act, functions=plan.functions, **variables)

    def nodes_with(self, kind: str) -> tuple[str, ...]:
        """Return the nodes that have an active fault of this kind."""
        return tuple(node for intent in self._active(kind) for node in intent.targets)

    def undo(self, kind: str, nodes: Sequence[str]) -> None:
        """Undo every fault of this kind that affects any of these nodes, on all its target hosts."""
        active = [
            intent for intent in self._active(kind) if set(intent.targets).intersection(nodes)
        ]
        try_all(partial(self._undo, intent) for intent in active)

    def _undo(self, intent: ev.FaultIntent) -> None:
        with self._undoing.setdefault(intent.fault, threading.Lock()):
            if intent.fault not in self._recorder.cluster_state.faults:
                return  # its monitor was first
            at, by = self.undo_on(intent.fault, (*intent.targets, *intent.also_on))
            self._recorder.record(ev.FaultUndone(fault=intent.fault, at=at, by=by))
        if intent.fault in self._forgetting:
            self._cluster.remember_logs(intent.targets)

    def record_undone_by_hosts(self) -> None:
        """Record the end of each fault that all its hosts have undone. This needs no cluster lock."""
        for fault, intent in self._recorder.cluster_state.faults.items():
            ends = parallel_dict(partial(self._undone_by_host, fault), intent.targets).values()
            if all(ends):
                at = _hull([end for end in ends if end])
                self._recorder.record(ev.FaultUndone(fault=fault, at=at, by="deadman"))

    def _undone_by_host(self, fault: str, node: str) -> Interval | None:
        """Return when a host undid a fault of this run, or None if that is not known."""
        if fault in self._confirmed:
            with suppress(RaftfleetError):
                log = UndoLog(self._shell(node))
                return None if log.is_armed(fault) else log.end_of(self._confirmed[fault])
        return None

    def _active(self, kind: str) -> list[ev.FaultIntent]:
        faults = self._recorder.cluster_state.faults.values()
        return [intent for intent in faults if intent.fault.startswith(f"{kind}-")]

    def undo_on(self, fault: str, nodes: Sequence[str]) -> tuple[Interval, str]:
        """Undo the fault with this ID on these nodes' hosts, even if another run injected it.

        Returns (when it was undone, who undid it). The second value is "us" for this call, or
        "deadman" if a host's dead man's switch was first. Raises `NodeError` if the undo fails.
        """
        # Only the first attempt verifies the fault, because a failed undo can have removed a part.
        plan, monitor = self._monitored.pop(fault, (None, None))
        if monitor:
            monitor.stop()
        if plan and monitor and self._share_a_host(nodes):
            # They also share the firewall rules, so the first undo would look like an interference.
            with suppress(RaftfleetError):
                for node, reply in self._on_each(plan, "verify", fault).items():
                    monitor.evaluate(node, reply)
            monitor = None

        def step(node: str) -> Reply:
            if plan and monitor:
                reply = self._on_host(plan, "undo", fault, _NO_MOMENTS, node)
                monitor.evaluate(node, reply)
                return reply
            shell = self._shell(node)
            return shell.change("fault.sh", timeout=_TIMEOUT, act="undo", fault=fault, functions="")

        replies = parallel_dict(step, nodes)
        if left := [
            n for n, reply in replies.items() if not ("undone" in reply or "before" in reply)
        ]:
            raise NodeError(
                f"the fault {fault} could not be undone on {', '.join(left)}",
                hint="the fault may still be active. Each affected host keeps retrying by itself. To retry now, run `raftfleet heal`",
            )
        ends = {node: _span([reply]) for node, reply in replies.items()}
        by_host = [node for node, reply in replies.items() if "before" in reply]
        if confirmed := self._confirmed.get(fault):
            for node in by_host:
                since_injection = Interval(confirmed.at.hi, ends[node].hi)
                ends[node] = self._undone_by_host(fault, node) or since_injection
        return _hull(ends.values()), "deadman" if by_host else "us"

    def _share_a_host(self, nodes: Sequence[str]) -> bool:
        machines = {self._shell(node).node.identity.machine for node in nodes}
        return len(machines) < len(nodes)


def _how_to_allow(refused: Sequence[MissingPrivilege]) -> str:
    """Return advice on adding the missing sudo privileges to the sudoers file.

    Sudoers lines that would grant broad access are not quoted. The advice describes their risk and
    names the raftfleet command that prints them.
    """
    if not refused[0].denied_by_sudo:
        return refused[0].hint
    if grants := next(filter(None, (privilege.grants for privilege in refused)), ""):
        return f"`{PRINT_ALL}` prints the sudoers lines. They grant {grants}"
    return (
        f"in /etc/sudoers.d/raftfleet: {' and '.join(privilege.sudoers for privilege in refused)}"
    )


def _too_far_apart(injected_at: Mapping[str, Interval]) -> str:
    """Return a message if a fault meant to be simultaneous hit the hosts too far apart, else ""."""
    if not injected_at:
        return ""
    apart = max(at.lo for at in injected_at.values()) - min(at.hi for at in injected_at.values())
    return f"its hosts were {apart * 1000:.0f} ms apart" if apart > _APART else ""


def _host_times(replies: Mapping[str, Reply], targets: Sequence[str]) -> dict[str, Interval]:
    """Return, by target node, when its host injected a fault, in seconds since that host booted."""
    times = {}
    for node, reply in ((node, replies[node]) for node in targets if node in replies):
        if "cut_at" in reply:
            times[node] = Interval(*reply.pair("cut_at"))
        elif "injecting" in reply:
            since, until = reply.pair("injecting")
            times[node] = Interval(since, until + SHELL_TICK)
    return times


def _hull(spans: Collection[Interval]) -> Interval:
    return Interval(min(span.lo for span in spans), max(span.hi for span in spans))


def _span(replies: Collection[Reply]) -> Interval:
    return Interval(min(reply.sent for reply in replies), max(reply.received for reply in replies))
