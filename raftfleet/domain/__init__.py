"""The definitions that the acting half and the judging half share."""
