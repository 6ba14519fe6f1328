# Waits until HAProxy's drained servers have no open sessions; only warns on timeout. Arguments: SECONDS BACKEND/SERVER…
set -u
left=$1; shift
while :; do
  stat=$(echo "show stat -1 4 -1" | socat -t5 - UNIX-CONNECT:@haproxyPaths.socket@) || exit
  busy=0
  for server in "$@"; do
    n=$(printf '%s\n' "$stat" | awk -F, -v p="${server%%/*}" -v s="${server#*/}" '$1 == p && $2 == s { print $5 }')
    busy=$((busy + ${n:-0}))
  done
  [ "$busy" -gt 0 ] || exit 0
  [ "$left" -gt 0 ] || { echo "runbook: $busy sessions are still open after the grace period; continuing" >&2; exit 0; }
  sleep 1; left=$((left - 1))
done
