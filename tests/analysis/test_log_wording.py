"""Log lines are recognised as failures by their wording."""

from __future__ import annotations

import pytest

from raftfleet.analysis.log_wording import reports_failure


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("started cluster with 3 servers. 0 servers failed to start", False),
        ("started cluster with 13 servers. 10 servers failed to start", True),
        ("finished with no errors", False),
    ],
)
def test_a_count_of_zero_is_no_failure(message: str, *, expected: bool) -> None:
    assert reports_failure(message) is expected
