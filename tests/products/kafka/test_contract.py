"""The contract that every product passes, on Kafka."""

from __future__ import annotations

import pytest

from tests.products.contract import Contract
from tests.products.kafka.cluster import DEFAULT_SESSION, client_options


class TestContract(Contract):
    @pytest.mark.release_check
    @pytest.mark.every_release
    @pytest.mark.spoils_cluster
    @pytest.mark.open_hosts
    def test_user_data_survives_a_partition(self, cluster, record_property, monkeypatch) -> None:
        monkeypatch.setattr(cluster, "DRILL_OPTIONS", ("-e", client_options(**DEFAULT_SESSION)))
        super().test_user_data_survives_a_partition(cluster, record_property)
