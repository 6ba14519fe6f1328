# Asks HAProxy for the servers in a backend that have the given name or address.
# It tries the admin socket paths of runbook, Debian and Red Hat.
# It reads these columns of `show servers state` [HAProxy management guide]:
# - 4 and 5: name and address
# - 6: operational state, where 2 means up
# - 7: administrative state, where 0 means neither drained nor in maintenance
backend=$1 name=$2 address=$3
sockets='/var/lib/haproxy/runbook.sock /run/haproxy/admin.sock /var/lib/haproxy/stats'
for sock in $sockets; do [ ! -S "$sock" ] || break; done
[ -S "$sock" ] || { echo "HAProxy is not running, or its 'stats socket' is none of these: $sockets" >&2; exit 3; }
command -v socat >/dev/null || { echo 'socat is not installed on this host' >&2; exit 3; }
say() { echo "$1" | socat -t5 - "UNIX-CONNECT:$sock"; }
known=$(say "show servers state $backend") || exit 3
servers=$(printf '%s\n' "$known" | awk -v name="$name" -v address="$address" '$4 == name || $5 == address { print $4, $6, $7 }')
