"""PostgreSQL with Patroni."""
