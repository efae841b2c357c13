"""A server gets a snapshot whose messages were all replaced since, and then cannot apply the entries that follow.

It came with 2.10.8: 2.10.7 still makes room for them. The key is missing from that server only for a moment, in which
it answers no client, so the drill goes by what the server says. The description that ships does not, as a server also
says so when it mends what a power failure took.
"""

from __future__ import annotations

import yaml

from raftfleet.shipped import shipped

from .defect import Defect
from .nats_7564 import release

_NATS = yaml.safe_load(shipped("config", "systems", "nats.yml").read_text())
_NATS["logs"]["problems"] = ["^Error applying entries .* sequence mismatch"]

DEFECT = Defect(
    issue="nats-server#5054",
    link="https://github.com/nats-io/nats-server/pull/5054",
    happens="While a key is updated continuously, a restarted server cannot apply the missed entries and drops its log",
    product="NATS",
    affected="2.10.10",
    fixed="2.10.11",
    inventory="inventory/nats-sandbox.yml",
    release=release,
    variables={"raft_system": {"name": "nats", **_NATS}},
    drill="tests/published/nats_5054.yml",
    found_by="logs-clean",
)
