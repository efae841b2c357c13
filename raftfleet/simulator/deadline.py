"""Wait for an awaitable with a deadline."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Awaitable

__all__ = ["DeadlineError", "within"]

T = TypeVar("T")


class DeadlineError(Exception):
    """The awaitable did not finish in time, and was cancelled."""


async def within(seconds: float, awaitable: Awaitable[T]) -> T:
    """Return the result of an awaitable, or raise `DeadlineError` after ``seconds``."""
    try:
        return await asyncio.wait_for(awaitable, seconds)
    except asyncio.TimeoutError:  # noqa: UP041 - not the built-in TimeoutError before Python 3.11
        raise DeadlineError(f"nothing within {seconds:g}s") from None
