"""Computes the audit facts of Redis, Valkey and their Sentinels."""

from __future__ import annotations

from .acl import (
    denied_to_sentinels,
    dry_runs,
    replication_login_error,
    unsaved_users,
    unusable_users,
)
from .configuration import (
    changed_logins,
    compared_defaults,
    compared_names,
    config_error,
    configured_settings,
    next_save,
    next_sizes,
    next_text,
    next_values,
    required_files,
    running_settings,
    shared_settings,
    tls_files,
    unlisted_directives,
)
from .failover import (
    discovery_obstacle,
    most_hosts,
    replica_obstacle,
    sentinel_view,
    shared_hosts,
    unit_weaknesses,
    unknown_to_sentinels,
)
from .other_settings import has_fewer_clients, other_changes
from .sentinel_file import next_monitor, next_sentinel_settings, required_sentinel_files
from .state import databases, health, sentinel_health
from .status import memory, pairs, persistence_errors, product_version

__all__ = [
    "changed_logins",
    "compared_defaults",
    "compared_names",
    "config_error",
    "configured_settings",
    "databases",
    "denied_to_sentinels",
    "discovery_obstacle",
    "dry_runs",
    "has_fewer_clients",
    "health",
    "memory",
    "most_hosts",
    "next_monitor",
    "next_save",
    "next_sentinel_settings",
    "next_sizes",
    "next_text",
    "next_values",
    "other_changes",
    "pairs",
    "persistence_errors",
    "product_version",
    "replica_obstacle",
    "replication_login_error",
    "required_files",
    "required_sentinel_files",
    "running_settings",
    "sentinel_health",
    "sentinel_view",
    "shared_hosts",
    "shared_settings",
    "tls_files",
    "unit_weaknesses",
    "unknown_to_sentinels",
    "unlisted_directives",
    "unsaved_users",
    "unusable_users",
]
