"""Recovery: whether nodes return by themselves, how long that takes, and how raftfleet assisted."""
