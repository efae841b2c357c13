# Prints `missing=PROGRAM` for each program that a state snapshot transfer needs and does not find. For mariabackup, it also
# prints the user in wsrep_sst_auth and the SHA-1 digest of its password. `path:OPTION=VALUE` is a path from the option files.
# In: $method, $node_path, $defaults_options, $overrides.
set -f
IFS='
'
locate() (
  PATH=$node_path:$PATH # only for the lookup
  command -v "$1"
)
need() {
  for program; do ! locate "$program" >/dev/null || return 0; done
  echo "missing=$1"
}
# shellcheck disable=SC2086 # one option in each line
group() { my_print_defaults $defaults_options "$1" 2>/dev/null; }
server=$(group --mysqld; echo "$overrides")
sst=$(group sst)
option() { printf '%s\n' "$1" | sed -n "s/^--$2=//p" | tail -n 1; }
for name in datadir log_bin log_error; do
  printf 'path:%s=%s\n' "$name" "$(option "$server" "$(echo "$name" | tr _ .)")"
done
tls_mode=$(option "$sst$IFS$server" ssl.mode | tr '[:lower:]' '[:upper:]')
paths=
[ "$method" = skip ] || need "wsrep_sst_$method"
case $method in
  rsync*)
    need rsync; need lsof ss sockstat
    # A certificate turns TLS on. Without stunnel, the scripts of earlier releases fall back to plain text.
    if [ "$tls_mode" != DISABLED ] && [ -n "$tls_mode$(option "$sst$IFS$server" '\(ssl.\|t\)\(cert\|ca\)')" ]; then
      paths="tca${IFS}tcert${IFS}tkey"
      ! grep -qs "but the 'stunnel'" "$(locate "wsrep_sst_$method")" || need stunnel
    fi ;;
  mariabackup)
    command -v my_print_defaults >/dev/null || { echo 'my_print_defaults is not installed'; exit 1; }
    need mariadb-backup mariabackup; need mbstream
    case $(option "$sst" transferfmt) in nc) need nc ;; *) need socat ;; esac
    for name in compressor decompressor; do
      program=$(option "$sst" "$name" | awk '$1 !~ /[=$]/ {print $1}')
      [ -z "$program" ] || need "$program"
    done
    paths=tmpdir
    case $(option "$sst" encrypt)$tls_mode in [34]* | *REQUIRED | *VERIFY*) paths="tmpdir${IFS}tca${IFS}tcert${IFS}tkey" ;; esac
    login=$(option "$server" 'wsrep[-_]sst[-_]auth')
    printf 'user=%s\n' "${login%%:*}"
    case $login in *:?*) echo "digest=$(printf %s "${login#*:}" | sha1sum | cut -c1-40)" ;; esac ;;
esac
for name in $paths; do printf 'path:[sst] %s=%s\n' "$name" "$(option "$sst" "$name")"; done
