"""The typed values of a drill's data loss and outage, and what a feature contributes to them."""

import enum
from typing import Final

import msgspec

from raftfleet.util.record import Record
lazy from raftfleet.domain.values import Interval

from .measurements import APPLICATION

__all__ = ["OF_USER", "USER_DATA", "Contribution", "DataLoss", "LossKind", "PathOutage"]

USER_DATA: Final = "user data"
"""The subject of a `DataLoss` of the user's own objects."""
OF_USER: Final = (USER_DATA, APPLICATION.label)
"""The subjects that are not test data."""


class LossKind(enum.StrEnum):
    """Whether data was lost. The members are ordered from the worst to the best."""

    LOST = "lost"
    ALLOWED = "as configured"
    UNKNOWN = "unknown"
    UNTESTED = "not tested"
    DELETED = "deleted by a client"
    DECREASED = "decreased"
    NONE = "none"


class DataLoss(msgspec.Struct, frozen=True):
    """The result of verifying one kind of data.

    Attributes:
        evidence: What was found, such as "3 of 80 acknowledged messages", or why that is unknown.
        count: The number of acknowledged test writes or messages that were lost, even as configured.
        subject: `USER_DATA`, the name of a further client, or "" for the drill's main workload.
        is_partial: Whether some items were not verified, so that more can have been lost.
    """

    kind: LossKind
    evidence: str
    count: int = 0
    subject: str = ""
    noun: str = "write"
    is_partial: bool = False

    @property
    def rank(self) -> tuple[int, bool]:
        """The sort key, which is lowest for the worst result. The user's data precedes test data."""
        return [*LossKind].index(self.kind), self.subject not in OF_USER


class PathOutage(Record, frozen=True):
    """The longest outage of one client, or of the direct writes if ``client`` is "".

    Without ``occurred``, the bounds are only those of the longest pause between two requests.
    """

    bounds: Interval
    client: str = ""
    occurred: bool = True


class Contribution(Record, frozen=True):
    """What one feature adds to the results that every output shows.

    Attributes:
        losses: The data that it has verified. A loss without a subject replaces the direct writes.
        standard_outage: The outage of the product's standard client.
        application_outage: The outage of the user's application, if its writes were counted.
        verified_on: The cluster that the test data was read from, if there were several.
        exits_hidden_by: Why exits could not be measured, such as "a reboot".
        assistance: raftfleet's repairs that a real incident would not get, as a sentence.
    """

    losses: tuple[DataLoss, ...] = ()
    standard_outage: PathOutage | None = None
    application_outage: PathOutage | None = None
    verified_on: str = ""
    exits_hidden_by: str = ""
    assistance: str = ""
