# Prints systemd's `result` for $node_unit if systemd killed the process that began at $start (hundredths, boot clock).
# A restart resets the unit's Result, so the journal is searched as well. The search begins just after the start, to
# exclude the end of the previous process. Only the journal shows that a timeout was that of the start.
{
  systemctl show --property=Result --value -- "$node_unit"
  now
  journalctl UNIT="$node_unit" --since="@$(($(date +%s) - (now - start) / 100 + 1))" --output=cat --quiet --no-pager |
    sed -n "s/.* result '\(.*\)'.*/\1/p; s/.* [Ss]tart operation timed out.*/start-timeout/p"
} 2>/dev/null | sed -n 's/^watchdog$/result &/p; s/^timeout$/result &/p; s/^start-timeout$/result &/p'
