"""The `drill:` keyword of a play: how it is parsed and how one drill is run."""

from __future__ import annotations

from .extension import DrillExtension

__all__ = ["DrillExtension"]
