"""A drill gives up a messaging client that cannot send only if that client is optional."""

from __future__ import annotations

import threading
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from raftfleet.clock import SystemClock
from raftfleet.cluster.drill_messaging import DrillMessaging
from raftfleet.journal import Recorder
from raftfleet.journal import messaging_events as ev
from raftfleet.workload.messaging.settings import Selection

from .fake_broker import Broker, RoutingClient
from .test_traffic import workload_of


@pytest.mark.parametrize("optional", [False, True])
def test_a_client_that_cannot_connect(*, optional: bool) -> None:
    broker, recorder = Broker(), Recorder(None, SystemClock())
    broker.down.add("")
    cluster: Any = SimpleNamespace(
        recorder=recorder,
        clock=SystemClock(),
        settings=SimpleNamespace(wait_timeout=0.01),
        simulated=list,
    )
    messaging = DrillMessaging(cluster, threading.Event())
    workload = replace(workload_of(broker, RoutingClient), optional=optional)
    messaging.selection = lambda: Selection((workload,))
    assert messaging.begin(needed=False) is None
    assert "could not be created: ConnectionError" in str(messaging.begin(needed=True))
    assert messaging.is_running is not optional
    assert len(recorder.journal().of(ev.MessagingOmitted)) == optional
    messaging.forget(keep_data=False, has_quorum=True)
    assert [event.reason for event in recorder.journal().of(ev.MessagingRemoved)] == [""]
