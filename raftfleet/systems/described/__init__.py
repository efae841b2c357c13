"""Support for systems that are defined by a YAML description instead of a Python adapter."""

from __future__ import annotations

from .adapter import Described
from .description import Description, read_description

__all__ = ["Described", "Description", "read_description"]
