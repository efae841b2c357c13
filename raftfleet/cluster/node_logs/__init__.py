"""Collects the logs of nodes."""
