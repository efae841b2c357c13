# Prints what `raftfleet init` and an audit need to know about the proxies on this host. It is read-only. $act selects the output:
# list: `process PID NAME COMMAND_LINE` for each process whose name is in "$@" (the command line is in base64),
#   `address IP` for each address of the host, and `reached IP` for the address of this SSH connection.
#   `own PID IP` for the IPv4 addresses of a process that has a network of its own, as in a container.
#   `hidden` if this user cannot see the processes of other users, and `enabled` if a unit with one of the names is enabled.
# read: `file PATH CONTENT` (both in base64) for each file that the pattern "$2" matches, as the process "$1" sees it.
#   A directory stands for its *.cfg files. `denied` reports a file or directory that this user cannot read.
# ask: `response TEXT` (in base64) for the request "$3" on the Unix socket "$2" of the process "$1", or `denied`.
# resolve: `name NAME IP` for each address of the host names "$@".
PATH=$PATH:/usr/sbin:/sbin
encoded() { base64 | tr -d '\n'; }
root_mount() { awk '$5 == "/" { mount = $3 $4 } END { print mount }' "/proc/$1/mountinfo" 2>/dev/null; }
case $act in
  list)
    [ -r /proc/1/stat ] || echo "hidden yes"
    for name; do
      for link in /etc/systemd/system/*.wants/"$name"*.service; do [ ! -L "$link" ] || echo "enabled yes"; done
      grep -lxF "$name" /proc/[0-9]*/comm 2>/dev/null | while read -r file; do
        folder=${file%/comm}
        echo "process ${folder#/proc/} $name $(encoded <"$folder/cmdline")"
        # shellcheck disable=SC3013 # every sh has -ef
        [ "$folder/net/dev" -ef /proc/self/net/dev ] || awk -v pid="${folder#/proc/}" '
          /32 host LOCAL/ && last !~ /^127[.]/ { print "own", pid, last } { last = $2 }' "$folder/net/fib_trie" 2>/dev/null
      done
    done
    for address in $(hostname -I 2>/dev/null || ip -o address show scope global 2>/dev/null | awk '{print $4}'); do
      echo "address ${address%/*}"
    done
    echo "reached $(echo "${SSH_CONNECTION-}" | cut -d ' ' -f 3)"
    ;;
  read | ask)
    IFS=
    case $2 in
      # The root is not usable without privileges, or after a chroot. The host's files replace it, except for a container.
      /*)
        root=/proc/$1/root
        if [ ! -d "$root/etc" ]; then
          mount=$(root_mount "$1")
          [ -d "$root/" ] || [ -z "$mount" ] || [ "$mount" = "$(root_mount self)" ] || { echo denied; exit 0; }
          root=
        fi
        ;;
      *) root=/proc/$1/cwd/; [ -d "$root" ] || echo denied ;;
    esac
    pattern=$root$2
    if [ "$act" = ask ]; then
      [ -w "$pattern" ] || { echo denied; exit 0; }
      echo "response $("${RAFTFLEET_PYTHON:-python3}" -I -S -c 'import socket, sys
with socket.socket(socket.AF_UNIX) as s:
    s.settimeout(2); s.connect(sys.argv[1]); s.sendall(sys.argv[2].encode() + b"\n"); s.shutdown(socket.SHUT_WR)
    sys.stdout.buffer.write(s.makefile("rb").read())' "$pattern" "$3" 2>/dev/null | encoded)"
      exit 0
    fi
    [ ! -d "$pattern" ] || pattern="$pattern/*.cfg"
    folder=${pattern%/*}
    while [ -n "$folder" ] && [ ! -d "$folder" ]; do folder=${folder%/*}; done
    [ -x "$folder/" ] && { [ -r "$folder/" ] || [ -f "$pattern" ]; } || echo denied
    for file in $pattern; do
      [ -f "$file" ] || continue
      if [ -r "$file" ]; then
        echo "file $(printf %s "${file#"$root"}" | encoded) $(encoded <"$file")"
      else
        echo denied
      fi
    done
    ;;
  resolve)
    for name; do
      timeout 2 getent ahosts "$name" | while read -r address _; do echo "name $name $address"; done
    done
    ;;
esac
exit 0
