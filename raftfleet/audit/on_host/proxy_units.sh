# Prints `unit BOOT PROPERTIES` for each systemd service that starts one of the programs "$1", which are separated by `|`, or that
# contains one of the further arguments, which are pids. BOOT is `yes` if the unit starts at boot. PROPERTIES is in base64.
# Prints `pacemaker yes` if Pacemaker runs on this host. It is read-only.
root=/nonexistent # keeps state.sh from creating a directory for records
# include state.sh
# include audit_boot.sh
[ -d /run/systemd/system ] || exit 0
! systemctl is-active --quiet pacemaker pacemaker_remote || echo "pacemaker yes"
candidates() {
  grep -lsE "^ExecStart=(.*/)?($1)( |\$)" /etc/systemd/system/*.service /etc/systemd/system/*.wants/*.service \
    /lib/systemd/system/*.service
  shift
  for pid; do cat "/proc/$pid/cgroup"; done 2>/dev/null
}
for unit in $(candidates "$@" | sed -n 's,.*/\([^/]*[^@/][.]service\)$,\1,p' | sort -u); do
  if starts_at_boot "$unit"; then boot=yes; else boot=no; fi
  echo "unit $boot $(systemctl show -p Id,MainPID,ActiveState,SubState,UnitFileState,ExecStart,Environment,EnvironmentFiles,TriggeredBy,DropInPaths -- "$unit" | base64 | tr -d '\n')"
done
exit 0
