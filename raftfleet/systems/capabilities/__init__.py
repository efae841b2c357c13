"""The optional capabilities of an adapter, one per file.

Each file has a base class of `System` with defaults for its members, and the components that those
members refer to. Adapters import all of them from `raftfleet.systems.protocol`.
"""
