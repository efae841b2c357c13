# Prints `missing=PROGRAM` for each program that a state snapshot transfer needs and does not find. For mariabackup, it also
# prints the user in wsrep_sst_auth and the SHA-1 digest of its password. In: $method, $node_path, $defaults_options.
set -f
IFS='
'
need() (
  PATH=$node_path:$PATH # only for the lookup
  for program; do ! command -v "$program" >/dev/null || exit 0; done
  echo "missing=$1"
)
# shellcheck disable=SC2086 # one option in each line
option() { my_print_defaults $defaults_options "$1" | sed -n "s/^--$2=//p" | tail -n 1; }
[ "$method" = skip ] || need "wsrep_sst_$method"
case $method in
  rsync*) need rsync; need lsof ss sockstat ;;
  mariabackup)
    command -v my_print_defaults >/dev/null || { echo 'my_print_defaults is not installed'; exit 1; }
    need mariadb-backup mariabackup; need mbstream
    case $(option sst transferfmt) in nc) need nc ;; *) need socat ;; esac
    login=$(option --mysqld 'wsrep[-_]sst[-_]auth')
    printf 'user=%s\n' "${login%%:*}"
    case $login in *:?*) echo "digest=$(printf %s "${login#*:}" | sha1sum | cut -c1-40)" ;; esac ;;
esac
