"""The audits of `serve`: their metrics, and that a drill does not distort them."""

import queue
import threading
lazy import io
lazy from pathlib import Path

import pytest

from raftfleet.commands.serve.auditor import Auditor
from raftfleet.commands.serve.serve_yml import read_settings
from raftfleet.errors import SourceError, UnreachableError
from tests.judge.metrics.test_audit_samples import expiring_certificate


@pytest.mark.parametrize(
    ("drilling", "counts"), [([False, False], True), ([True], False), ([False, True], False)]
)
def test_an_audit_counts_only_if_no_drill_was_running(drilling: list[bool], counts: bool) -> None:
    exported = []
    auditor = Auditor("east", expiring_certificate, exported.append, iter(drilling).__next__, 60)
    assert auditor.run_once() == counts
    assert len(exported) == counts
    assert auditor.metric_values().value("raftfleet_audit_rules", "raft", "critical") == (
        counts or None
    )


def test_an_audit_of_an_unhealthy_cluster_is_repeated_after_its_recovery(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("raftfleet.commands.serve.auditor._RETRY", 0.01)
    exported, healthy = queue.SimpleQueue(), threading.Event()
    auditor = Auditor(
        "east", expiring_certificate, exported.put, lambda: False, 3600, None, healthy.is_set
    )
    auditor.start()
    try:
        exported.get(timeout=30)
        healthy.set()
        exported.get(timeout=30)
    finally:
        auditor.stop()


def unreachable() -> bool:
    raise UnreachableError("n3 does not respond")


def test_an_unreachable_host_does_not_prevent_the_audit(lines: io.StringIO) -> None:
    assert Auditor("east", expiring_certificate, lambda _: None, unreachable, 60).run_once()
    assert 'msg="audit ended" cluster=east ' in lines.getvalue()


def test_a_failed_audit_does_not_end_the_daemon(lines: io.StringIO) -> None:
    assert not Auditor("east", unreachable, lambda _: None, lambda: False, 60).run_once()
    assert 'msg="audit failed" cluster=east ' in lines.getvalue()


def test_the_interval_can_be_set_and_turned_off(tmp_path: Path) -> None:
    path = tmp_path / "serve.yml"
    for text, seconds in {
        "drills: []": 3600,
        "audit_every: 5m": 300,
        "audit_every: no": None,
    }.items():
        path.write_text(text)
        assert read_settings(path).audit_every == seconds
    path.write_text("audit_every: often")
    with pytest.raises(SourceError, match="audit_every"):
        read_settings(path)
