# The script cut-off.sh of a copy's host: `on` loads the rules, `refresh` resolves the allowed names first, and `off` ends the cut-off.
# The rules are in the table mangle, which comes before Docker's own.
action=$1
. ./resolve.sh
cd /var/lib/runbook/copy || exit
# `remember NAME` adds its input to seen/NAME. Earlier lines stay, since a connection may use them, or the network may not be up yet.
remember() {
  { cat; cat "seen/$1" 2>/dev/null; } | awk 'NF && !seen[$0]++' | head -n 256 >seen.new && mv seen.new "seen/$1"
}
# Docker names its bridges after their network's id. Any other bridge may lead out of the host.
list_ways_out() {
  ip -o route show default | sed -n 's/.* dev \([^ ]*\).*/\1/p'
  ip -o link show | sed -n 's/^[0-9]*: \(br-[^:@]*\).*/\1/p' | grep -vxE 'br-[0-9a-f]{12}'
}
print_for_each() { # CHAIN VERDICT FILE…
  chain=$1 verdict=$2
  shift 2
  sort -u "$@" | while read -r address; do
    case $address in *:*) family=ip6tables ;; *) family=iptables ;; esac
    [ $family != "$tool" ] || echo "-A RUNBOOK-$chain -d $address -j $verdict"
  done
}
print_rules() {
  printf '%s\n' '*mangle' ':RUNBOOK-FORWARD - [0:0]' ':RUNBOOK-OUTPUT - [0:0]'
  printf -- '-A RUNBOOK-%s -m conntrack --ctstate ESTABLISHED,RELATED --ctdir REPLY -j RETURN\n' FORWARD OUTPUT
  print_for_each OUTPUT RETURN seen/downloads.*
  print_for_each OUTPUT DROP barred
  print_for_each FORWARD DROP original
  print_for_each FORWARD RETURN seen/allowed.*
  printf -- '-A RUNBOOK-FORWARD -p %s --dport 53 -j RETURN\n' udp tcp
  sed 's/.*/-A RUNBOOK-FORWARD -o & -j DROP/' seen/interfaces
  printf -- '-A RUNBOOK-FORWARD -o %s -j RETURN\n' docker+ br-+ cali+ tunl0 vxlan.calico
  printf '%s\n' '-A RUNBOOK-FORWARD -j DROP' COMMIT
}
if [ "$action" = refresh ]; then
  for list in allowed downloads; do
    number=0
    while read -r one; do resolve $one | remember $list.$((number + 1)) || exit; number=$((number + 1)); done <$list
  done
  list_ways_out | remember interfaces || exit
  for tool in iptables ip6tables; do
    [ $tool = iptables ] || [ -e /proc/net/if_inet6 ] || continue
    print_rules >rules.new && sync rules.new && mv rules.new $tool.rules || exit
  done
elif [ "$action" = off ]; then
  systemctl disable --now runbook-cut-off-refresh.service
  systemctl disable runbook-cut-off.service
  rm -f /etc/systemd/system/runbook-cut-off.service /etc/systemd/system/runbook-cut-off-refresh.service
  systemctl daemon-reload
fi
for rules in *.rules; do
  tool=${rules%.rules}
  $tool-restore --noflush <"$rules" || exit
  for chain in FORWARD OUTPUT; do
    $tool -w -t mangle -C $chain -j RUNBOOK-$chain 2>/dev/null || $tool -w -t mangle -I $chain -j RUNBOOK-$chain || exit
    [ "$action" != off ] || { $tool -w -t mangle -D $chain -j RUNBOOK-$chain && $tool -w -t mangle -F RUNBOOK-$chain && $tool -w -t mangle -X RUNBOOK-$chain; } || exit
  done
done
