"""Run playbooks with Ansible's linear strategy, including handlers, loops, blocks and roles."""

lazy from .engine import Engine, PlaybookResult
lazy from .facts import FactCache
lazy from .options import Options
lazy from .task_selection import index_of_start_playbook

__all__ = ["Engine", "FactCache", "Options", "PlaybookResult", "index_of_start_playbook"]
