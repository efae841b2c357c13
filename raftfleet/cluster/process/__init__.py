"""Starts, stops and upgrades the processes of nodes."""
