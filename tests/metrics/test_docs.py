"""docs/guides/prometheus.md matches the metric definitions."""

from __future__ import annotations

import re

from raftfleet.metrics import METRICS
from tests.metrics.page import PAGE, page
from tests.metrics.test_prometheus_files import ALERTS, unknown


def test_every_metric_is_documented_as_the_table_has_it() -> None:
    assert PAGE.read_text() == page(PAGE.read_text())
    series = set(re.findall(r"`(raftfleet_\w+)`", PAGE.read_text()))
    assert [name for name, metric in METRICS.items() if metric.series[0] not in series] == []


def test_the_page_names_only_what_exists() -> None:
    named = unknown(PAGE.read_text())
    assert named <= {metric.name for metric in METRICS.values()}


def test_every_alert_explains_itself() -> None:
    assert ALERTS
    assert [name for name, alert in ALERTS.items() if not alert["annotations"]["description"]] == []
