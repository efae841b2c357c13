"""etcd passes the contract under each supervisor."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
