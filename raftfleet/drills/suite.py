"""A drill's `requires:` and `suite:` settings: where it can run, and when `validate` runs it."""

from collections.abc import Mapping
from typing import Any, Final

from msgspec import field

from raftfleet.util.record import Record

__all__ = ["LEVELS", "REQUIREMENTS", "Suite"]

LEVELS: Final = ("quick", "standard", "thorough")
"""The levels of `raftfleet validate`. Each level includes the drills of the levels before it."""

REQUIREMENTS: Final = (
    "compaction",
    "data-disk",
    "data-leaders",
    "dcs-hosts",
    "frequent-syncs",
    "known-log-size",
    "maintenance",
    "membership-changes",
    "own-hosts",
    "real-product",
    "replicated-writes",
    "restart-policy",
    "separate-controller",
    "shared-hosts",
    "several-processes",
    "standby-proxies",
    "supervised",
    "switchover",
    "zones",
)
"""The values of a drill's `requires:` list. `raftfleet.commands.applicability` evaluates them."""


class Suite(Record, frozen=True):
    """A drill's membership in the suites of `raftfleet validate`, from `suite:` under `drill:`.

    Attributes:
        level: The lowest level that includes the drill. Empty if no level includes it.
        opt_in: The values that `--allow` must include before the drill runs.
        variables: The extra variables with which a validation runs the drill.
        variables_if_allowed: For values of `--allow`, the variables that replace those in
            ``variables`` if that value is given.
        exclusive: Whether the drill affects other clusters, so that no other drill is allowed to
            run at the same time.
    """

    level: str = ""
    opt_in: tuple[str, ...] = ()
    variables: Mapping[str, Any] = field(default_factory=dict)
    exclusive: bool = False
    variables_if_allowed: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
