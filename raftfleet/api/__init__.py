"""The functions that Python programs call as `raftfleet.NAME`."""
