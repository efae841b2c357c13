"""Timing presets for a simulated node's elections, startup and shutdown.

All values are in seconds, except ``snapshot_every`` and ``log_kept``, which count log entries. A
pair of numbers is a range from which the node picks a random value. The election, snapshot and
connection values are copied from the settings of the real broker and its Raft library, openraft
0.9. The other values were measured on the real broker.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

__all__ = ["PRESETS", "Preset", "Range", "chosen", "draw"]

Range = tuple[float, float]

PREFIX = "RAFTFLEET_SIMULATOR_"


class Preset(NamedTuple):
    """The timing parameters of one simulated node, such as its election timeout.

    A follower starts an election after it has had no contact with the leader for ``lease`` seconds
    plus a random timeout from the range ``election``. A node checks its timers only every 1.5 x
    ``heartbeat`` seconds, so that is the usual interval between heartbeats.
    """

    heartbeat: float
    election: Range
    lease: float
    # The time from exec until signal handlers are installed, with and without existing data.
    handler: Range
    fresh_handler: Range
    # Startup delays.
    servers: float  # before the gRPC and admin ports open
    look: float  # between two checks whether a local port is open
    register: Range  # between loading the cache and registering
    engine: Range  # until the storage engine is up
    topic: float  # when creating a slow inner topic
    settle: Range  # before the protocol ports open
    # Shutdown: the interval at which the stop flag is polled, the time to drain connections, and
    # the time after which the watchdog forces an exit.
    poll: float
    drain: Range
    watchdog: float
    # Calls between nodes.
    append_timeout: float = 0.5
    connect_timeout: float = 5.0
    call_timeout: float = 5.0
    retry_pause: float = 0.1
    cluster_pause: float = 1.0
    broker_heartbeat: float = 3.0
    # The idle time before an HTTP/2 keepalive is sent, the time to wait for its reply, and the
    # timeout of calls that have no shorter one.
    keep_alive: float = 30.0
    keep_alive_timeout: float = 60.0
    channel_timeout: float = 60.0
    # The delay before a Raft group responds to peers after the process was paused.
    wake: Range = (0.03, 0.3)
    # The number of entries applied between snapshots, and the number kept in the log before a
    # snapshot.
    snapshot_every: float = 100.0
    log_kept: float = 1000.0
    # How long installing a received snapshot blocks the node. The broker's snapshots were too small
    # to measure this.
    install: float = 0.0

    @property
    def tick(self) -> float:
        """The seconds between two checks of the Raft timers, which is 1.5 heartbeat intervals."""
        return 1.5 * self.heartbeat

    @property
    def longer_log_wait(self) -> float:
        """The extra seconds that a candidate with an outdated log waits before its next election.

        This applies after a voter has reported a newer log. It gives that voter time to be elected.
        """
        return 2 * self.election[1]


HEAD = Preset(
    heartbeat=0.5,
    election=(10.0, 20.0),
    lease=20.0,
    handler=(0.28, 0.42),
    fresh_handler=(0.14, 0.32),
    servers=0.05,
    look=0.1,
    register=(0.015, 0.06),
    engine=(0.07, 0.15),
    topic=0.1,
    settle=(2.95, 3.15),
    poll=0.1,
    drain=(0.12, 0.17),
    watchdog=20.0,
)

PRESETS: Mapping[str, Preset] = {
    # The current broker.
    "head": HEAD,
    # An older broker, with shorter elections and a shutdown that waits for connections.
    "seed": HEAD._replace(election=(1.5, 3.0), lease=3.0, poll=1.0, drain=(5.0, 5.9)),
    # The same behaviour in a fraction of the time, for tests.
    "fast": Preset(
        heartbeat=0.1,
        election=(0.6, 1.2),
        lease=1.2,
        handler=(0.02, 0.04),
        fresh_handler=(0.02, 0.12),
        servers=0.02,
        look=0.05,
        register=(0.0, 0.005),
        engine=(0.01, 0.02),
        topic=0.01,
        settle=(0.12, 0.16),
        poll=0.05,
        drain=(0.05, 0.08),
        watchdog=2.0,
        cluster_pause=0.2,
        keep_alive=2.0,
        keep_alive_timeout=4.0,
        wake=(0.01, 0.03),
        install=0.5,  # long enough to inject a fault during the installation
    ),
}


def chosen(environment: Mapping[str, str] = os.environ) -> Preset:
    """Return the preset selected by ``RAFTFLEET_SIMULATOR_PRESET``, which defaults to ``head``.

    Each field can be overridden by a variable, such as ``RAFTFLEET_SIMULATOR_LEASE=60`` or
    ``RAFTFLEET_SIMULATOR_ELECTION=1.5-3``. Raises SystemExit for an invalid name or value.
    """
    name = environment.get(f"{PREFIX}PRESET", "head")
    if name not in PRESETS:
        known = ", ".join(sorted(PRESETS))
        raise SystemExit(f"{PREFIX}PRESET={name}: no such preset (known: {known})")
    preset = PRESETS[name]
    overrides = {field: environment.get(PREFIX + field.upper()) for field in preset._fields}
    changes = {
        field: _parse_value(field, text, is_range=isinstance(getattr(preset, field), tuple))
        for field, text in overrides.items()
        if text is not None
    }
    return preset._replace(**changes)


def _parse_value(name: str, text: str, *, is_range: bool) -> Any:
    """Parse a number, or a ``LOW-HIGH`` range in which ``-HIGH`` is optional."""
    try:
        numbers = [float(number) for number in text.split("-")]
    except ValueError:
        numbers = []
    if len(numbers) not in ((1, 2) if is_range else (1,)):
        raise SystemExit(
            f"{PREFIX}{name.upper()}={text}: expected a number such as 1.5{' or a range such as 1.5-3' if is_range else ''}"
        )
    return (numbers[0], numbers[-1]) if is_range else numbers[0]


def draw(random: Random, span: Range) -> float:
    """Return a uniformly distributed value from a range."""
    return random.uniform(*span)
