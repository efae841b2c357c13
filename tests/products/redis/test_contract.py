"""Redis with Sentinel passes the contract of all products."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
