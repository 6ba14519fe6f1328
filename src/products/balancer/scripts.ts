import { haproxyPaths } from './haproxyConfig.ts'
import { RUNTIME, SAVE_STATE } from './haproxyStateFile.ts'

/**
 * Script that prints HAProxy's version, description and server states. Exits with 3 if HAProxy's socket is missing.
 * It also prints the restart count if HAProxy keeps crashing, because systemd shows it as active between crashes.
 */
export const haproxyStateScript = `systemctl show -p NRestarts -p ActiveEnterTimestampMonotonic haproxy 2>/dev/null | awk -F= '
  { unit[$1] = $2 }
  END { getline uptime <"/proc/uptime"; if (unit["NRestarts"] >= 3 && uptime - unit["ActiveEnterTimestampMonotonic"] / 1e6 < 10) print "Restarts: " unit["NRestarts"] }'
[ -S ${haproxyPaths.socket} ] || exit 3
echo "show info;show stat -1 4 -1" | socat -t5 - UNIX-CONNECT:${haproxyPaths.socket}`

/** Stops SERVICE to free its ports, then runs COMMAND. Starts SERVICE again if COMMAND fails. Arguments: SERVICE COMMAND… */
export const replaceServiceScript = `old=$1; shift
systemctl stop "$old" || exit
if "$@"; then exec systemctl disable "$old"; fi
systemctl start "$old"
echo "runbook: $old serves again" >&2
exit 1`

/**
 * Script that sets the state of HAProxy servers, and saves it so that it survives a restart of HAProxy.
 * socat exits with 0 even if HAProxy refuses a command, so any output counts as a refusal. The servers are then retried singly.
 * Arguments: ready|drain|maint BACKEND/SERVER…
 */
export const haproxySetStateScript = `set -u
state=$1; shift
${RUNTIME}
${SAVE_STATE}
all=
for server in "$@"; do all="\${all:+$all;}set server $server state $state"; done
said=$(runtime "$all") || exit
[ -z "$said" ] || for server in "$@"; do
  said=$(runtime "set server $server state $state") || exit
  # An unknown server gets no clients, which is all that a drain is for.
  case "$state:$said" in drain:*'No such server'*|drain:*'No such backend'*) continue ;; esac
  [ -z "$said" ] || { echo "$server: $said" >&2; exit 1; }
done
save_state ${haproxyPaths.config}`

/** Waits until HAProxy's drained servers have no open sessions; only warns on timeout. Arguments: SECONDS BACKEND/SERVER… */
export const haproxyWaitIdleScript = `set -u
left=$1; shift
while :; do
  stat=$(echo "show stat -1 4 -1" | socat -t5 - UNIX-CONNECT:${haproxyPaths.socket}) || exit
  busy=0
  for server in "$@"; do
    n=$(printf '%s\\n' "$stat" | awk -F, -v p="\${server%%/*}" -v s="\${server#*/}" '$1 == p && $2 == s { print $5 }')
    busy=$((busy + \${n:-0}))
  done
  [ "$busy" -gt 0 ] || exit 0
  [ "$left" -gt 0 ] || { echo "runbook: $busy sessions still in hand after the time they had; going on" >&2; exit 0; }
  sleep 1; left=$((left - 1))
done`

/**
 * Script that closes the connections to servers that the load balancer no longer uses.
 * After a reload, the load balancer's old processes keep these connections open. The script gives them SECONDS to finish, then
 * kills the old processes. It kills nothing if it cannot tell the old processes from the new one.
 * Arguments: SERVICE SECONDS ADDRESS:PORT…
 */
export const closeOldConnectionsScript = `set -u
service=$1 left=$2; shift 2
command -v ss >/dev/null || { echo 'runbook: there is no ss (package iproute2) to see connections with' >&2; exit 3; }
count_open() {
  n=0
  for at in "$@"; do
    open=$(ss -tn state established dst "$at") || exit
    n=$((n + $(printf '%s\\n' "$open" | tail -n +2 | wc -l)))
  done
}
old() {
  main=$(systemctl show -p MainPID "$service" | cut -d= -f2)
  now=
  if [ "$service" = haproxy ]; then
    now=$(echo 'show info' | socat -t5 - UNIX-CONNECT:${haproxyPaths.socket} | sed -n 's/^Pid: *//p')
    [ -n "$now" ] || { echo 'runbook: HAProxy does not say which of its processes is the new one' >&2; return 1; }
  fi
  for status in $(grep -ls "^PPid:[[:space:]]*$main\\$" /proc/[0-9]*/status); do
    pid=\${status#/proc/}; pid=\${pid%/status}
    [ "$pid" != "$now" ] || continue
    [ "$service" = haproxy ] || grep -qs 'shutting down' "/proc/$pid/cmdline" || continue
    echo "$pid"
  done
}
while count_open "$@"; [ "$n" -gt 0 ] && [ "$left" -gt 0 ]; do sleep 1; left=$((left - 1)); done
[ "$n" -gt 0 ] || exit 0
pids=$(old) || exit
echo "runbook: $n connections are still open after the time they had; they are ended"
[ -z "$pids" ] || kill $pids
left=10
while count_open "$@"; [ "$n" -gt 0 ]; do
  [ "$left" -gt 0 ] || { echo "runbook: $n connections still lead there: $*" >&2; exit 1; }
  sleep 1; left=$((left - 1))
done`

/** Script that fails unless this host can reach every given registry over TLS. Arguments: ADDRESS:PORT… */
export const reachRegistriesScript = `set -u
bad=0
for at in "$@"; do
  code=$(curl -sS -k --max-time 10 -o /dev/null -w '%{http_code}' "https://$at/v2/" 2>&1)
  case $code in 200|401) ;; *) bad=1; echo "runbook: $at does not answer this host as a registry: $code" >&2 ;; esac
done
exit "$bad"`
