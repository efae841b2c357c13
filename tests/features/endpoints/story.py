"""Scripts the journal events of a client endpoint."""

from typing import Any, Self

from raftfleet.features.endpoints import events as ev
lazy from raftfleet.journal import Journal
lazy from raftfleet.testing.journal import Story

BOTH = ("pooled", "new")
ERROR = "read-only transaction"


class EndpointStory:
    """Adds the endpoint "app" to a running drill. It first works for two seconds."""

    def __init__(self, story: Story, via: str = "", **described: object) -> None:
        self.story = story
        self.keys: list[str] = []
        self.number = 0
        self.record(
            ev.EndpointDescribed,
            address="db:5000",
            client="Fake",
            prefix="p-",
            via=via,
            **described,
        )
        self.writers(ev.EndpointWriterStarted, period=0.1).run(2)

    def record(self, kind: Any, **fields: object) -> Self:
        self.story.record(kind(endpoint="app", **fields))
        return self

    def writers(self, kind: Any, **fields: object) -> Self:
        for connection in BOTH:
            self.record(kind, connection=connection, **fields)
        return self

    def run(self, seconds: float, *failing: str, every: int = 1, late: float = 0.0) -> Self:
        """Record ten operations a second. On the ``failing`` writers, one in ``every`` fails."""
        for _ in range(round(seconds * 10)):
            self.number += 1
            sent = self.story.now
            self.story.let(0.01)
            for connection in BOTH:
                key = f"p-{connection}-{self.number:05}"
                common = {"connection": connection, "key": key, "sent": sent}
                if connection in failing and self.number % every == 0:
                    self.record(
                        ev.EndpointWrite,
                        intended=sent - late,
                        outcome="refused",
                        reason=ERROR,
                        **common,
                    )
                else:
                    self.record(ev.EndpointWrite, intended=sent - late, outcome="ok", **common)
                    self.record(ev.EndpointRead, outcome="ok", **common)
                    self.keys.append(key)
            self.story.let(0.09)
        return self

    def wait(self, *failing: str, every: int = 1, without: str = "") -> Self:
        since = self.story.now
        self.run(3, *failing, every=every)
        return self.record(ev.EndpointAwaited, since=since, timeout=3.0, without=without)

    def end(self, **read_back: object) -> Journal:
        self.writers(ev.EndpointWriterStopped).record(ev.EndpointReadBack, **read_back)
        return self.story.end().journal()
