"""Controls and observes the cluster under test: its nodes' processes, APIs, statuses and logs.

This package records events in the journal. It does not evaluate them, and contains no
product-specific code.
"""

from __future__ import annotations

from .access_check import check_access, refusals
from .api.connections import NodeAccess
from .api.settings import access_to, check_api_settings, route_to
from .api.tls_detection import uses_tls
from .api_servers import using_api_servers
from .cluster import Cluster
from .concurrently import on_each
from .control import Control
from .discovery import UNREAD_CONFIG, find_setup
from .lock import ClusterLock
from .lock_holder import Holder, LockStatus
from .node_settings import missing_timing_hint, start_timeout, wait_timeout
from .nodes import identity_of, make_nodes
from .privileges import MissingPrivilege, missing_privileges
from .quorum_guard import check_fault_allowed
from .running import RunningNode, listening_services, running_nodes
from .selection import RaftView, in_words, possible, select
from .status_check import (
    describe_no_status,
    is_setup_missing,
    status_errors,
    status_hint,
    without_status,
)
from .stop import Ending, Stopped
from .supervisors import (
    EXTERNAL_SUPERVISORS,
    ExternalCommands,
    external_supervisor,
    is_externally_managed,
    supervisor_of,
)
from .triggers import why_undetectable
from .unsupervised import unsupervised_commands
from .upgrades import no_way_back
from .waits import Failover, failover
from .watch.observer import Observer

__all__ = [
    "EXTERNAL_SUPERVISORS",
    "UNREAD_CONFIG",
    "Cluster",
    "ClusterLock",
    "Control",
    "Ending",
    "ExternalCommands",
    "Failover",
    "Holder",
    "LockStatus",
    "MissingPrivilege",
    "NodeAccess",
    "Observer",
    "RaftView",
    "RunningNode",
    "Stopped",
    "access_to",
    "check_access",
    "check_api_settings",
    "check_fault_allowed",
    "describe_no_status",
    "external_supervisor",
    "failover",
    "find_setup",
    "identity_of",
    "in_words",
    "is_externally_managed",
    "is_setup_missing",
    "listening_services",
    "make_nodes",
    "missing_privileges",
    "missing_timing_hint",
    "no_way_back",
    "on_each",
    "possible",
    "refusals",
    "route_to",
    "running_nodes",
    "select",
    "start_timeout",
    "status_errors",
    "status_hint",
    "supervisor_of",
    "unsupervised_commands",
    "uses_tls",
    "using_api_servers",
    "wait_timeout",
    "why_undetectable",
    "without_status",
]
