"""The faults that drills can inject, one per module, and functions to inject and undo them."""

lazy from .clock_jump import ClockJump
lazy from .cpu_load import CpuLoad
lazy from .disk import Disk
lazy from .fault import Fault, inject, injected, injected_by, injects_faults, stalls_nodes, undo
lazy from .fill_disk import FillDisk
lazy from .kill_process import KillProcess
lazy from .lose_store import LoseStore
lazy from .partition import Partition
lazy from .pause import Pause
lazy from .power_off import PowerOff
lazy from .reboot import Reboot, ResetHost
lazy from .remove_member import RemoveMember
lazy from .residue import undo_first, undo_residue
lazy from .slow_link import SlowLink
lazy from .stop import Stop

__all__ = [
    "ClockJump",
    "CpuLoad",
    "Disk",
    "Fault",
    "FillDisk",
    "KillProcess",
    "LoseStore",
    "Partition",
    "Pause",
    "PowerOff",
    "Reboot",
    "RemoveMember",
    "ResetHost",
    "SlowLink",
    "Stop",
    "inject",
    "injected",
    "injected_by",
    "injects_faults",
    "stalls_nodes",
    "undo",
    "undo_first",
    "undo_residue",
]
