"""Upgrades of single nodes: what they ran before is kept on their hosts, and put back."""

from __future__ import annotations

from shlex import join
from typing import TYPE_CHECKING, Any, Final

from raftfleet.clock import Deadline
from raftfleet.errors import NodeError, TaskError
from raftfleet.journal.events import UpgradeBegan, UpgradeEnded
from raftfleet.systems.protocol import AccessError
from raftfleet.transport.retry import attempts

from .host_shell import host_script
from .start_script import START
from .supervisors import is_foreign
from .supervisors.systemd import SystemdUnit

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from raftfleet.systems.protocol import System

    from .cluster import Cluster
    from .waits import Waits

__all__ = ["Upgrades", "no_way_back"]

_TIMEOUT: Final = 120.0
_ASK: Final = 5.0


def no_way_back(system: System, versions: Mapping[str, str], new: str) -> str:
    """Return why nodes cannot go back once all run a version; empty when they can, or nobody knows."""
    reasons = (system.no_way_back(old, new) for old in sorted({*versions.values()}))
    return next(filter(None, reasons), "")


class Upgrades:
    """Gives nodes that raftfleet deployed what they ran before, and records each upgrade.

    Their data are never put back: a node would forget what it acknowledged, and whom it voted for.
    If this run dies in the middle, the host of the node that is down does it by itself.
    """

    def __init__(self, cluster: Cluster, waits: Waits) -> None:
        self._cluster = cluster
        self._waits = waits
        self._before: dict[str, str] = {}
        self._under_way: list[str] = []
        self._wants_way_back = False

    def foresee(self, names: Collection[str], *, one_way: bool, same_version: bool) -> None:
        """Raise `TaskError` for nodes that need no upgrade, and for all nodes if they could not go back.

        Unless that is wanted: ``same_version`` changes only settings, ``one_way`` accepts the other.
        """
        cluster = self._cluster
        new = cluster.system.version_to_deploy(cluster.nodes[0])
        versions = cluster.read_versions(cluster.names)
        left = [name for name in names if name not in cluster.recorder.cluster_state.upgraded]
        done = [name for name in left if new and versions.get(name) == new]
        if done and not same_version:
            others = ",".join(name for name in left if name not in done)
            raise TaskError(
                f"{', '.join(done)} {'says' if len(done) == 1 else 'say'} {new} already",
                hint=f"-e order={others} upgrades the others"
                if others
                else "-e same_version=true changes only settings",
            )
        self._wants_way_back = not one_way and {*names} >= {*cluster.names}
        self._check_way_back(versions, new)

    def _check_way_back(self, versions: Mapping[str, str], new: str) -> None:
        """Raise `TaskError` if nodes could not go back once all run a version, unless that is wanted."""
        why = no_way_back(self._cluster.system, versions, new)
        if why and self._wants_way_back:
            raise TaskError(
                f"there is no way back once every node runs {new}: {why}",
                hint="-e one_way=true upgrades all the same, -e back=first goes back in time",
            )

    def begin(self, name: str) -> None:
        """Keep what a node runs, and record that it is about to change."""
        self._files(name, "keep")
        self._under_way.append(name)
        self._before[name] = self._cluster.recorder.cluster_state.node(name).version
        self._cluster.recorder.record(UpgradeBegan(node=name))

    def go_back(self, name: str) -> None:
        """Put back what a node ran before, for its next start; while others run that, it is accepted."""
        cluster, before = self._cluster, self._before.get(name)
        all_upgraded = {*cluster.recorder.cluster_state.upgraded} >= {*cluster.names}
        cluster.recorder.record(UpgradeBegan(node=name, back=True))
        cluster.collect_logs([name])  # a container takes its own along when it is removed
        if before and all_upgraded:
            self._allow(before)
        self._restore(name)

    def abandon(self) -> None:
        """Let nodes whose upgrade never ended run again, those that are down with what they ran before."""
        cluster = self._cluster
        for name in self._under_way:
            if not cluster.process(name).found():
                self._restore(name)
                if (
                    name not in cluster.recorder.cluster_state.stopped_by_us
                ):  # these are started anyway
                    cluster.start([name])
            self._files(name, "end")
        self._under_way.clear()

    def _restore(self, name: str) -> None:
        self._files(name, "restore")
        self._cluster.process(name).deployed.clear()

    def _allow(self, version: str) -> None:
        """Have the cluster accept nodes of an old version; raise `NodeError` if it does not in time."""
        timeout = self._cluster.settings.wait_timeout
        deadline = Deadline.after(timeout, self._cluster.clock)
        with self._cluster.recorder.waiting(f"nodes of {version} to be accepted", timeout) as wait:
            for _ in attempts(deadline, patient=True):
                lacking = wait.last_seen = "; ".join(self._refusals(version))
                if not lacking:
                    return
                self._waits.raise_if_interrupted()
            raise NodeError(f"the cluster does not accept nodes of {version}: {lacking}")

    def _refusals(self, version: str) -> Iterator[str]:
        cluster = self._cluster
        for name in cluster.recorder.cluster_state.live():
            try:
                access = cluster.access(name)
                lacking = cluster.system.allow_way_back(access, version, timeout=_ASK)
            except AccessError as error:
                lacking = str(error)
            if lacking:
                yield f"{name}: {lacking}"

    def end(self, name: str, *, back: bool) -> str:
        """Start a node unless it runs, wait until it serves as before, and return the version that it says.

        Raises `NodeError` if it does not come so far in time, and `TaskError` if nodes of that version
        have no way back.
        """
        self._cluster.process(name).started_by_others()
        self._cluster.start([name])
        if missing := self._waits.converged(None, [name]) or self._waits.agreement():
            raise NodeError(f"{name} is up, but not as before: {missing}")
        version = self._cluster.read_versions([name]).get(name, "")
        self._files(name, "end")
        self._under_way = [one for one in self._under_way if one != name]
        self._cluster.recorder.record(UpgradeEnded(node=name, back=back))
        if not back:  # what others bring says its version only now
            cluster_state = self._cluster.recorder.cluster_state
            versions = {one: cluster_state.node(one).version for one in self._cluster.names}
            self._check_way_back(versions, version)
        return version

    def _files(self, name: str, step: str) -> None:
        """Take a step with the files of a node, unless others deployed it."""
        cluster, process = self._cluster, self._cluster.process(name)
        deploy, shell = cluster.system.deploy, process.shell
        if deploy is None or is_foreign(shell.node.variables):
            return
        files = [artifact.target for artifact in deploy.artifacts(shell.node)]
        files += [*deploy.files(shell.node, cluster.nodes), START]
        if isinstance(unit := shell.supervisor, SystemdUnit):
            files += [unit.environment_path, unit.keeper_path, unit.path]
        home, words = str(shell.node.home), [str(file) for file in files]
        more: Mapping[str, Any] = {}
        if step == "keep":
            by = cluster.lock.holder.lines() if cluster.lock else ""
            undo = f"set -- {join(words)}\n{host_script('files_before.sh')}"
            more = process.arming(undo, by, step="abandon")
        reply = shell.change(
            "files_before.sh", *words, timeout=_TIMEOUT, home=home, step=step, **more
        )
        if "refused" in reply:
            raise NodeError(f"{name} cannot go back: {reply.last('refused')}")
