"""Ends a run, and writes its verdict to reports, metrics and the history."""
