"""The functions that `config/audit/patroni.yml` uses."""

from __future__ import annotations

from .commands import (
    archive_directories,
    archive_programs,
    required_programs,
    scripts,
    unusable,
    used_paths,
)
from .configuration import dcs_endpoints, dcs_kind, document, missing_settings, section
from .failover import catalog, lag, recreated_slots, rewind_problem, running_obstacle
from .files import (
    certificate_files,
    library_paths,
    patroni_tls_files,
    preloaded_libraries,
    required_files,
    tls_ports,
)
from .logins import login_plan, peer_credentials, refused_logins
from .restart import (
    fatal_errors,
    local_parameters,
    next_data_directory,
    next_settings,
    running_settings,
)
from .state import health, objects

__all__ = [
    "archive_directories",
    "archive_programs",
    "catalog",
    "certificate_files",
    "dcs_endpoints",
    "dcs_kind",
    "document",
    "fatal_errors",
    "health",
    "lag",
    "library_paths",
    "local_parameters",
    "login_plan",
    "missing_settings",
    "next_data_directory",
    "next_settings",
    "objects",
    "patroni_tls_files",
    "peer_credentials",
    "preloaded_libraries",
    "recreated_slots",
    "refused_logins",
    "required_files",
    "required_programs",
    "rewind_problem",
    "running_obstacle",
    "running_settings",
    "scripts",
    "section",
    "tls_ports",
    "unusable",
    "used_paths",
]
