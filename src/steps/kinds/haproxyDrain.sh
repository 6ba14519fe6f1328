# Drains an HAProxy server or puts it back in service, depending on whether `$state` is `drain` or `ready`.
# The other arguments identify the server: backend, name and address.
# Draining waits up to 30 s for open sessions to end. HAProxy replies with an empty line on success.
state=$1
shift
. ./haproxyServers.sh
[ -n "$servers" ] || { echo "the balancer has no server $name ($address) in $backend" >&2; exit 1; }
# shellcheck disable=SC2046 # each name is a word of its own
set -- $(printf '%s\n' "$servers" | cut -d' ' -f1)
for server do
  said=$(say "set server $backend/$server state $state") || exit
  [ -z "$said" ] || { echo "$backend/$server: $said" >&2; exit 1; }
done
[ "$state" = drain ] || exit 0
tries=0
for server do
  while [ "$tries" -lt 30 ] && [ "$(say 'show stat -1 4 -1' | awk -F, -v p="$backend" -v s="$server" '$1 == p && $2 == s { print $5 }')" != 0 ]; do
    tries=$((tries + 1))
    sleep 1
  done
done
