"""Latency: the percentiles and the throughput of every client's writes around each fault."""

from __future__ import annotations

from raftfleet.features import Feature, Topic

FEATURE = Feature(checks={"latency": Topic.PERFORMANCE})
