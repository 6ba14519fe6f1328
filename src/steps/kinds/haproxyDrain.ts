import { exit } from '../../os/exit.ts'
import { scriptCommand, createScriptProbe, parseScriptCall } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { CommandModel } from '../../twin/simulation.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'

/** Identifies a server in a backend of an external HAProxy, by its name or its address. */
export interface BackendMember {
  readonly backend: string
  readonly server: HostName
  readonly address: string
}

/**
 * Shell code that asks HAProxy for the servers in backend $1 that have the name $2 or the address $3.
 * It tries the admin socket paths of runbook, Debian and Red Hat.
 * It reads these columns of `show servers state` [HAProxy management guide]:
 * - 4 and 5: name and address
 * - 6: operational state, where 2 means up
 * - 7: administrative state, where 0 means neither drained nor in maintenance
 */
const FIND_SERVERS = `for sock in /var/lib/haproxy/runbook.sock /run/haproxy/admin.sock /var/lib/haproxy/stats; do [ ! -S "$sock" ] || break; done
command -v socat >/dev/null || { echo 'socat is not installed on this host' >&2; exit 3; }
say() { echo "$1" | socat -t5 - "UNIX-CONNECT:$sock"; }
known=$(say "show servers state $1") || exit 3
servers=$(printf '%s\\n' "$known" | awk -v name="$2" -v address="$3" '$4 == name || $5 == address { print $4, $6, $7 }')`
const STATE_SCRIPT = `${FIND_SERVERS}
printf '%s\\n' "$servers" end`
const STATE_SCRIPT_NAME = 'runbook-step-balancer'

/**
 * Shell script that drains an HAProxy server or puts it back in service, depending on whether $1 is `drain` or `ready`.
 * The other arguments identify the server: backend, name and address.
 * Draining waits up to 30 s for open sessions to end. HAProxy replies with an empty line on success.
 */
const SET_STATE_SCRIPT = `state=$1
shift
${FIND_SERVERS}
[ -n "$servers" ] || { echo "the balancer has no server $2 ($3) in $1" >&2; exit 1; }
set -- "$1" $(printf '%s\\n' "$servers" | cut -d' ' -f1)
backend=$1
shift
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
done`
const SET_STATE_SCRIPT_NAME = 'runbook-step-balancer-turn'

export const balancerFact: Fact<{ readonly out: boolean; readonly up: boolean }> = {
  name: 'step.balancer',
  about:
    'Whether HAProxy sends requests to args {server, address} in args {backend}: null if it has no such server, or {out, up}. out: drained or in maintenance.',
  scope: 'cluster',
  probe: createScriptProbe(STATE_SCRIPT, STATE_SCRIPT_NAME, ['backend', 'server', 'address']),
  parse({ code, stdout }) {
    const lines = stdout.split('\n').filter(line => line !== '')
    if (code !== 0 || lines.at(-1) !== 'end') return undefined
    const servers = lines.slice(0, -1).map(line => line.split(' '))
    if (servers.length === 0) return null
    return {
      out: servers.every(([, , state]) => state !== '0'),
      up: servers.every(([, running, state]) => running === '2' && state === '0'),
    }
  },
}

export function serverStateCheck(
  balancerHost: HostName,
  member: BackendMember,
  expectedState: { readonly [state: string]: boolean },
): Check {
  return { fact: balancerFact.name, host: balancerHost, args: { ...member }, is: expectedState }
}

export function buildSetServerStateOp(
  balancerHost: HostName,
  state: 'drain' | 'ready',
  { backend, server, address }: BackendMember,
): Op {
  const exec = scriptCommand(SET_STATE_SCRIPT, SET_STATE_SCRIPT_NAME, [state, backend, server, address])
  return { exec, timeoutSeconds: 60, on: balancerHost }
}

/** Simulates an HAProxy that knows every server and remembers which ones are drained. */
export const simulateExternalHaproxy: CommandModel = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name === STATE_SCRIPT_NAME) {
    const [backend = '', server = ''] = script.args
    const isOut = readSimulatedHostState(simulation, host).drained?.includes(`${backend}/${server}`) === true
    return exit(0, `${server} 2 ${isOut ? '8' : '0'}\nend\n`)
  }
  if (script?.name !== SET_STATE_SCRIPT_NAME) return undefined
  const [state, backend = '', server = ''] = script.args
  const simulated = getMutableSimulatedHostState(simulation, host)
  const others = (simulated.drained ?? []).filter(entry => entry !== `${backend}/${server}`)
  simulated.drained = state === 'drain' ? [...others, `${backend}/${server}`].sort() : others
  return exit(0)
}
