"""Facts about the messages that a drill produced and consumed: losses, anomalies, stalls, latency."""
