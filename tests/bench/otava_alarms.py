"""Reads series as JSON, and prints after how many runs Apache Otava reports a slowdown in each.

It runs in the peers' virtual environment, with Otava's default settings.
"""

from __future__ import annotations

import json
import sys
from importlib import import_module


def first_alarm(series: list[float]) -> int | None:
    change_points = import_module("otava.analysis").compute_change_points
    for runs in range(4, len(series) + 1):
        if any(p.stats.mean_2 > p.stats.mean_1 for p in change_points(series[:runs])[0]):
            return runs
    return None


if __name__ == "__main__":
    json.dump([first_alarm(series) for series in json.load(sys.stdin)], sys.stdout)
