# Prints `path FLAGS SIZE` for each of the paths "$@", as the node's user sees it. It changes nothing.
# FLAGS has e (exists), d (directory), r, w and x (permissions) and c (changed since the node started). It is ? if the
# login user cannot tell.
# include as_node.sh
describe='
started=$1 as=$2 user=$3
shift 3
for path; do
  flags=- size=0
  if status=$(LC_ALL=C stat -L -c "%s %Y %U %G %A" -- "$path" 2>&1); then
    set -- $status
    size=$1 flags=e
    [ ! -d "$path" ] || flags=${flags}d
    [ "$started" = 0 ] || [ "$2" -le "$started" ] || flags=${flags}c
    if [ "$as" = node ]; then
      for test in r w x; do ! test "-$test" "$path" || flags=$flags$test; done
    else # from the mode bits
      case " $(id -Gn "$user") " in *" $4 "*) bits=5-7 ;; *) bits=8-10 ;; esac
      [ "$3" != "$user" ] && [ "$user" != root ] || bits=2-4
      flags=$flags$(echo "$5" | cut -c "$bits" | tr st xx | tr -cd rwx)
    fi
  else
    case $as$status in login*"Permission denied") flags="?" ;; *"Permission denied") flags=e ;; esac
  fi
  echo "path $flags $size"
done'
started=0
[ -z "$life_pid" ] || started=$(awk -v hz="$(getconf CLK_TCK)" \
  '/^btime/ {boot = $2} FILENAME != "/proc/stat" {sub(/.*\) /, ""); printf "%d", boot + $20 / hz + 1}' /proc/stat "/proc/$life_pid/stat")
if can_be_node; then as_node sh -c "$describe" sh "$started" node "$node_user" "$@"; else sh -c "$describe" sh "$started" login "$node_user" "$@"; fi
