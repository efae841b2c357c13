"""Latency: the percentiles and the throughput of every client's writes around each fault."""
