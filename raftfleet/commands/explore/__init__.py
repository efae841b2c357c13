"""`raftfleet explore`: runs random fault sequences and shrinks those that fail."""

from __future__ import annotations
