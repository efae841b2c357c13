# Runs before every script that changes the host, and fails unless the caller holds the cluster lock here.
# Input: $fence, the lock token. The shared flock on descriptor 7 is held until the script ends, so that no other
# controller can acquire the cluster lock while the script runs.
fenced() {
  echo "fenced: $1" >&2
  exit 97
}
[ -d "$lock" ] || fenced "the cluster lock has never been taken on this host"
exec 7>>"$lock/acting"
flock -s -w 10 7 || fenced "another controller is taking the cluster lock"
now
recorded
[ -n "$its_token" ] || fenced "the cluster lock on this host is not held by any run"
[ "$its_token" = "$fence" ] || fenced "the cluster lock on this host is held by another run${its_run:+ ($its_run)}"
[ "$its_boot" = "$boot" ] || fenced "this host has been rebooted since the cluster lock was taken"
[ "$its_acts" -gt 0 ] || fenced "the cluster lock has not been confirmed on this host yet"
[ "$its_acts" -gt "$now" ] || fenced "the cluster lock has expired: it was not renewed in time"
