"""Simulates a power loss on a host by shutting down a file system without flushing it.

The arguments are ``DIRECTORY MOMENT PID...``. At the time MOMENT (seconds since boot), the script
pauses the listed processes and shuts down the file system that contains DIRECTORY. Pausing keeps
the processes from acknowledging a write after the shutdown. It needs Python 3.6 or later.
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


def main(folder: str, moment: str, *pids: str) -> None:
    """Shut down the file system of ``folder`` without flushing it, as a power loss would.

    ``moment`` is the time of the shutdown on CLOCK_BOOTTIME. The times just before and after the
    shutdown are printed.
    """
    disk = os.open(folder, os.O_RDONLY)
    time.sleep(max(0.0, float(moment) - time.clock_gettime(BOOTTIME)))
    before = time.clock_gettime(BOOTTIME)
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGSTOP)
    fcntl.ioctl(disk, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
    after = time.clock_gettime(BOOTTIME)
    sys.stdout.write(f"cut_at {before:.6f} {after:.6f}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
