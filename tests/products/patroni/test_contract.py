"""The contract of all products, on PostgreSQL under Patroni."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
