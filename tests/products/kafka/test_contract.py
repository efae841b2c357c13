"""The contract that every product passes, on Kafka."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
