"""Estimates how long the shutdown of an etcd member takes."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.systems.facts.stop import Entry


def stop_duration(exposition: str, next_settings: Mapping[str, str]) -> Entry | None:
    """Return the request timeout if clients have watch streams, which never end by themselves."""
    has_streams = re.search(r"(?m)^etcd_debugging_mvcc_watch_stream_total [1-9]", exposition)
    election, has_tls = (
        next_settings["election-timeout"],
        "https:" in next_settings.get("listen-client-urls", ""),
    )
    if has_tls or not (has_streams and election.isdecimal()):
        return None
    return {"seconds": 5 + 2 * int(election) / 1000, "step": "the wait for its watch streams"}
