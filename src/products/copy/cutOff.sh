# Lets containers reach only `$allowed` and DNS, and never `$original`. The host itself cannot reach `$barred`, except for `$downloads`.
# The rules are in the table mangle, which comes before Docker's own. A unit loads them before Docker starts.
cluster=$1 original=$2 barred=$3 allowed=$4 downloads=$5
. ./resolve.sh
home=/var/lib/runbook/copy unit=runbook-cut-off.service
original=$(resolve $original) barred=$(resolve $barred @PROBE_NETWORK@.5) allowed=$(resolve $allowed) downloads=$(resolve $downloads)
uplinks=$(ip -o route show default | sed -n 's/.* dev \([^ ]*\).*/\1/p')
print_for_each() { # CHAIN VERDICT ADDRESSES
  for address in $3; do
    case $address in *:*) family=ip6tables ;; *) family=iptables ;; esac
    [ $family != "$tool" ] || echo "-A RUNBOOK-$1 -d $address -j $2"
  done
}
print_rules() {
  printf '%s\n' '*mangle' ':RUNBOOK-FORWARD - [0:0]' ':RUNBOOK-OUTPUT - [0:0]'
  printf -- '-A RUNBOOK-%s -m conntrack --ctstate ESTABLISHED,RELATED --ctdir REPLY -j RETURN\n' FORWARD OUTPUT
  print_for_each OUTPUT RETURN "$downloads"
  print_for_each OUTPUT DROP "$barred"
  print_for_each FORWARD DROP "$original"
  print_for_each FORWARD RETURN "$allowed"
  printf -- '-A RUNBOOK-FORWARD -p %s --dport 53 -j RETURN\n' udp tcp
  for uplink in $uplinks; do echo "-A RUNBOOK-FORWARD -o $uplink -j DROP"; done
  printf -- '-A RUNBOOK-FORWARD -o %s -j RETURN\n' docker+ br-+ cali+ tunl0 vxlan.calico
  printf '%s\n' '-A RUNBOOK-FORWARD -j DROP' COMMIT
}
mkdir -p $home || exit
for tool in iptables ip6tables; do
  [ $tool = iptables ] || [ -e /proc/net/if_inet6 ] || continue
  print_rules >$home/$tool.rules || exit
done
cat >$home/cut-off.sh <<'END' || exit
[ "$1" != off ] || { systemctl disable runbook-cut-off.service; rm -f /etc/systemd/system/runbook-cut-off.service; systemctl daemon-reload; }
for rules in /var/lib/runbook/copy/*.rules; do
  tool=$(basename "$rules" .rules)
  $tool-restore --noflush <"$rules" || exit
  for chain in FORWARD OUTPUT; do
    $tool -w -t mangle -C $chain -j RUNBOOK-$chain 2>/dev/null || $tool -w -t mangle -I $chain -j RUNBOOK-$chain || exit
    [ "$1" != off ] || { $tool -w -t mangle -D $chain -j RUNBOOK-$chain && $tool -w -t mangle -F RUNBOOK-$chain && $tool -w -t mangle -X RUNBOOK-$chain; } || exit
  done
done
END
cat >/etc/systemd/system/$unit <<END || exit
[Unit]
Description=Keep the copy $cluster away from its original
Before=docker.service
After=firewalld.service nftables.service iptables.service netfilter-persistent.service
[Service]
Type=oneshot
ExecStart=/bin/sh $home/cut-off.sh on
[Install]
WantedBy=multi-user.target
RequiredBy=docker.service
END
systemctl enable --quiet $unit && sh $home/cut-off.sh on && sync $home/* /etc/systemd/system/$unit
