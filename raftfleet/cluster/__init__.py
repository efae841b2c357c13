"""Controls and observes the cluster under test: its nodes' processes, APIs, statuses and logs.

This package records events in the journal. It does not evaluate them, and contains no
product-specific code.
"""

from .api.connections import NodeAccess
from .api.settings import access_to, check_api_settings
from .api.tls_detection import uses_tls
from .cluster import Cluster
from .concurrently import on_each
from .control import Control
from .inspection.access_check import check_access, denials, host_failures, refusals
from .inspection.diagnosis import status_hint
from .inspection.discovery import UNREAD_CONFIG, find_setup
from .inspection.node_settings import missing_timing_hint, start_timeout, wait_timeout
from .inspection.privileges import MissingPrivilege, missing_privileges
from .inspection.running import RunningNode, listening_services, running_nodes
from .inspection.status_check import (
    diagnose_statuses,
    is_setup_missing,
    status_errors,
    without_status,
)
from .locking.lock_holder import Holder, LockStatus
from .membership.quorum_guard import check_fault_allowed
from .nodes import identity_of, make_nodes
from .process.stop import Ending, Stopped
from .process.upgrades import no_way_back
from .selection import RaftView, in_words, possible, select
from .supervisors import (
    EXTERNAL_SUPERVISORS,
    ExternalCommands,
    external_supervisor,
    is_externally_managed,
    supervisor_of,
)
from .triggers import why_undetectable
lazy from .task_control import TaskControl

__all__ = [
    "EXTERNAL_SUPERVISORS",
    "UNREAD_CONFIG",
    "Cluster",
    "Control",
    "Ending",
    "ExternalCommands",
    "Holder",
    "LockStatus",
    "MissingPrivilege",
    "NodeAccess",
    "RaftView",
    "RunningNode",
    "Stopped",
    "TaskControl",
    "access_to",
    "check_access",
    "check_api_settings",
    "check_fault_allowed",
    "denials",
    "diagnose_statuses",
    "external_supervisor",
    "find_setup",
    "host_failures",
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
    "running_nodes",
    "select",
    "start_timeout",
    "status_errors",
    "status_hint",
    "supervisor_of",
    "uses_tls",
    "wait_timeout",
    "why_undetectable",
    "without_status",
]
