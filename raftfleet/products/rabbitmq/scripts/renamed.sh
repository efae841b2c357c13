# Prints a sentence if no running node in the directory $base has the name $name, which is NAME or NAME@HOST.
case $name in *@*) ;; *) name=$name@$(uname -n | cut -d . -f 1) ;; esac
running=
for file in "$base"/*@*.pid; do
  [ -r "$file" ] && grep -qs '^beam' "/proc/$(tr -cd 0-9 <"$file")/comm" || continue
  running=$(basename "$file" .pid)
  case $running in "$name" | "$name".*) exit 0 ;; esac
done
[ -z "$running" ] || echo "NODENAME and the host name select $name, but the node runs and has its data as $running"
