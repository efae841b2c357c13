# Prints how systemd stops the unit $service, and the signals that the node's process ignores.
systemctl show --property=TimeoutStopUSec,KillSignal,KillMode,SendSIGKILL,ExecStop -- "$service" || exit
sed -n 's/^SigIgn:[[:space:]]*/SigIgn=/p' "/proc/$node_pid/status"
