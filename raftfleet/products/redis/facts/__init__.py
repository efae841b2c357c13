"""Computes the audit facts of Redis and Valkey with Sentinel."""
