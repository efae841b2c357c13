"""Support for systems that are defined by a YAML description instead of a Python adapter."""

import sys
from typing import TypeIs

lazy from .adapter import Described
lazy from .description import read_description

__all__ = ["Described", "is_described", "read_description"]


def is_described(system: object) -> TypeIs[Described]:
    """Return whether a system has a description. For a Python adapter, this imports no module."""
    return f"{__name__}.adapter" in sys.modules and isinstance(system, Described)
