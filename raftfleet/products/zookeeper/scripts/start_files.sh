# Prints the newest transaction log, the snapshots that the start would skip or load, and the JAAS file.
# In: $data_dir, $log_dir, $jaas_file.
# shellcheck disable=SC2010 # only names with a zxid are used
newest() { ls -t -- "$1/version-2" 2>/dev/null | grep -E "^$2[.][0-9a-f]+([.]gz|[.]snappy)?\$" | head -n "$3"; }
newest "$log_dir" log 1 | sed 's/^/log=/'
for name in $(newest "$data_dir" snapshot 100); do
  # A complete snapshot ends with the path "/". Compressed snapshots are not inspected.
  case $name:$(tail -c 1 -- "$data_dir/version-2/$name" 2>/dev/null | tr -cd /) in
    *.*.*:* | *:/) echo "complete=$name"; break ;;
    *) echo "incomplete=$name" ;;
  esac
done
[ ! -f "$jaas_file" ] || [ ! -r "$jaas_file" ] || { echo 'jaas='; head -c 65536 -- "$jaas_file"; }
