"""A cache that evicts all the time passes a drill, unless it also loses data."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from raftfleet.journal import read_journal
from raftfleet.journal.history_events import EvictionsRead
from tests.products.redis.cluster import CLI, CONFIG, MASTER, starting

if TYPE_CHECKING:
    from tests.products.redis.cluster import Cluster

FILL = "for i = 1, ARGV[2] do local k = ARGV[1] .. i; redis.call('set', k, string.rep('x', 2000)); redis.call('get', k) end"
DELETE = "for _, k in ipairs(redis.call('keys', 'raftfleet*')) do redis.call('del', k) end"


def last_evictions(cluster: Cluster) -> EvictionsRead:
    return read_journal(cluster.fleet.runs / "latest").of(EvictionsRead)[-1]


@pytest.mark.spoils_cluster
def test_eviction_does_not_hide_a_loss(cluster: Cluster) -> None:
    hosts, evaluate = cluster.hosts, f"{CLI} -h {MASTER} eval"
    cluster.everywhere("config set maxmemory 12mb maxmemory-policy allkeys-lfu", "config rewrite")
    hosts.on("n1", f'{evaluate} "{FILL}" 0 old 5000')
    hosts.put(
        "n1", "/root/fill.sh", f'while sleep 0.5; do {evaluate} "{FILL}" 0 $(date +%s%N) 100; done'
    )
    hosts.on("n1", "systemd-run sh /root/fill.sh")
    output = cluster.drill("crash")
    assert output.code == 0, output.text
    assert last_evictions(cluster).missing

    master = cluster.settle()[0]
    server = f"/usr/bin/redis-server {CONFIG} --daemonize no"
    hosts.put(master, "/opt/start", f'#!/bin/sh\n{evaluate} "{DELETE}" 0\nexec {server}\n')
    hosts.on(master, "chmod 755 /opt/start")
    cluster.override(master, "redis-server", starting("/opt/start"))
    output = cluster.drill("crash")
    assert output.code == 3, output.text
    assert last_evictions(cluster).commands == ("`/opt/start` in `ExecStart=`",)
    findings = cluster.fleet.summary()["findings"]
    assert ("writes-survive", "violation") in [(f["check"], f["severity"]) for f in findings]
