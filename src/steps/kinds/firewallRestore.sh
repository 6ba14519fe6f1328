# Rolls back firewall rules. If the step turned the firewall on, the script turns it off first. Needs `$zone`, `$ssh_port` and `$note`.
# SSH got in before the step, so it is at risk only if the firewall or its rules have changed since.
# shellcheck disable=SC2154
from=$1 change=$2 backend=$(cat "$note/backend") || exit
if [ -e "$note/enabled" ]; then
  if [ "$backend" = ufw ]; then ufw disable; else systemctl disable --now firewalld; fi || exit
fi
. ./firewallDetect.sh
. ./firewallSsh.sh
if [ -e "$note/before" ]; then
  "${backend}_list" >"$note/now" && { [ -e "$note/after" ] || cp "$note/now" "$note/after"; } || exit
  # shellcheck disable=SC2046 # each port is a word of its own
  if [ "$change" = remove ] && ! { [ -e "$note/active" ] && cmp -s "$note/now" "$note/after"; }; then require_way_in $(cat "$note/ports"); fi
  "${backend}_undo" "$change" || exit
fi
