"""Vault with integrated storage."""
