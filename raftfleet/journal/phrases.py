"""Fixed phrases that occur in the error texts of a journal, and that checks search for.

Do not reword them, because stored journals contain them. Both the code that writes such a text and
the code that searches for it use these constants.
"""

from __future__ import annotations

from typing import Final

NO_NODE_UP: Final = "no node is up"
NO_STEADY_STATE: Final = "no steady state to begin with"
ALERT_UNUSABLE: Final = "an alert cannot be checked"
PROBE_FAILING: Final = "a health probe is failing"
PROBE_TRIPPED: Final = "a health probe exceeded its limit"
REFUSED: Final = "the drill was refused, because it could cause lasting damage"
SELECTED_ANY: Final = "`any` selected"
SKIPPED: Final = " was skipped: "
"""Separates the name of a fault from the prerequisite that is missing for it."""
ENDPOINT_UNUSABLE: Final = "does not work before any fault"
NEEDS_STEP: Final = "a restarted node needs the step"
CONDITION_NOT_SEEN: Final = "was not seen"
EFFECT_NOT_SEEN: Final = "its effect was not seen"
TO_BE_UP: Final = " to be up"
"""Follows the comma-separated names of started nodes, in the description of the wait for them."""
LOCK_LOST: Final = "the cluster lock is lost"
COMMAND_LEFT_RUNNING: Final = "the observation ended, but the command was left running"
SUSPENDED_FOR: Final = "controller was suspended for"
LAST_LINES: Final = "its last lines:"
"""The line between the error of a failed start and the node's last output."""
