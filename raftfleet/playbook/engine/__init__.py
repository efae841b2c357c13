"""Run playbooks with Ansible's linear strategy, including handlers, loops, blocks and roles."""

from __future__ import annotations

from .engine import Engine, PlaybookResult
from .facts import FactCache
from .options import Options
from .task_selection import Selection, which_starts

__all__ = ["Engine", "FactCache", "Options", "PlaybookResult", "Selection", "which_starts"]
