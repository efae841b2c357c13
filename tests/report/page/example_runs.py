"""Records the runs on real clusters from which the manual's pictures are drawn. This needs root.

`python -m tests.report.page.example_runs [CLUSTER...]` adds them to dist/example-runs/.
"""

from __future__ import annotations

import sys

from tests.e2e.conftest import REPOSITORY, shipped_fleet

DIRECTORY = REPOSITORY / "dist/example-runs"
CLUSTERS = {"orders": ("etcd", "4s"), "sessions": ("redis", "15s"), "config": ("zookeeper", "5s")}
"""The product and the failover limit of each cluster."""


def record(name: str) -> None:
    """Drill and audit a cluster. The election timeout of etcd is raised after eight crashes."""
    product, limit = CLUSTERS[name]
    (folder := DIRECTORY / name).mkdir(parents=True)
    variables = {"raft_cluster": name, "raft_standard_client": True}
    with shipped_fleet(folder, product, systemd=product != "etcd", **variables) as cluster:

        def run(line: str) -> str:
            return cluster.run(*line.split(), "-i", "hosts.yml", timeout=600).text

        limits = f"--max-failover {limit} --max-exit 2s"
        (folder / "audit.json").write_text(run("audit --json"))
        if product != "etcd":
            run(f"drill crash stop-node {limits}")
            return
        run(f"validate --level quick {limits}")
        run(f"drill crash --repeat 7 --max-failover {limit}")
        slower = "-e etcd_election_timeout=5000"
        for line in ("down", "up", *4 * [f"drill crash --max-failover {limit}"]):
            run(f"{line} {slower}")


if __name__ == "__main__":
    for cluster_name in sys.argv[1:] or CLUSTERS:
        record(cluster_name)
