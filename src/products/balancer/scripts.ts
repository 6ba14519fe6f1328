import { embedScript } from '../../embed/script.ts'
import { haproxyPaths } from './haproxyConfig.ts'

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
echo "runbook: the switch failed, so $old was started again" >&2
exit 1`

export const haproxySetStateScript = embedScript('products/balancer/haproxySetState.sh', { haproxyPaths })
export const haproxyWaitIdleScript = embedScript('products/balancer/haproxyWaitIdle.sh', { haproxyPaths })
export const haproxyAwaitChecksScript = embedScript('products/balancer/haproxyAwaitChecks.sh', {
  haproxyPaths,
})
export const closeOldConnectionsScript = embedScript('products/balancer/closeOldConnections.sh', {
  haproxyPaths,
})

/** Script that fails unless this host can reach every given registry over TLS. Arguments: ADDRESS:PORT… */
export const reachRegistriesScript = `set -u
bad=0
for at in "$@"; do
  code=$(curl -sS -k --max-time 10 -o /dev/null -w '%{http_code}' "https://$at/v2/" 2>&1)
  case $code in 200|401) ;; *) bad=1; echo "runbook: this host cannot reach a registry at $at: $code" >&2 ;; esac
done
exit "$bad"`
