"""Observed procedures: what `raftfleet observe` saw a procedure do, and its smallest safety margin."""
