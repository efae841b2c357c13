# Input: $data (a node's data directory, as the node sees it).
# Output: `free`, the kilobytes that are available on its file system, or nothing if that is unknown.
folder=$(on_host "$data")
[ -n "$folder" ] || exit 0
# Without access to the directory, inspect its nearest accessible parent. If that parent can be searched, the directory
# does not exist on the host.
seen=$folder
until [ -e "$seen" ]; do
  case $seen in /*/*) seen=${seen%/*} ;; *) exit 0 ;; esac
done
[ "$seen" = "$folder" ] || [ ! -x "$seen" ] || exit 0
df -Pk -- "$seen" | { read -r _ && read -r _ _ _ available _ && echo "free $available"; }
exit 0
