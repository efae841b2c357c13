"""The shared contract, on RobustMQ's simulator."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
