"""Computes the audit facts of MariaDB Galera."""
