"""Runs an application's one-off job in the middle of a drill."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from tests.products.waiting import eventually

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.products.cluster import ProductCluster


def assert_passes_beside(
    cluster: ProductCluster, job: Callable[[str], object], *names: str
) -> None:
    """Crash the leader beside the busy application and a job that deletes the objects ``names``.

    ``job`` gets a surviving host, and runs when the drill starts the crashed node again.
    """
    runs, victim = cluster.fleet.runs, cluster.leader() or "n1"
    earlier = {*runs.glob("2*/journal.jsonl")}

    def is_restarting() -> bool:
        journals = {*runs.glob("2*/journal.jsonl")} - earlier
        return any(b'"node.start' in path.read_bytes() for path in journals)

    with cluster.busy_application(), ThreadPoolExecutor(1) as pool:
        drill = pool.submit(
            cluster.drill,
            "crash",
            victim=cluster.hosts.addresses[victim] if not cluster.leader() else "leader",
        )
        eventually(lambda: is_restarting() or drill.done(), 300)
        job(next(host for host in cluster.hosts if host != victim))
        output = drill.result()
    assert output.code == 0, output.text
    summary = cluster.fleet.summary()
    changed = " ".join(summary["drills"][0]["state"]["changed"])
    assert [name for name in names if name not in changed] == [], output.text
    findings = [(finding["check"], finding["severity"]) for finding in summary["findings"]]
    assert ("user-data-survives", "warning") in findings, output.text
    cluster.check_user_data()
