# Keeps all hosts but the members away from the TCP ports on which the units listen, by routing rules that drop the answers.
# Unlike rules of a packet filter, these need only iproute2, and outlast a reload of the host's firewall.
# Arguments: 'strict' to fail if clients may still get in, or ''; then the members' addresses or names.
# Like each script in data.ts, it follows the lines that set name and units.
# shellcheck disable=SC2154
strict=$1; shift
undo=@CLOSED_FILE@
give_up() {
  [ -n "$strict" ] || exit 0
  fail "cannot block the clients of $name during the load, because $*. Stop the clients, accept @CLIENTS_NOT_KEPT_OUT@, and restore again"
}
# Each rule is noted before it is added, so that an interruption leaves none that the file lacks.
add_rule() {
  family=$1; shift
  echo "while ip $family rule del $* 2>/dev/null; do :; done" >>"$undo" || exit
  said=$(ip "$family" rule add "$@" 2>&1) || case $said in *'File exists'*) ;; *) give_up "ip rule says: $said" ;; esac
}
sockets=$(ss -Hltnp) || give_up 'ss (package iproute2) has failed'
ports=$(for unit in $units; do
  group=$(systemctl show --value -p ControlGroup "$unit") && [ -n "$group" ] || continue
  printf '%s\n' "$sockets" | while read -r _ _ _ address _ users; do
    for pid in $(printf %s "$users" | grep -o 'pid=[0-9]*' | cut -d = -f 2); do
      if sed 's,$,/,' "/proc/$pid/cgroup" 2>/dev/null | grep -qF "$group/"; then echo "${address##*:}"; fi
    done
  done
done | sort -un)
[ -n "$ports" ] || give_up 'no process of its units listens on a TCP port'
members=$(for member do getent ahosts "$member" || echo "$member"; done | cut -d ' ' -f 1 | grep -E '^[0-9.]+$|:' | sort -u)
families=-4; [ ! -e /proc/net/if_inet6 ] || families='-4 -6'
strangers='not dst 127.0.0.0/8 and not dst [::1]'
for address in $members; do
  case $address in *:*) strangers="$strangers and not dst [$address]" ;; *) strangers="$strangers and not dst $address" ;; esac
done
set -f
for port in $ports; do
  answers="iif lo ipproto tcp sport $port"
  for family in $families; do
    add_rule "$family" pref 12 $answers nop
    for address in $members; do
      case $family$address in -4*:*) ;; -4* | -6*:*) add_rule "$family" pref 10 to "$address" $answers goto 12 ;; esac
    done
    add_rule "$family" pref 11 $answers blackhole
  done
  ss -HtnK state established "sport = :$port and $strangers" >/dev/null 2>&1
  left=$(ss -Htn state established "sport = :$port and $strangers") || give_up 'ss has failed'
  [ -z "$left" ] || [ -z "$strict" ] || give_up "the kernel does not end their connections to port $port"
done
echo "only the members reach $name on port" $ports "until the restore has ended"
