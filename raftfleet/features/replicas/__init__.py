"""Judges whether the replicas agree on the user's data. The gate of the feature `state` reads them."""
