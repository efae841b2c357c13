#!/bin/sh
# PID 1 of a plain sandbox host. It restarts sshd as a service manager would, and reaps orphaned processes.
#
# A shell that waits for its own child also reaps inherited children. Exited processes therefore do not linger as
# zombies in /proc or for `kill -0`.
while :; do
    /usr/sbin/sshd -D -E /var/log/sshd.log &
    wait "$!"
    echo "sshd ended with status $?" >&2
    tail -n 3 /var/log/sshd.log >&2
    sleep 1 &
    wait "$!"
done
