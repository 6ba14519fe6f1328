# Closes the connections to servers that the load balancer no longer uses.
# After a reload, the load balancer's old processes keep these connections open. The script gives them SECONDS to finish, then
# kills the old processes. It kills nothing if it cannot tell the old processes from the new one.
# Arguments: SERVICE SECONDS ADDRESS:PORT…
set -u
service=$1 left=$2; shift 2
command -v ss >/dev/null || { echo 'runbook: cannot list connections, because ss is not installed (package iproute2)' >&2; exit 3; }
count_open() {
  n=0
  for at in "$@"; do
    open=$(ss -tn state established dst "$at") || exit
    n=$((n + $(printf '%s\n' "$open" | tail -n +2 | wc -l)))
  done
}
old() {
  main=$(systemctl show -p MainPID "$service" | cut -d= -f2)
  now=
  if [ "$service" = haproxy ]; then
    now=$(echo 'show info' | socat -t5 - UNIX-CONNECT:@haproxyPaths.socket@ | sed -n 's/^Pid: *//p')
    [ -n "$now" ] || { echo 'runbook: cannot tell which HAProxy process has the new configuration' >&2; return 1; }
  fi
  for status in $(grep -ls "^PPid:[[:space:]]*$main\$" /proc/[0-9]*/status); do
    pid=${status#/proc/}; pid=${pid%/status}
    [ "$pid" != "$now" ] || continue
    [ "$service" = haproxy ] || grep -qs 'shutting down' "/proc/$pid/cmdline" || continue
    echo "$pid"
  done
}
while count_open "$@"; [ "$n" -gt 0 ] && [ "$left" -gt 0 ]; do sleep 1; left=$((left - 1)); done
[ "$n" -gt 0 ] || exit 0
pids=$(old) || exit
echo "runbook: $n connections are still open after the grace period; closing them"
[ -z "$pids" ] || kill $pids
left=10
while count_open "$@"; [ "$n" -gt 0 ]; do
  [ "$left" -gt 0 ] || { echo "runbook: $n connections to the old servers are still open: $*" >&2; exit 1; }
  sleep 1; left=$((left - 1))
done
