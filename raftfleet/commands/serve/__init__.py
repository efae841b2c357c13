"""The `serve` daemon: monitors a cluster, exports Prometheus metrics and runs scheduled drills."""
