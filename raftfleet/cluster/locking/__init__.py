"""The cluster lock, its fencing of commands, and the undo of an earlier holder's faults."""
