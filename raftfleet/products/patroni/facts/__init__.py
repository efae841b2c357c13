"""Computes the audit facts of PostgreSQL with Patroni."""
