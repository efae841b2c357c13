"""The comparison of two states of a cluster, and of its replicas with one another."""
