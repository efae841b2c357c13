"""Changes who votes and who is leader, and guards the quorum."""
