"""Audits the monitored cluster at an interval, in a background thread."""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.judge.metrics import MetricValues
from raftfleet.judge.metrics.audit_samples import audit_metrics
from raftfleet.util.background import Background
lazy from raftfleet.domain.audit import Audit

from .log import cluster_logger

__all__ = ["Auditor"]

_RETRY: Final = 60.0
"""The longest wait, in seconds, before an audit that failed or met a drill is repeated."""


class Auditor:
    """Runs ``audit`` on ``cluster`` every ``interval`` seconds, and passes each result to ``export``.

    A drill stops nodes on purpose. An audit is therefore postponed or discarded while
    ``is_drilling`` returns true. That function can raise `UnreachableError`. An audit during which
    ``is_healthy`` returned false is repeated when the cluster recovers, which ends its alerts.
    """

    def __init__(
        self,
        cluster: str,
        audit: Callable[[], Audit],
        export: Callable[[Audit], None],
        is_drilling: Callable[[], bool],
        interval: float,
        stale_after: float | None = None,
        is_healthy: Callable[[], bool] = lambda: True,
    ) -> None:
        self._log, self._is_healthy = cluster_logger(cluster), is_healthy
        self._audit, self._export, self._is_drilling = audit, export, is_drilling
        self._interval, self._stale_after = interval, stale_after
        self._thread = Background("auditor")
        self._latest = MetricValues()

    def metric_values(self) -> MetricValues:
        """Return the metrics of the latest audit."""
        return self._latest

    def start(self) -> None:
        """Start the first audit now."""
        self._thread.start(self._run)

    def stop(self) -> None:
        """Start no further audit. One that is in progress only reads, so it is not awaited."""
        self._thread.cancel()

    def _run(self) -> None:
        while not self._thread.stopping:
            was_healthy = self._is_healthy()
            pause = self._interval if self.run_once() else min(self._interval, _RETRY)
            was_healthy = was_healthy and self._is_healthy()
            due = time.monotonic() + pause
            while (left := due - time.monotonic()) > 0:
                if not self._thread.sleep(min(left, _RETRY)) or (
                    not was_healthy and self._is_healthy()
                ):
                    break

    def run_once(self) -> bool:
        """Audit the cluster unless a drill is running, and return whether there is a new result."""
        try:
            if self._during_drill():
                return False
            audit = self._audit()
            if self._thread.stopping or self._during_drill():
                return False
        except RaftfleetError as error:
            self._log.error("audit failed", extra={"error": str(error)})
            return False
        except Exception:  # noqa: BLE001 - a bug fails one audit, not the daemon
            self._log.exception("internal error in raftfleet")
            return False
        self._latest = audit_metrics(audit, self._stale_after)
        self._export(audit)
        critical = ",".join(finding.rule for finding in audit.findings if finding.fails)
        unchecked = ",".join(dict.fromkeys(entry.rule for entry in audit.unchecked))
        fields = {"result": audit.tally, "critical": critical, "unchecked": unchecked}
        has_problem = critical or audit.errors or audit.is_inconclusive
        log = self._log.warning if has_problem else self._log.info
        log("audit ended", extra={name: text for name, text in fields.items() if text})
        return True

    def _during_drill(self) -> bool:
        with suppress(UnreachableError):  # the audit reports that host, and covers the others
            return self._is_drilling()
        return False
