#!/bin/sh
# Usage: install_packages.sh TIER [PACKAGE...]
#
# Installs the missing packages of a tier in packages.txt (or `none`), and those given as arguments.
# Their services are neither started nor enabled: tests run the programs on sandbox hosts.
# Without root or apt-get, it prints the install command and exits with status 1.
set -eu
PATH=$PATH:/usr/sbin:/sbin
wanted_tier=$1
shift

reached=
[ "$wanted_tier" != none ] || reached=yes
while read -r tier program packages; do
  case $tier in
    '' | '#'*) continue ;;
    "$wanted_tier") reached=yes ;;
    *) [ -z "$reached" ] || break ;;
  esac
  # Only a sandbox without root needs newuidmap.
  [ "$program" != newuidmap ] || [ "$wanted_tier" != demo ] || [ "$(id -u)" != 0 ] || continue
  command -v "$program" >/dev/null || set -- "$@" $packages
done <"$(dirname "$0")/packages.txt"
[ $# -gt 0 ] || exit 0

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "Some packages are missing. To install them on Debian 12, run:"
  echo "  sudo apt-get install --no-install-recommends $*"
  exit 1
fi

enabled_services() {
  find /etc/systemd/system /etc/rc2.d -type l ! -lname /dev/null ! -path '/etc/rc2.d/K*' 2>/dev/null || :
}

disable_new_services() {
  enabled_services | grep -vxF -e "$enabled_before" | while read -r link; do
    case $link in
      /etc/rc2.d/*) update-rc.d "${link#/etc/rc2.d/S??}" disable >/dev/null 2>&1 || : ;;
      *) rm -f "$link" ;;
    esac
  done
}

# Package scripts ask policy-rc.d before they start a service. This policy applies only to our own
# apt-get. An existing policy is left alone; SYSTEMD_OFFLINE then keeps systemctl from starting units.
policy=/usr/sbin/policy-rc.d
temporary_policy=
enabled_before=$(enabled_services)
trap 'disable_new_services; [ -z "$temporary_policy" ] || rm -f "$policy"' EXIT
trap 'exit 130' HUP INT TERM
if [ ! -e "$policy" ]; then
  temporary_policy=yes
  printf '#!/bin/sh\n[ -z "$RAFTFLEET_INSTALLING" ] || exit 101\n' >"$policy"
  chmod 755 "$policy"
fi

echo "installing $*"
apt-get update -qq || echo "warning: the package lists could not be updated"
RAFTFLEET_INSTALLING=1 SYSTEMD_OFFLINE=1 DEBIAN_FRONTEND=noninteractive \
  apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends --no-remove "$@" >/dev/null
