"""Scripts that run on the hosts. `cluster.host_shell` sends them, prefixed with `state.sh`.

They need a POSIX shell, coreutils and util-linux. Times are on the host's boot clock, which is the
only clock that never jumps and that a shell can read (/proc/uptime, two decimals).
"""

from __future__ import annotations
