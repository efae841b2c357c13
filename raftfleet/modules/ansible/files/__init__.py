"""Shared code of the file modules: inspects, writes, copies, finds and removes files on a host."""
