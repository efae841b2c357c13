"""Phrases by which the analysis recognises the free-form reasons that a journal records.

Stored journals contain these phrases, so they must not be reworded. The code that writes a reason
and the code that matches it both use these constants.
"""

from __future__ import annotations

from typing import Final

NO_NODE_UP: Final = "no node is up"
NO_STEADY_STATE: Final = "no steady state to begin with"
SKIPPED: Final = " was skipped: "
"""Separates the name of a fault from the prerequisite that is missing for it."""
CONDITION_NOT_SEEN: Final = "was not seen"
EFFECT_NOT_SEEN: Final = "its effect was not seen"
LOCK_LOST: Final = "the cluster lock is lost"
SUSPENDED_FOR: Final = "controller was suspended for"
LAST_LINES: Final = "its last lines:"
"""The line between the error of a failed start and the node's last output."""
