"""A validation reports the whole outage of an endpoint, and every endpoint that did not pass."""

import pytest

from raftfleet.commands.validate.outcomes import AttemptResult, DrillResult
from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.commands.validate.wording import figures, remarks
from raftfleet.features.endpoints import events as ev
from raftfleet.testing.journal import Story
from tests.features.endpoints.story import BOTH, EndpointStory


def result_of(endpoint: EndpointStory) -> AttemptResult:
    return attempt_result(endpoint.end(), Attempt(run="run"))


def test_controller_stalls_do_not_shorten_an_outage_that_never_ended() -> None:
    endpoint = EndpointStory(Story().running().drill())
    for _ in range(4):
        endpoint.run(6, *BOTH)
        intended = endpoint.story.now
        endpoint.story.let(0.5)
        late = {"connection": "new", "key": "p-new-0", "outcome": "refused", "reason": "down"}
        endpoint.record(ev.EndpointWrite, intended=intended, sent=endpoint.story.now, **late)
    assert result_of(endpoint.wait(*BOTH)).outage == (pytest.approx(29, abs=0.2), None)


@pytest.mark.parametrize(("seconds", "client"), [(1, "app"), (20, "nodes")])
def test_the_table_names_the_client_with_the_longest_outage(seconds: int, client: str) -> None:
    story = Story().running().drill().writer("n1").writes(1).writes(seconds, "refused").writes(1)
    endpoint = EndpointStory(story.writer_stops("n1"))
    endpoint.run(6, *BOTH)
    assert figures(result_of(endpoint.wait()))[1].endswith(f" s ({client})")


def test_a_short_outage_without_an_end_does_not_hide_a_long_one() -> None:
    story = Story().running().drill().writer("n1").writes(1).writes(20, "refused").writes(1)
    endpoint = EndpointStory(story.writer_stops("n1"))
    assert result_of(endpoint.wait(*BOTH)).outage == (pytest.approx(20, abs=0.3), None)


def test_a_failed_drill_also_reports_its_inconclusive_endpoints() -> None:
    story = Story().running().drill()
    endpoint = EndpointStory(story)
    for name in ("batch", "reports"):
        story.record(ev.EndpointDescribed(endpoint=name, address="db:1", client="F", prefix="p-"))
    attempt = result_of(endpoint.wait(*BOTH))
    drill = DrillResult(drill="crash", outcome=attempt.outcome, attempts=(attempt,))
    lines = [text for label, text in remarks(drill) if label == "endpoint"]
    assert [line.partition(":")[0] for line in lines] == ["app", "batch", "reports"]
    assert lines[0].startswith("app: did NOT recover; outage > 2.9 s")
