# Controls a static pod, which the kubelet runs as long as $manifest exists. While the node is down, the script
# $move_manifest keeps the manifest at $aside. $programs matches the possible names of the node's process.
exit_wait=0 # only the container runtime has the exit status

# by_root SCRIPT ARGUMENTS...: runs a script as root, with the arguments as $0, $1 and so on.
by_root() { as_root /bin/sh -c "$@"; }

manifest_text() { by_root 'cat -- "$0" 2>/dev/null || cat -- "$1"' "$manifest" "$aside" 2>/dev/null; }

# find_kubelet: sets $kubelet to the kubelet's PID, and $kubelet_unit to its systemd unit (or empty).
# Any user can name a process kubelet and choose the name of its cgroup, which becomes part of root's commands.
find_kubelet() {
  kubelet=$(grep -l '^Uid:.0[^0-9]' /dev/null $(grep -lx kubelet /proc/[0-9]*/comm 2>/dev/null | sed 's/comm$/status/') 2>/dev/null | head -n 1)
  kubelet=${kubelet#/proc/} kubelet=${kubelet%/status}
  kubelet_unit=$(sed -n 's|.*/\([A-Za-z0-9:_.@-]*\.service\)$|\1|p' "/proc/${kubelet:-none}/cgroup" 2>/dev/null | head -n 1)
}

# find_main: sets $main to the PID of the running node (or empty) and $main_start to its start time.
find_main() {
  main= text=
  for candidate_pid in $(grep -lxE "$programs" /proc/[0-9]*/comm 2>/dev/null); do
    candidate_pid=${candidate_pid#/proc/} candidate_pid=${candidate_pid%/comm}
    [ -n "$text" ] || text=$(manifest_text)
    in_manifest "$candidate_pid" "$text" && read_main_start "$candidate_pid" && main=$candidate_pid && return
  done
  ! hides_processes || process_hidden=yes
  return 1
}

update_record() {
  latest
  ! is_alive "$state/life-$number" || return 0
  life_pid=
  find_main || return 0
  record_life "$main" "$main_start"
  pod_of "$main" | put pod
}

# pod_of PID: prints the pod's UID and the container's name, taken from a file that the kubelet mounts in every
# container.
pod_of() {
  by_root 'cat "/proc/$0/mountinfo"' "$1" 2>/dev/null |
    sed -n 's|.*/pods/\([^/ ]*\)/containers/\([^/ ]*\)/.*|\1 \2|p' | head -n 1
}

can_start() {
  [ -z "$(manifest_text)" ] || return 0
  echo "refused there is no manifest $manifest on its host${sudo:+, or sudo does not permit reading it}"
  return 1
}

known_names() { by_root 'ls "${0%/*}"' "$manifest" 2>/dev/null | sed "s|^|known ${manifest%/*}/|"; }

can_stop() {
  can_start || return 1
  find_kubelet
  needed=$kubelet missing="no kubelet runs on its host"
  [ -z "$with_all" ] || needed=$kubelet_unit missing="no systemd unit runs the kubelet of its host"
  [ -z "$needed" ] || return 0
  echo "refused $missing, so nothing would start it again"
  echo "hint check the kubelet on that host: systemctl status kubelet"
  return 1
}

start_process() {
  if [ -f "$state/kubelet" ]; then
    read -r kubelet_unit <"$state/kubelet"
    by_root 'systemctl start --no-block "$0"' "$kubelet_unit" 2>"$state/start.err" && rm -f "$state/kubelet"
    moved=$?
    return
  fi
  find_kubelet
  by_root "$move_manifest" sh back "$manifest" "$aside" "$kubelet_unit" 2>"$state/start.err" 7>&- 9>&-
  moved=$?
}

start_rejected() { [ "$moved" != 0 ]; }

explain() {
  if start_rejected; then
    echo "refused its manifest could not be restored: $(tail -n 1 "$state/start.err")"
  else
    echo "refused the kubelet has not started the pod since its manifest was restored"
    echo "hint after several crashes, the kubelet waits up to five minutes before a restart. Read its log: journalctl -u kubelet"
  fi
}

# Kills the kubelet and all static pods. Unlike those of other pods, their UIDs contain no dashes.
kill_all='
pods=$(grep -l "/pods/[0-9a-f]\{32\}/containers/" /proc/[0-9]*/mountinfo 2>/dev/null | cut -d / -f 3)
kill -KILL "$0" $pods
systemctl stop --job-mode=ignore-dependencies "$1"'

how_to_end() {
  find_kubelet
  if [ -n "$with_all" ]; then
    echo "$kubelet_unit" | put kubelet
    send="$sudo/bin/sh -c '$kill_all' $kubelet '$kubelet_unit' 2>'$state/stop.err'"
    return
  fi
  hold="$sudo/bin/sh -c '$move_manifest' sh aside '$manifest' '$aside' '$kubelet_unit' 2>'$state/stop.err'"
  if [ "$1" = 9 ]; then
    send="$sudo/bin/sh -c 'kill -KILL \$0' $pid 2>'$state/stop.err'"
  else
    send=$hold hold=
    echo "sends TERM"
  fi
}

# held_down: the kubelet may have just begun a restart. It soon deletes the pod's log, so a copy is saved here.
held_down() {
  ! find_main || return 1
  keep_output
  [ ! -f "$state/kubelet" ] || return 0
  ! by_root '[ -e "$0" ]' "$manifest"
}

read_file() { by_root 'cat -- "/proc/$1/root$0" 2>/dev/null || cat -- "$0"' "$1" "${life_pid:-none}"; }

# glob_in_container PATTERN: prints the paths that match, one per line. Like `read_file`, it uses the host's files if the pod is down.
glob_in_container() {
  by_root 'IFS= root=/proc/$1/root
    case $0 in /*) [ -d "$root" ] || root= ;; *) root= ;; esac
    for path in "$root"$0; do printf "%s\n" "${path#"$root"}"; done' "$1" "${life_pid:-none}"
}

print_supervision() { echo "manifest $(manifest_text | base64 | tr -d '\n')"; }

planned_setup() {
  echo "manifest $(manifest_text | encoded)"
  # Find the kubeconfig for the API server on this host, and the endpoint that it specifies.
  for config in /etc/kubernetes/admin.conf /etc/rancher/rke2/rke2.yaml; do
    server=$(by_root 'sed -n "s/^ *server: *//p" "$0"' "$config" 2>/dev/null | head -n 1)
    [ -z "$server" ] || { printf '%s\n' "kubernetes_config $config" "kubernetes_server $server"; break; }
  done
  port=$(cat $(grep -lx kube-apiserver /proc/[0-9]*/comm 2>/dev/null | sed 's/comm$/cmdline/') </dev/null |
    tr '\0' '\n' | sed -n 's/^--secure-port=//p' | head -n 1)
  [ -z "$port" ] || echo "kubernetes_port $port"
}

# printed: prints the saved and the current logs of the node's container.
printed() {
  cat "$state/printed" 2>/dev/null
  { read -r pod container <"$state/pod"; } 2>/dev/null || return 0
  by_root 'cat /var/log/pods/*_"$0"/"$1"/*.log' "$pod" "$container" 2>/dev/null
}

keep_output() { printed | tail -c 8388608 | put printed; }

can_read_output() { ! find_main || by_root 'cat /var/log/pods/*_"$0"/"$1"/*.log | grep -q .' $(pod_of "$main") 2>/dev/null; }

# print_output @TIME: prints the output since then, in the format of `ExternalPod.output_lines`. Lines can repeat.
print_output() {
  printed | awk -v since="$(date -d "$1" +%Y-%m-%dT%H:%M:%S)" '$1 >= since'
}
