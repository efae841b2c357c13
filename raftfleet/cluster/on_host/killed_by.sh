# Prints systemd's `result` for $node_unit if systemd killed the process that began at $start (hundredths, boot clock).
# A restart resets the unit's Result, so the journal is searched as well. The search begins just after the start, to
# exclude the end of the previous process.
{
  systemctl show --property=Result --value -- "$node_unit"
  now
  journalctl UNIT="$node_unit" UNIT_RESULT=watchdog UNIT_RESULT=timeout --since="@$(($(date +%s) - (now - start) / 100 + 1))" \
    --output=cat --quiet --no-pager | sed -n "s/.* result '\(.*\)'.*/\1/p"
} 2>/dev/null | sed -n 's/^watchdog$/result &/p; s/^timeout$/result &/p'
