"""The shared contract, on RobustMQ's simulator."""

from __future__ import annotations

import pytest

from tests.products.contract import Contract


@pytest.mark.in_ci
class TestContract(Contract):
    pass
