# Proves the cut-off: a request from a network namespace, as a container has one, and a request of the host must both be dropped.
# Their targets lie on the probe's own link, so that nothing leaves the host even if the rules are gone.
name=runbook-probe net=@PROBE_NETWORK@
remove() { ip link delete $name; ip netns delete $name; } 2>/dev/null
count_dropped() { iptables -w -t mangle -nvxL "RUNBOOK-$1" | awk '$3 == "DROP" { packets = $1 } END { print packets + 0 }'; }
require_dropped() { # CHAIN WHO COMMAND…
  chain=$1 who=$2 before=$(count_dropped "$1")
  shift 2
  "$@" --silent --noproxy '*' --max-time 1
  [ "$(count_dropped "$chain")" -gt "$before" ] || { echo "runbook: the restored cluster is not isolated: a test request from $who was not dropped. See 'iptables -t mangle -S'" >&2; exit 3; }
}
remove
trap remove EXIT
ip netns add $name && ip link add $name type veth peer name probe netns $name &&
  ip address add $net.1/29 dev $name && ip link set $name up && echo 1 >/proc/sys/net/ipv4/conf/$name/forwarding &&
  ip -n $name address add $net.2/30 dev probe && ip -n $name link set probe up && ip -n $name route add default via $net.1 || exit
require_dropped FORWARD 'a container' ip netns exec $name curl -q "http://$net.6"
require_dropped OUTPUT 'the host' curl -q "http://$net.5"
