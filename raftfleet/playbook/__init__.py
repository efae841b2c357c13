"""Parse (`syntax`), template (`templating`) and run (`engine`) Ansible playbooks.

Supported features behave as in ansible-core 2.19. An unsupported feature causes an error that names
the feature, shows its position in the file and suggests an alternative.

The caller supplies the task modules, such as `copy` and `command`. Only includes, imports and
`meta` are built in. The package does not depend on the product under test.
"""

from raftfleet.journal.recap import Recap

from .templating import (
    Scope,
    TemplatingError,
    has_template,
    trust_as_template,
    undefined,
)
lazy from .engine import Engine, FactCache, Options, index_of_start_playbook
lazy from .extension import PlayExtension
lazy from .listing import list_plays
lazy from .module import Module
lazy from .syntax import Playbook, load_playbook

__all__ = [
    "Engine",
    "FactCache",
    "Module",
    "Options",
    "PlayExtension",
    "Playbook",
    "Recap",
    "Scope",
    "TemplatingError",
    "has_template",
    "index_of_start_playbook",
    "list_plays",
    "load_playbook",
    "trust_as_template",
    "undefined",
]
