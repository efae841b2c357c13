"""Reads the user's project: the options of a run, its settings files, clusters and passwords."""
