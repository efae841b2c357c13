"""The path from applications to the nodes: which host has a virtual address, and whether it moves."""

from raftfleet.features import Feature, Topic

FEATURE = Feature(checks={"path-fails-over": Topic.APPLICATION}, requires=("clients", "endpoints"))
