"""Parse and validate playbooks into plays, blocks, tasks, handlers and roles."""

lazy from .model import Play
lazy from .playbook import Playbook, load_playbook

__all__ = ["Library", "Play", "Playbook", "load_playbook"]
