# Prints FILE:LINE for the commands that the next boot runs, and for two levels of the shell scripts that they call. It runs none of them.
# The commands are those of the enabled services, of `@reboot` jobs and of rc.local. $1 replaces /etc in tests.
etc=${1:-/etc}
set --
for link in "$etc"/systemd/system/multi-user.target.wants/*.service "$etc"/systemd/system/default.target.wants/*.service; do
  [ "$etc/systemd/system/${link##*/}" -ef /dev/null ] || set -- "$@" "$link"
done
lines=$(
  grep -sHE '^ *(ExecStart[A-Za-z]*|ExecCondition|Condition[A-Za-z]*) *=' "$@" /dev/null
  grep -sH '^ *@reboot' "$etc/crontab" "$etc"/cron.d/* /var/spool/cron/* /var/spool/cron/crontabs/*
  [ ! -x "$etc/rc.local" ] || echo "$etc/rc-local.service:$etc/rc.local"
)
seen=
for _ in 1 2; do
  printf '%s\n' "$lines"
  set --
  for word in $(printf '%s\n' "$lines" | sed -E 's/^[^:]*:(ExecStart[A-Za-z]* *=[-@:+!]*)?//; s/(^|[[:space:]])#.*//' | tr -cs 'A-Za-z0-9_./@+-' '\n' | sort -u); do
    for file in "$word" "/usr/local/sbin/$word" "/usr/local/bin/$word" "/usr/sbin/$word" "/usr/bin/$word"; do
      case $file in /proc/* | /sys/* | /dev/* | [!/]*) continue ;; esac
      [ -f "$file" ] || continue
      case "$seen " in *" $file "*) break ;; esac
      seen="$seen $file"
      if [ -r "$file" ]; then set -- "$@" "$file"; elif [ -n "$(find -L "$file" -perm -100)" ]; then echo "unreadable:$file"; fi
      break
    done
  done
  scripts=$(head -v -c 40 -- "$@" /dev/null | tr -cd '[:print:]\n' | awk '/^==> / { file = $2; getline; if (/^#!.*[ \/](ba|da|k|z)?sh/ || file ~ /[.]sh$/) print file }')
  lines=$(grep -IHv '^[[:space:]]*#' $scripts /dev/null | head -c 500000)
done
printf '%s\n' "$lines"
