"""The disk is full when a new log file begins: its header is missing, and nobody can read the file."""

from __future__ import annotations

from .defect import Defect
from .releases import zookeeper

DEFECT = Defect(
    issue="ZOOKEEPER-2332",
    link="https://github.com/apache/zookeeper/pull/2141",
    happens="A follower whose disk was full can no longer start",
    product="ZooKeeper",
    affected="3.9.2",
    fixed="3.9.3",
    inventory="inventory/zookeeper-sandbox.yml",
    release=zookeeper,
    variables={
        "zoo_cfg": {
            # A log file for each block of the disk, so that the disk is full when one begins.
            "txnLogSizeLimitInKb": 2,
            "preAllocSize": 0,
            # It soon needs a snapshot, and ends because that has no room. If it lived on, it would lose writes (ZOOKEEPER-4882).
            "commitLogCount": 50,
            "snapshotSizeFactor": -1,
        }
    },
    drill="disk-full",
    found_by="starts",
)
