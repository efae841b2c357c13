# Prints how a node returns after a crash or reboot, its process's resources, and the disks of its data directories "$@".
# It changes nothing.
# include audit_boot.sh
# include data_disks.sh
# include as_node.sh
# include node_view.sh
now
echo "time $(date +%s.%N)"
echo "machine $boot $(readlink /proc/self/ns/pid) $(readlink /proc/self/ns/net)"
print_node_user user
# Hosts that are containers can share the ID of their image. The ID is confidential, so only a digest is printed.
if [ -s /etc/machine-id ] && ! [ /.dockerenv -nt /etc/machine-id ] && ! [ /run/.containerenv -nt /etc/machine-id ]; then
  read -r machine_id </etc/machine-id
  [ ${#machine_id} != 32 ] || { printf 'machine_id '; echo "raftfleet $machine_id" | sha256sum || echo; }
fi
for file in /etc/hosts /etc/resolv.conf; do
  locate "$file"
  [ "$located" = "$file" ] || echo "own_resolver $file"
done
if [ -n "$life_pid" ]; then
  echo "running yes"
  inspect='binary=$(readlink "/proc/$1/exe") && echo "binary $binary" &&
    echo "open_files $(ls -U "/proc/$1/fd" | wc -l) $(awk "/^Max open files/ {print \$4}" "/proc/$1/limits")"'
  { sh -c "$inspect" sh "$life_pid" || { can_be_node && as_node "$inspect" "$life_pid"; }; } 2>/dev/null
elif [ "$login_uid" != 0 ]; then # the process can be hidden from this user
  if [ -n "$node_unit" ]; then [ "$(unit_property MainPID "$node_unit")" = 0 ]
  elif [ -n "$container" ]; then held_down
  else [ -r /proc/1/stat ] && { [ -z "$manifest" ] || [ -n "$(manifest_text)" ]; }
  fi || echo "running hidden"
  [ -r /proc/1/stat ] || echo "hidepid yes"
fi

# print_boot UNIT: loads the unit that has to start at boot for the node to return, and prints whether it does.
print_boot() {
  load_unit "$1"
  [ -n "$u_LoadState" ] || return 1 # systemctl has failed
  node_requires=$u_Requires node_after=$u_After
  printf '%s\n' "boot_unit $u_Id" "boot_names $u_Names"
  if starts_at_boot "$u_Id"; then
    printf '%s\n' "starts_at_boot yes" "boot_state enabled"
  else
    boot_state=$(systemctl is-enabled -- "$u_Id" 2>/dev/null)
    [ "$boot_state" != enabled ] || boot_state="enabled, but not for a target that the boot reaches"
    printf '%s\n' "starts_at_boot no" "boot_state ${boot_state:-not-found}"
  fi
}

# print_paths SETTING VALUES PATTERN: prints the setting with the path of each value that matches, unless that is a glob.
print_paths() {
  unparsed=$2
  while next_line "$newline"; do
    value=$key
    # shellcheck disable=SC2254 # it is a pattern
    case $value in $3) ;; *) continue ;; esac
    value=${value#'{ path='}
    value=${value%% ; *}
    case $value in *\**) ;; *) printf '%s\n' "$1 ${value% (ignore_errors=no)}" ;; esac
  done
}

print_unit() {
  print_boot "$1" || return 0
  echo "service $u_Id"
  echo "restart Restart=$u_Restart"
  echo "restart_prevented RestartPreventExitStatus $u_RestartPreventExitStatus"
  [ "$u_Restart" = always ] || echo "restart_prevented SuccessExitStatus $u_SuccessExitStatus"
  print_seconds restart_delay "$u_RestartUSec"
  echo "needs_reload $u_NeedDaemonReload"
  if is_masked || [ "$u_LoadState" = masked ]; then echo "start_error $u_Id is masked"
  elif [ "$u_LoadState" != loaded ]; then echo "start_error systemd cannot load $u_Id ($u_LoadState)"
  fi
  [ -z "$u_Requires" ] || systemctl show --property=Id,LoadState -- $u_Requires | while IFS='=' read -r property value; do
    case $property=$value in
      Id=*) required=$value ;;
      LoadState=masked | LoadState=not-found) echo "start_error $required (Requires= of $u_Id) is $value" ;;
    esac
  done
  [ -z "$u_RootDirectory$u_RootImage" ] || return 0
  {
    print_paths ExecStartPre "$u_ExecStartPre" '{ path=/* ; *ignore_errors=no*'
    print_paths ExecStart "$u_ExecStart" '{ path=/* ; *ignore_errors=no*'
    print_paths EnvironmentFile "$u_EnvironmentFiles" '* (ignore_errors=no)'
    case $u_WorkingDirectory in /run/*) ;; /*) echo "WorkingDirectory $u_WorkingDirectory" ;; esac
  } | while read -r setting path; do
    # A command that precedes ExecStart can write an environment file under /run.
    case $setting$path in EnvironmentFile/run/*) continue ;; esac
    located=$path
    [ "$setting" = EnvironmentFile ] || locate "$path"
    case $setting:$(mode_of "$located") in
      *:missing) echo "start_error $path ($setting= of $u_Id) does not exist" ;;
      *:hidden) echo "start_hidden $path" ;;
      Exec*:*[xst]*) ;;
      Exec*) echo "start_error $path ($setting= of $u_Id) is not executable" ;;
    esac
  done
}

container_policy() { as_root "$engine" container inspect --format '{{.HostConfig.RestartPolicy.Name}}' "$container"; }

print_container() {
  policy=$(container_policy) || return 0
  echo "service $container"
  echo "restart --restart=${policy:-no}"
  # Only recent releases of Podman start containers with `unless-stopped` at boot.
  [ "$engine:$policy" != podman:unless-stopped ] ||
    case $(unit_property ExecStart podman-restart.service) in *should-start-on-boot*) policy=always ;; esac
  case $engine:$policy in
    docker:always | docker:unless-stopped) starter=docker.service ;;
    podman:always) starter=podman-restart.service ;;
    *) printf '%s\n' "starts_at_boot no" "boot_state --restart=${policy:-no}"; return ;;
  esac
  # The unit of a rootless engine belongs to the user's own systemd, and a snap has a unit of another name.
  [ "$login_uid" = 0 ] || [ -n "$sudo" ] || [ "$engine" = docker ] || return 0
  [ "$(unit_property LoadState "$starter")" != loaded ] || print_boot "$starter"
}

# print_init_script PATH: prints the same facts as `print_unit`, for a service that systemd does not run.
print_init_script() {
  printf '%s\n' "service $1" "boot_unit ${1##*/}" "restart no supervisor" "starts_at_boot no" "boot_state disabled"
  for link in /etc/rc[2-5].d/S[0-9][0-9]"${1##*/}" /etc/runlevels/*/"${1##*/}"; do
    [ ! -L "$link" ] || printf '%s\n' "starts_at_boot yes" "boot_state enabled"
  done
  print_start_error "$1"
}

# mentions_product FILE...: prints the lines that name the product, other than comments.
mentions_product() { grep -RhiFs -e "$product_names" -- "$@" | grep -v '^[[:space:]]*#'; }

# print_manual_start: prints the same facts for a node that was started by hand. They stay unknown if a cron job, a
# monitor or a boot script may start it.
print_manual_start() {
  jobs=$(mentions_product /etc/crontab /etc/cron.d /var/spool/cron /etc/monit /etc/monitrc /etc/monit.d /var/lib/pacemaker/cib/cib.xml)
  [ -n "$jobs" ] || jobs=$(crontab -l 2>/dev/null | mentions_product -)
  if ! printf %s "$jobs" | grep -qv @reboot; then
    printf '%s\n' "service the process that was started by hand" "restart no unit or container"
    case $manual_program in /*) print_start_error "$manual_program" ;; esac
  fi
  [ -z "$jobs$(mentions_product /etc/rc.local /etc/rc.d/rc.local /etc/rc[2-5].d/S* /etc/systemd/system/*.wants/*.service |
    grep -vE '^(After|Before|Wants|Conflicts|Description|Documentation)=')" ] || return 0
  printf '%s\n' "starts_at_boot no" "boot_state no unit or container"
}

print_start_error() {
  case $(mode_of "$1") in
    missing) echo "start_error $1 does not exist" ;;
    hidden) echo "start_hidden $1" ;;
    *[xst]*) ;;
    *) echo "start_error $1 is not executable" ;;
  esac
}

node_unit=${node_unit:-$wrapper_unit}
if [ -n "$manual_program" ] && [ -n "$life_pid" ]; then # a unit can have taken over since `raftfleet init`
  node_unit=$(sed -n 's,.*/\([^/]*[.]service\)$,\1,p' "/proc/$life_pid/cgroup" | head -n 1)
  [ -z "$node_unit" ] || [ "$(unit_property MainPID "$node_unit")" = "$life_pid" ] || node_unit=
fi
if [ -n "$init_script" ]; then
  # Under systemd, an init script redirects to the unit of the same name.
  node_unit=${init_script##*/}.service
  [ "$(unit_property ActiveState "$node_unit")" = active ] || node_unit=
fi
if [ -n "$init_script" ] && [ -z "$node_unit" ]; then
  print_init_script "$init_script"
elif [ -n "$node_unit" ]; then
  print_unit "$node_unit"
  case $u_Restart:$u_SourcePath in no:*/init.d/*) echo "restart no supervisor" ;; esac
  # A unit that only starts its container leaves restarts to the engine.
  if [ "$u_Restart" = no ] && [ -n "$container" ] && container_says && policy=$(container_policy); then
    [ "${policy:-no}" = no ] || echo "restart --restart=$policy"
  fi
elif [ -n "$manual_program" ]; then
  print_manual_start
elif [ -n "$container" ] && container_says; then
  if [ -n "$made_by" ] && [ "$(unit_property LoadState "$made_by")" = loaded ]; then print_unit "$made_by"; else print_container; fi
elif [ -n "$manifest" ] && pod=$(manifest_text) && [ -n "$pod" ]; then
  find_kubelet
  [ -z "$kubelet_unit" ] || print_boot "$kubelet_unit"
  policy=$(printf '%s\n' "$pod" | sed -n 's/^ *"\{0,1\}restartPolicy"\{0,1\}: *"\{0,1\}\([A-Za-z]*\).*/\1/p' | tail -n 1)
  printf '%s\n' "service ${manifest##*/}" "restart restartPolicy: ${policy:-Always}"
fi

printf 'boot_scripts '
if [ -n "$sudo" ] && is_permitted /bin/sh -c :; then as_root /bin/sh -c "$boot_code"; else sh -c "$boot_code"; fi </dev/null 2>/dev/null |
  base64 | tr -d '\n'
echo

# print_disk PLACE USAGE: the fifth word of the usage is the file system's type, and the mount point follows the sixth.
print_disk() {
  mount_point=$2
  for column in 1 2 3 4 5 6; do
    mount_point=${mount_point#"${mount_point%%[! ]*}"}
    [ "$column" != 5 ] || type=${mount_point%% *}
    mount_point=${mount_point#"${mount_point%% *}"}
  done
  echo "disk $1 $(mount_at_boot "${mount_point#"${mount_point%%[! ]*}"}" "$type" </dev/null) $2"
}

for directory; do
  path=$(on_host "$directory" </dev/null)
  if [ -z "$path" ]; then # not in a volume
    place=container path=$node_root$directory
  else
    ! [ "$u_RootDirectory$path" -ef "$node_view$path" ] || path=$u_RootDirectory$path
    place=host path=$(realpath -m -- "$path")
    case $path/ in /tmp/*) place=tmp ;; esac
    [ -z "$manifest" ] || [ "$(mode_of "$path")" != missing ] || place=unknown # the volume has another path on the host
  fi
  # df would look up a container's mount point among those of the host.
  if [ "$place" = container ]; then
    inspect='stat --file-system --format "%S %b %a %c %d %T" -- "$1"'
    usage=$({ sh -c "$inspect" sh "$path" || { can_be_node && as_node "$inspect" "$path"; }; } 2>/dev/null)
    usage="$(echo "$usage" | awk 'NF {printf "%.0f %.0f %s %s %s", $1 * $2, $1 * $3, $4, $5, $6}') - $directory"
  else
    usage=$(df --block-size=1 --output=size,avail,itotal,iavail,fstype,source,target -- "$(nearest_accessible "$path")" | tail -n 1)
  fi
  print_disk "$place" "$usage"
done
# include audit_storage.sh
