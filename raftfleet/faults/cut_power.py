"""Simulates a power loss on a host by shutting down file systems without flushing them.

The arguments are ``DIRECTORIES MOMENT PID...``, with one directory per line. At the time MOMENT
(seconds since boot), the script pauses the listed processes and shuts down the file systems that
contain the directories. Pausing keeps the processes from acknowledging a write after the shutdown.
It needs Python 3.6 or later.
"""

from __future__ import annotations

import fcntl
import os
import signal
import struct
import sys
import time
from contextlib import suppress

BOOTTIME = 7  # CLOCK_BOOTTIME, for which Python 3.6 has no name
SHUTDOWN = 0x8004587D  # _IOR('X', 125, __u32), for ext4 and XFS
NO_LOG_FLUSH = 2  # NOLOGFLUSH: flush neither the data nor the file system's journal


def main(directories: str, moment: str, *pids: str) -> None:
    """Shut down the file systems of ``directories`` without flushing them, as a power loss would.

    ``moment`` is the time of the shutdown on CLOCK_BOOTTIME. The times just before and after the
    shutdown are printed.
    """
    disks = [os.open(directory, os.O_RDONLY) for directory in directories.splitlines()]
    time.sleep(max(0.0, float(moment) - time.clock_gettime(BOOTTIME)))
    before = time.clock_gettime(BOOTTIME)
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGSTOP)
    for disk in disks:
        fcntl.ioctl(disk, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
    after = time.clock_gettime(BOOTTIME)
    sys.stdout.write(f"cut_at {before:.6f} {after:.6f}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
