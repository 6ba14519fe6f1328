# Drains an HAProxy server or puts it back in service, depending on whether `$state` is `drain` or `ready`.
# The other arguments identify the server: backend, name and address. Draining waits for open sessions to end,
# for as many seconds as the last argument says, and then warns. HAProxy replies with an empty line on success.
state=$1 seconds=$5
shift
. ./haproxyServers.sh
[ -n "$servers" ] || { echo "the load balancer has no server $name ($address) in $backend" >&2; exit 1; }
# shellcheck disable=SC2046 # each name is a word of its own
set -- $(printf '%s\n' "$servers" | cut -d' ' -f1)
for server do
  said=$(say "set server $backend/$server state $state") || exit
  [ -z "$said" ] || { echo "$backend/$server: $said" >&2; exit 1; }
done
[ "$state" = drain ] || exit 0
tries=0
for server do
  while :; do
    open=$(say 'show stat -1 4 -1' | awk -F, -v p="$backend" -v s="$server" '$1 == p && $2 == s { print $5 }')
    [ "$open" != 0 ] || break
    if [ "$tries" -ge "$seconds" ]; then
      echo "warning[RB1256] $backend/$server still had open sessions (${open:-number unknown}) after $seconds s, and the run continued; raise 'drainSeconds' to wait longer" >&2
      break
    fi
    tries=$((tries + 1))
    sleep 1
  done
done
