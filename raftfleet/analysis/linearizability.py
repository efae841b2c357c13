"""Whether the answers about one key could all be right: one order of operations explains them.

Each operation has to take effect at one moment between its call and its answer. The search takes one
after another that could be next, and goes back when no answer fits any more; it remembers where it has
been (Wing and Gong, with Lowe's memory). One without an answer may take effect at any later time, or never.
"""

from __future__ import annotations

import enum
import math
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = ["Kind", "Operation", "UndecidedError", "Unexplained", "first_unexplained"]

MOST_STATES: Final = 100_000
"""How many beginnings of an order are looked at: a second's work."""


class Kind(enum.StrEnum):
    """What an operation does."""

    READ = "read"
    WRITE = "write"
    SWAP = "swap"
    """Writes only if the key has an expected value."""


class Operation(NamedTuple):
    """One operation on the key, and what came of it."""

    kind: Kind
    value: str | None
    """What was read, or was to be written; None: there is no such key."""
    began: float
    ended: float = math.inf
    """When the answer came; infinite where nothing is known of the outcome."""
    expected: str | None = None
    swapped: bool = True
    """Whether a swap found what it expected."""
    via: str = ""

    def after(self, value: str | None) -> tuple[bool, str | None]:
        """Return whether the answer fits if the key had this value, and the value that it has then."""
        if self.kind is Kind.READ:
            return self.value == value, value
        if self.kind is Kind.WRITE:
            return True, self.value
        fits = (value == self.expected) is self.swapped
        return fits, self.value if self.swapped else value

    @property
    def changes_nothing(self) -> bool:
        """Whether the key has the same value afterwards."""
        return self.kind is Kind.READ or not self.swapped


class Unexplained(NamedTuple):
    """An operation whose answer fits nowhere: in the best order of those before it the key had this value."""

    operation: Operation
    value: str | None


class UndecidedError(Exception):
    """There are too many possible orders to try."""


class _State(NamedTuple):
    """A beginning of an order.

    All answered operations before ``first`` are in it, and those in ``later``, a bit for each from there
    on; of those without an answer it has ``used`` some.
    """

    first: int
    later: int
    used: int
    value: str | None


def first_unexplained(
    operations: Sequence[Operation], most: int | None = None
) -> Unexplained | None:
    """Return the answer that no order explains, None if one explains all; raise `UndecidedError`."""
    most = most or MOST_STATES
    answered = sorted((one for one in operations if one.ended < math.inf), key=attrgetter("began"))
    lost = [one for one in operations if one.ended == math.inf and one.kind is not Kind.READ]
    start = _State(0, 0, 0, None)
    stack, seen, best = [start], {start}, (-1, start)
    while stack:
        state = stack.pop()
        possible = _possible(answered, state)
        if not possible:
            return None
        best = max(best, (state.first + state.later.bit_count(), state), key=lambda one: one[0])
        for following in _next(answered, lost, state, possible):
            if following not in seen:
                if len(seen) == most:
                    raise UndecidedError
                seen.add(following)
                stack.append(following)
    state = best[1]
    stuck = min((answered[place] for place in _possible(answered, state)), key=attrgetter("ended"))
    return Unexplained(stuck, state.value)


def _possible(answered: Sequence[Operation], state: _State) -> list[int]:
    """Return the places of those that could be next: no other one was answered before they began."""
    found, until = [], math.inf
    for place in range(state.first, len(answered)):
        one = answered[place]
        if one.began > until:
            break
        if not state.later >> (place - state.first) & 1:
            found.append(place)
            until = min(until, one.ended)
    return found


def _next(
    answered: Sequence[Operation], lost: Sequence[Operation], state: _State, possible: list[int]
) -> Iterator[_State]:
    """Yield the orders that are longer by one, the most likely last."""
    fitting = []
    for place in possible:
        fits, value = answered[place].after(state.value)
        if fits and answered[place].changes_nothing:
            yield _with(state, place, value)  # it is never wrong to take it now
            return
        if fits:
            fitting.append((place, value))
    until = min(answered[place].ended for place in possible)
    for number, one in enumerate(lost):
        if one.began <= until and not state.used >> number & 1:
            fits, value = one.after(state.value)
            if fits and value != state.value:
                yield state._replace(used=state.used | 1 << number, value=value)
    for place, value in reversed(fitting):
        yield _with(state, place, value)


def _with(state: _State, place: int, value: str | None) -> _State:
    """Return the state with one more answered operation."""
    first, later = state.first, state.later | 1 << (place - state.first)
    while later & 1:
        first, later = first + 1, later >> 1
    return _State(first, later, state.used, value)
