"""Lists the topics and queues of each node before a drill, if the status does not report all of them."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from raftfleet.errors import RaftfleetError
from raftfleet.session.feature_run import FeatureRun
from raftfleet.systems.protocol import AccessError
from raftfleet.workload.participants import Background, Participant

from .events import TopicsListed

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.cluster import Control
    from raftfleet.drills.declaration import Declaration

__all__ = ["TopicsRun"]

_TIMEOUT: Final = 5.0


class TopicsRun(FeatureRun):
    """Records where the replicas of the topics and queues are."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return a participant that lists them, if the product needs that."""
        del drill
        return Background(_listed(control)) if control.system.lists_topics else None


@contextmanager
def _listed(control: Control) -> Iterator[None]:
    with ThreadPoolExecutor(thread_name_prefix="topics") as pool:
        for event in pool.map(partial(_list, control), control.recorder.cluster_state.live()):
            control.recorder.record(event)
    yield


def _list(control: Control, node: str) -> TopicsListed:
    def read() -> TopicsListed:
        replicas = control.system.topics(control.cluster.access(node), timeout=_TIMEOUT)
        return TopicsListed(node=node, replicas=dict(replicas))

    with suppress(AccessError, RaftfleetError):  # a busy node gets a second attempt
        return read()
    try:
        return read()
    except (AccessError, RaftfleetError) as error:
        return TopicsListed(node=node, problem=str(error))
