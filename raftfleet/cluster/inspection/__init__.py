"""Reads the settings, supervisors and privileges of nodes from their hosts."""
