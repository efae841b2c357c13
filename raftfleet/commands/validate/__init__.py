"""`raftfleet validate`: runs a suite of drills on every cluster of an inventory."""
