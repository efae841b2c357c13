# Runs as root to move the manifest of a static pod aside or back.
# Arguments: aside or back, the manifest, its temporary path, and the unit of the kubelet.
# This file must not contain an apostrophe, because it is embedded in a single-quoted string.
act=$1 manifest=$2 aside=$3 unit=$4
at_boot=/etc/systemd/system/$unit.d/raftfleet-${manifest##*/}.conf
case $act in
  aside)
    # If the host reboots meanwhile, this drop-in restores the manifest before the kubelet starts.
    if [ -n "$unit" ]; then
      mkdir -p "${at_boot%/*}" &&
        printf "%s\n" "[Service]" "ExecStartPre=-/bin/sh -c \"mv -nT $aside $manifest; rm -f $at_boot; rmdir ${at_boot%/*}\"" >"$at_boot" &&
        sync "$at_boot" || exit
    fi
    mv -fT "$manifest" "$aside"
    ;;
  back)
    # Never overwrite a manifest that was created in the meantime.
    [ -e "$manifest" ] || mv -nT "$aside" "$manifest" || exit
    [ -z "$unit" ] || { rm -f "$at_boot" && rmdir "${at_boot%/*}" 2>/dev/null; }
    ;;
esac
