"""Runs scripts and faults on hosts, and reads their clocks."""
