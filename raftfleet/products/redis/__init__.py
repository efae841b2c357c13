"""Redis and Valkey with Sentinel."""
