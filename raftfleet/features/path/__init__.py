"""The path from the applications to the nodes: who holds a virtual address, and whether it moves."""

from raftfleet.features import Feature, Topic

FEATURE = Feature(checks={"path-fails-over": Topic.APPLICATION}, requires=("clients", "endpoints"))
