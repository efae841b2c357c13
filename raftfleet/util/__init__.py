"""General utilities, which are independent of clusters and drills."""
