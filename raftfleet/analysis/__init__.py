"""Facts derived from a journal, such as failovers, outages and lost writes. Checks judge them."""

from __future__ import annotations
