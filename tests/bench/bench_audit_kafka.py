"""Measure the audit of 5,000 Kafka partitions: its CPU time, findings and stored facts.

    python -m tests.bench.bench_audit_kafka

The broker is simulated, so the time includes building its responses, but no network or broker time.
"""

# ruff: noqa: T201
from __future__ import annotations

import json
import time

from tests.audit.test_kafka_rules import findings, topic_facts


def main() -> None:
    for label, replicas in {"healthy": (1, 2, 3), "all topics fragile": (1, 2)}.items():
        started = time.process_time()
        facts = topic_facts(replicas, topics=1000)
        count, size = len(findings(facts)), len(json.dumps(facts))
        print(f"{label}: {time.process_time() - started:.2f} s, {count} findings, {size} bytes")


if __name__ == "__main__":
    main()
