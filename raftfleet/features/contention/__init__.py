"""Contention: clients that compete for a key, a lock and a lease, and the checks of their histories."""
