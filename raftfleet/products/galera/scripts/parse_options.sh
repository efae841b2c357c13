# Prints the options with which the server would start, and their errors. In: $binary, $arguments, $plugin_directory, $plugins.
# With --help, the server loads its plugins without initializing them, and opens no port. It would still write its error log and
# wsrep_status_file, and open mysql.plugin in its working directory. It is kept away from all of them, so the plugins are named.
cd / || exit
set -f --
IFS='
'
for argument in $arguments; do set -- "$@" "$argument"; done
for plugin in $plugins; do set -- "$@" "--plugin-load-add=$plugin"; done
{
  # --help is repeated, because an earlier option could take the first one as its value.
  # The server would allocate the index of MyISAM's key buffer, which has a fifth of that buffer's size.
  "$binary" "$@" --help --help --verbose --plugin-dir="$plugin_directory" --datadir=/dev/null/none \
    --loose-aria-log-dir-path=/dev/null/none --loose-wsrep-status-file= --skip-log-bin --skip-log-error --key-buffer-size=0 2>&1
  echo "exit $?"
} | sed -n -e "s/\(unknown variable '[^=]*\)=.*/\1'/" -e '/^wsrep-sst-auth/d; /^key-buffer-size/d; /^[a-z-]*password/d' \
  -e '/\[ERROR\]/p; /^error:/p; /^exit /p; /^-----/,${/^[a-z]/p;}'
