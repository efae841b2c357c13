"""The shared contract, on etcd."""

from __future__ import annotations

from tests.products.contract import Contract


class TestContract(Contract):
    pass
