# Shared functions of the faults that reboot a host at the time $moment on its boot clock. They have nothing to undo.

# until_moment: prints the seconds until $moment. It fails, and prints the reason, if the host has changed since the
# prerequisite check.
until_moment() {
  ! fault_check | grep . || return 1
  now
  left=$((${moment%.*}${moment#*.} / 10000 - now))
  [ "$left" -gt 0 ] || left=0
  printf '%d.%02d\n' $((left / 100)) $((left % 100))
}

fault_holds() { :; }

fault_undo() { :; }

