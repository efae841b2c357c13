"""The parts that features take in one drill, such as a client endpoint's writers."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext

lazy from .traffic import Traffic

__all__ = ["ContextParticipant", "Participant", "Participants", "Producer"]


class Participant:
    """One feature's part in one drill. `run_drill` calls the methods in this order.

    Each method does nothing unless it is overridden. For `--plan`, a feature provides a second
    participant, whose methods add steps to the plan.
    """

    def observing(self, undo: Callable[[], object]) -> AbstractContextManager[str]:
        """Return a context that lasts from before the first write until the drill has ended.

        Its value is the reason why the drill must not start, or "". ``undo`` undoes the drill's
        faults, for a feature that can abort the drill.
        """
        del undo
        return nullcontext("")

    @property
    def keys(self) -> Collection[str]:
        """The keys that the feature's clients may have created so far."""
        return ()

    @property
    def has_own_timers(self) -> bool:
        """Whether it observes proxies or clients that can react late to the return of a node."""
        return False

    def prepare(self, traffic: Traffic) -> None:
        """Attach to the direct writes before they start. It is not called if there are none."""

    def begin(self) -> str:
        """Start the feature's clients. Return why the drill cannot continue, or ""."""
        return ""

    def before_fault(self, nodes: Collection[str]) -> None:
        """Wait until a task is allowed to disrupt these nodes, or raise `TaskError`."""

    def set_overlap(self, *, active: bool) -> None:
        """Note whether the drill continues on purpose while a node is still recovering."""

    def await_recovery(self, without: str = "") -> str:
        """Wait until the feature's clients work again, after a failover and after the last fault.

        ``without`` names a node that is still unavailable. A timeout is recorded in the journal,
        where the checks find it. It is returned as a message only if the waiting task is to report it.
        """
        del without
        return ""

    def await_proxy_failover(self, proxy: str) -> str:
        """Wait until the feature's clients work while a proxy, such as "HAProxy on n1", is down.

        Returns a message on timeout, and otherwise "".
        """
        del proxy
        return ""

    def before_undo(self) -> None:
        """Wait for as long as the feature needs the drill's faults to stay active.

        It is called before a task undoes a fault, and after the last task unless the drill was
        aborted. There is not always an active fault, because some faults end by themselves.
        """

    def after_tasks(self) -> str:
        """Prepare for the undoing of the faults. Return why the feature aborted the tasks, or ""."""
        return ""

    def halted(self) -> str:
        """Return why the feature has ended the run, or "". It can do so even after the tasks."""
        return ""

    def end(self) -> None:
        """Stop sending requests, just before the direct writes stop."""

    def drain(self, *, verify: bool) -> None:
        """Wait for outstanding deliveries after the last write. ``verify`` is false after an abort."""

    def read_back(self) -> None:
        """Verify the feature's data, after the nodes have caught up with each other."""

    def conclude(self, *, verify: bool) -> None:
        """Examine the cluster after all data was read back. ``verify`` is false after an abort."""

    def close(self) -> None:
        """Disconnect, and delete the feature's data unless the drill sets `keep_data`."""


class ContextParticipant(Participant):
    """A participant that only holds a context open, such as a thread that observes something."""

    def __init__(self, context: AbstractContextManager[None]) -> None:
        self._context = context

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Enter the context for the duration of the drill."""
        del undo
        with self._context:
            yield ""


class Producer(Participant):
    """A participant whose messages stand for the direct writes if the product has none."""

    is_skipped = False
    """Whether the drill continues without it, because its library or login is missing."""

    @property
    def is_running(self) -> bool:
        """Whether it has been started."""
        raise NotImplementedError

    def set_paused(self, paused: bool) -> None:  # noqa: FBT001 - a callback
        """Stop sending and wait for the messages in flight, or start again."""
        raise NotImplementedError

    def burst(self, count: int, nodes: Sequence[str]) -> int:
        """Send ``count`` extra messages through ``nodes``, and return how many were acknowledged."""
        raise NotImplementedError

    def await_progress(self, timeout: float) -> str:
        """Wait until new messages are delivered. Return a message on timeout, and otherwise ""."""
        raise NotImplementedError


class Participants(Participant):
    """Passes each call on to all participants of a drill."""

    def __init__(self, participants: Iterable[Participant | None] = ()) -> None:
        self._all = list(filter(None, participants))
        self._traffic: Traffic | None = None

    def append(self, participant: Participant) -> None:
        """Add a participant after the others."""
        self._all.append(participant)

    def find[P: Participant](self, kind: type[P]) -> P | None:
        """Return the participant of this class, for a task of its feature."""
        return next((each for each in self._all if isinstance(each, kind)), None)

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Enter each participant's context, up to the first that prevents the drill."""
        with ExitStack() as stack:
            yield _first(stack.enter_context(each.observing(undo)) for each in self._all)

    @property
    def keys(self) -> Collection[str]:
        """The keys of all participants."""
        return [key for each in self._all for key in each.keys]

    @property
    def has_own_timers(self) -> bool:
        """Whether that is true for any participant."""
        return any(each.has_own_timers for each in self._all)

    def prepare(self, traffic: Traffic) -> None:
        """Attach each participant to the direct writes."""
        self._traffic = traffic
        for each in self._all:
            each.prepare(traffic)

    def begin(self) -> str:
        """Start each participant, up to the first that reports a problem."""
        return _first(each.begin() for each in self._all)

    def before_fault(self, nodes: Collection[str]) -> None:
        """Wait until each participant allows the fault."""
        for each in self._all:
            each.before_fault(nodes)

    def set_overlap(self, *, active: bool) -> None:
        """Notify each participant."""
        for each in self._all:
            each.set_overlap(active=active)

    def await_recovery(self, without: str = "") -> str:
        """Wait for each participant, and return the first message."""
        with self._traffic.awaiting_clients() if self._traffic else nullcontext():
            return _first([each.await_recovery(without) for each in self._all])

    def await_proxy_failover(self, proxy: str) -> str:
        """Wait for each participant, and return the first message."""
        return _first([each.await_proxy_failover(proxy) for each in self._all])

    def before_undo(self) -> None:
        """Wait until no participant needs the faults any longer."""
        for each in self._all:
            each.before_undo()

    def after_tasks(self) -> str:
        """Notify each participant, and return the first reason for an abort."""
        return _first([each.after_tasks() for each in self._all])

    def halted(self) -> str:
        """Return the first reason for which a participant has ended the run."""
        return _first(each.halted() for each in self._all)

    def end(self) -> None:
        """Stop the participants, in the reverse order of their start."""
        for each in reversed(self._all):
            each.end()

    def drain(self, *, verify: bool) -> None:
        """Wait for each participant's deliveries, in the reverse order of their start."""
        for each in reversed(self._all):
            each.drain(verify=verify)

    def read_back(self) -> None:
        """Verify each participant's data."""
        for each in self._all:
            each.read_back()

    def conclude(self, *, verify: bool) -> None:
        """Let each participant examine the cluster."""
        for each in self._all:
            each.conclude(verify=verify)

    def close(self) -> None:
        """Close all participants in the reverse order of their start, even if one of them fails."""
        with ExitStack() as stack:
            for each in self._all:
                stack.callback(each.close)


def _first(messages: Iterable[str]) -> str:
    return next(filter(None, messages), "")
