# unit_of_container NAME: prints the system unit that runs this container in the foreground, if there is one. Its main
# process is then `docker run`, `podman start --attach` or the like, or a shell script that waits for that command.
unit_of_container() {
  for client in $(grep -lxE 'docker|podman' /proc/[0-9]*/comm 2>/dev/null | cut -d / -f 3); do
    words=" $(tr '\0' ' ' <"/proc/$client/cmdline")"
    case $words in
      *" run "*"--name"[=\ ]"$1 "* | *" start "*"$1 "*) case $words in *[=\ ]"$1 "*) ;; *) continue ;; esac ;;
      *) continue ;;
    esac
    its_unit=$(sed -n '/user\.slice/d; s|.*/\([^/]*\.service\)\(/.*\)\{0,1\}$|\1|p' "/proc/$client/cgroup" | tail -n 1)
    [ -n "$its_unit" ] || continue
    its_main=$(systemctl show --property=MainPID --value -- "$its_unit")
    while [ "$client" != "$its_main" ]; do
      client=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$client/status")
      tr '\0' '\n' <"/proc/$client/cmdline" | head -n 1 | grep -qE '(^|/)(sh|bash|dash|sudo)$' || continue 2
    done
    echo "$its_unit"
    return
  done 2>/dev/null
}
