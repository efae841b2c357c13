"""`raftfleet init`: discovers a running cluster and writes its inventory."""

from __future__ import annotations
