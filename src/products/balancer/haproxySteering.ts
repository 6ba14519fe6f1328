import { embedScript } from '../../embed/script.ts'
import { haproxyPaths } from './haproxyConfig.ts'
import { haproxySetStateScript } from './scripts.ts'

/** Name of the transient systemd unit that keeps clients away from restarting DTR replicas. */
const UNIT = 'runbook-steer'

export const steeringLoopScript = embedScript('products/balancer/haproxySteering.sh', { haproxyPaths })

/** Starts the traffic-steering script, read from stdin, as a background systemd unit with these arguments. Stops any earlier instance. */
export const startSteeringScript = `set -u
[ -S ${haproxyPaths.socket} ] || { echo 'no HAProxy configured by runbook is running here' >&2; exit 1; }
systemctl stop ${UNIT}.service 2>/dev/null; systemctl reset-failed ${UNIT}.service 2>/dev/null
cat > /run/${UNIT}.sh || exit
systemd-run --quiet --unit=${UNIT} sh /run/${UNIT}.sh "$@"`

/** Stops the background script that diverts clients during restarts, and re-enables the servers. Arguments: BACKEND/SERVER… */
export const stopSteeringScript = `systemctl stop ${UNIT}.service 2>/dev/null; systemctl reset-failed ${UNIT}.service 2>/dev/null
rm -f /run/${UNIT}.sh
set -- ready "$@"
${haproxySetStateScript}`
