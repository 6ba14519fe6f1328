# Prints the name of the firewall, whether it is active, whether the host has Docker, and those of the ports in `$needed` that no rule
# allows from anywhere. The rules for the further arguments are left out. firewalld's service `docker-swarm` has the swarm's ports.
# For a rule with a source, it also prints the ports that containers and the swarm's routing mesh publish on every address.
backend=$1 from=$2 needed=$3 zone=$4 note='' docker=no
shift 4
. ./firewallDetect.sh
! command -v docker >/dev/null || docker=yes
echo "$backend $active $docker"
verdicts=
[ "$backend" = none ] || verdicts=$("${backend}_verdicts" "$@" | sed 's/service docker-swarm/2377,7946,4789/; s/service https/443/; s/service http$/80/')
for port in $needed; do
  case $port in */tcp) swap='' ;; */udp) swap='/udp/!{/tcp/d;}; s/udp/tcp/g' ;; *) swap='s/.*vrrp.*/allow/' ;; esac
  case $(printf '%s\n' "$verdicts" | grep . | sed "$swap" | select_rules "${port%/*}" broad) in allow*) ;; *) echo "$port" ;; esac
done
# shellcheck disable=SC2031
if [ $docker = yes ] && [ -n "$from" ]; then
  docker ps --format '{{.Ports}}' 2>/dev/null | tr ',' '\n' | sed -nE 's/^ *(0\.0\.0\.0|\[?::\]?):([0-9-]+)->[0-9-]+(\/[a-z]+)$/published=\2\3/p'
  iptables -t nat -S DOCKER-INGRESS 2>/dev/null | sed -nE 's/.* -p ([a-z]+) .*--dport ([0-9]+) -j DNAT.*/published=\2\/\1/p'
fi
