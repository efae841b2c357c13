"""Finds what delays the shutdown of a Redis server, or makes the server cancel it."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from raftfleet.systems.facts.stop import Entry, obstacle, wait

if TYPE_CHECKING:
    from collections.abc import Mapping

_LONG_REWRITE: Final = 5
"""The seconds after which a rewrite counts. A replica has a short one after each synchronization."""
_FIRST_AOF: Final = "the server is writing its first append-only file, and rejects a shutdown until that is complete"
_AWAIT_AOF: Final = "until `INFO persistence` reports `aof_rewrite_in_progress:0`"


def stop_obstacles(info: Mapping[str, str]) -> list[Entry]:
    """Return the first rewrite of the append-only file. Other rules report a failing snapshot."""
    is_long = int(info.get("aof_current_rewrite_time_sec", -1)) >= _LONG_REWRITE
    # Before Redis 7, a file that was empty at the start also has a base size of 0.
    size = info.get("aof_base_size" if "aof_rewrites" in info else "aof_current_size")
    first_aof = obstacle("appendonly", _FIRST_AOF, f"wait {_AWAIT_AOF}", "blocks")
    return [first_aof] if is_long and size == "0" else []


def stop_duration(info: Mapping[str, str], live: Mapping[str, str]) -> Entry | None:
    """Return the duration of the final snapshot, which is that of the latest one."""
    saves = live.get("save") and "nosave" not in live.get("shutdown-on-sigterm", "")
    seconds = int(info["rdb_last_bgsave_time_sec"])
    return {"seconds": seconds, "step": "its final snapshot"} if saves else None


def stop_waits(info: Mapping[str, str], live: Mapping[str, str]) -> list[Entry]:
    """Return why a server still responds after it was asked to shut down."""
    if "shutdown_in_milliseconds" in info:
        replicas = re.findall(r"ip=([^,]+),\S*?offset=(\d+)", " ".join(info.values()))
        behind = ", ".join(ip for ip, at in replicas if int(at) < int(info["master_repl_offset"]))
        text = f"the server has paused writes until `shutdown-timeout`, because replicas are behind ({behind})"
        return [wait(text, "`SHUTDOWN NOW` ends the wait, and those replicas miss the last writes")]
    if info["aof_enabled"] == info["aof_rewrite_in_progress"] == "1":
        return [wait(_FIRST_AOF, f"Wait {_AWAIT_AOF}, and then send `SHUTDOWN`")]
    if not live.get("save"):
        return []
    text = f"the server still responds, as it does after it has failed to save its final snapshot in {live['dir']}"
    fix = "Correct the error in its log, and send `SHUTDOWN`. `SHUTDOWN NOSAVE` exits without the snapshot"
    return [wait(text, fix, routine=info["rdb_last_bgsave_status"] == "ok")]
