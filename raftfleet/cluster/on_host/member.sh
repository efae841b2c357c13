# Records a node's membership change in $home/config, so that the record survives a reboot.
# Input: $home; $joins (the file that makes an empty node join the existing cluster); $to (learner: it will join,
# absent: it will be removed, voter: it is a member again); $undo (lines that identify the run that will add it back,
# or empty).
# An externally managed node has no home directory of raftfleet's, so its record is kept with the other records.
folder=$home/config
[ "$home" != / ] || folder=$state
removed=$folder/removed
case $to in
  learner) mkdir -p -- "$home/config" && : >"$home/$joins" || exit 1 ;;
  voter) rm -f -- "$removed" ;;
  absent)
    [ -n "$undo" ] || { rm -f -- "$removed"; exit 0; }
    mkdir -p -- "$folder" && printf '%s\n' "$undo" >"$removed.part" && mv -f -- "$removed.part" "$removed" || exit 1
    ;;
esac
