"""The judging half, which derives every result from a journal and never contacts a host."""
