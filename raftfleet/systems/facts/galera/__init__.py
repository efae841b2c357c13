"""Computes the audit facts of MariaDB Galera."""

from __future__ import annotations

from .logins import certificates, sst_problems
from .options import (
    bootstrap_setting,
    compared,
    config_error,
    next_settings,
    planned,
    provider_option,
    provider_options,
    quorum_options,
    running_settings,
    seed_hosts,
    shared_settings,
    tls_files,
    unknown_provider_options,
)
from .replication import engine_tables, gcache, member_hosts, node_state, seeds
from .runtime_changes import differing_variables, other_changes
from .state import health, objects

__all__ = [
    "bootstrap_setting",
    "certificates",
    "compared",
    "config_error",
    "differing_variables",
    "engine_tables",
    "gcache",
    "health",
    "member_hosts",
    "next_settings",
    "node_state",
    "objects",
    "other_changes",
    "planned",
    "provider_option",
    "provider_options",
    "quorum_options",
    "running_settings",
    "seed_hosts",
    "seeds",
    "shared_settings",
    "sst_problems",
    "tls_files",
    "unknown_provider_options",
]
