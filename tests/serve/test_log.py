"""Each event is logged as one line, whatever text a host supplies."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    import io

log = logging.getLogger("raftfleet.serve.tests")


def test_a_line_has_time_level_message_and_fields(lines: io.StringIO) -> None:
    log.warning("node is away", extra={"node": "n1", "reason": "connection refused"})
    line = lines.getvalue()
    assert line.startswith("ts=20")
    assert line.endswith('level=warn msg="node is away" node=n1 reason="connection refused"\n')


@pytest.mark.parametrize(
    "evil", ["a\nts=0 level=info", "\x1b[2Jx", 'say "hi"', "\x9b31m", "\u2028"]
)
def test_no_value_can_forge_a_log_line(lines: io.StringIO, evil: str) -> None:
    log.info("expected", extra={"what": evil})
    (line,) = lines.getvalue().splitlines()
    assert line.isprintable()
    assert line.count("level=") == 1 + evil.count("level=")


def test_a_closed_standard_error_is_ignored(lines: io.StringIO) -> None:
    lines.close()
    log.info("nobody reads this")
    assert lines.closed
