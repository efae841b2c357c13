# Backs up a node's files "$@" to $home/before during an upgrade, or restores them. Paths are absolute or relative to
# $home.
# Input: $step is keep, restore, end (the upgrade has finished) or abandon. The host runs abandon by itself if the run
# dies. If the node is down, that step restores its files and starts it with $start_script.
# include deployed_code.sh
cd "$home" || exit 1
# The backup can contain a unit file, which root installs again.
[ "$step" = end ] || root_can_trust "$home/before" "$home/bin" "$home/config/start.sh" || exit 0

# Files that did not exist before the upgrade are removed.
restore() {
  for file; do
    if [ -e "before/$file" ]; then
      cp -p -- "before/$file" "$file.new" && mv -f -- "$file.new" "$file" || return 1
    else
      rm -f -- "$file"
    fi
    case $file in *.service) systemctl daemon-reload || return 1 ;; esac
  done
}

case $step in
  keep)
    if [ ! -e before/unfinished ]; then # otherwise keep the backup of an unfinished upgrade
      rm -rf -- before before.new && mkdir before.new || exit 1
      for file; do
        [ -e "$file" ] || continue
        mkdir -p "before.new/${file%/*}" && cp -p -- "$file" "before.new/$file" || exit 1
      done
      : >before.new/unfinished && mv before.new before || exit 1
    fi
    arm half-done-upgrade-1
    ;;
  restore)
    [ -d before ] || { echo "refused there is no backup of its previous files" && exit 0; }
    restore "$@"
    ;;
  abandon)
    [ -e before/unfinished ] || exit 0
    count
    if ! is_alive "$state/life-$counter"; then
      restore "$@" || exit 1
      (
        set --
        exec <"$state/waiter"
        eval "$start_script"
      ) >/dev/null
    fi
    rm -f before/unfinished
    ;;
  end) rm -f before/unfinished "$state/armed/half-done-upgrade-1" ;;
esac
