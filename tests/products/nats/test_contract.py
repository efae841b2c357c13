"""The tests that every product passes."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
