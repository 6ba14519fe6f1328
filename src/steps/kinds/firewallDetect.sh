# Detects the host's firewall: `$backend` is the active one, else an installed one, else `none`. Sets an empty `$zone` while firewalld runs.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
is_installed() { case $1 in ufw) command -v ufw ;; firewalld) command -v firewall-cmd ;; *) command -v nft ;; esac >/dev/null; }
is_active() {
  is_installed "$1" || return 1
  if [ "$1" != ufw ]; then systemctl -q is-active "$1"; return; fi
  status=$(ufw status) || exit 3
  case $status in 'Status: active'*) ;; *) return 1 ;; esac
}
active=no
for candidate in ${backend:-firewalld ufw nftables}; do
  if is_active "$candidate"; then backend=$candidate active=yes; break; fi
done
if [ $active = no ]; then
  found=none
  for candidate in ${backend:-firewalld ufw}; do if is_installed "$candidate"; then found=$candidate; fi; done
  backend=$found
elif [ "$backend" = firewalld ] && [ -z "$zone" ]; then
  device=$(awk '$2 == "00000000" { print $1; exit }' /proc/net/route)
  zone=$(firewall-cmd --get-zone-of-interface="${device:-lo}" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone) || exit 3
fi
. ./firewallBackends.sh
