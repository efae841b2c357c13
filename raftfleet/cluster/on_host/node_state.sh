# Prints the properties of a node's host, binary and unit that can affect its timings. It changes nothing.
# include node_pid.sh
echo "kernel $(uname -r)"
echo "cpus $(nproc 2>/dev/null)"
if [ -n "$life_pid" ]; then
  [ -z "$container" ] || life_pid=$(behind "$life_pid")
  binary=/proc/$life_pid/exe
  # The start of a binary holds its build ID and the sizes of its sections.
  [ ! -r "$binary" ] || echo "binary $(head -c 65536 "$binary" | cksum)"
fi
[ -n "$node_unit" ] || exit 0
systemctl show --property=ExecStartPre,ExecStart,ExecStartPost,ExecStop,ExecStopPost,Type,KillMode,KillSignal \
  --property=Restart,RestartUSec,TimeoutStartUSec,TimeoutStopUSec,Nice,CPUQuotaPerSecUSec,CPUWeight,IOWeight \
  --property=MemoryHigh,MemoryMax,LimitNOFILE -- "$node_unit" 2>/dev/null | sed 's/^/property /'
