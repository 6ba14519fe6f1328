import { factQuery, type Fact, type TypedQuery } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import { exit } from './exit.ts'
import { parseKeyValueLines, getProperty, formatJsonValue, requireStringArg } from './text.ts'

/** The process that listens on a port. Its arguments are left out, since they may contain passwords. */
export type Listener = {
  readonly program: string
  /** The process's systemd service; '' for a process in a container or a login session. */
  readonly unit: string
}

/**
 * Script that prints the process that listens on port $1, or exits with 3 if the port is free. Needs neither ss nor lsof.
 * With socket activation, both systemd (PID 1) and the service hold the socket, so the script picks the highest PID.
 */
export const listenerScript = `[ -r /proc/net/tcp ] || exit 1
socket=$(awk -v port="$1" '$4 == "0A" && $2 ~ sprintf(":%04X$", port) { print "socket:[" $10 "]"; exit }' /proc/net/tcp /proc/net/tcp6 2>/dev/null)
[ -n "$socket" ] || exit 3
pid=$(ls -l /proc/[0-9]*/fd /dev/null 2>/dev/null |
  awk -v socket="$socket" '/^\\/proc\\// { split($0, part, "/") } $NF == socket && part[3] + 0 > pid { pid = part[3] + 0 } END { print pid }')
read -r program <"/proc/$pid/comm" || exit 1
echo "program=$program"
echo "unit=$(sed -n 's|.*/\\([^/]*\\)\\.service$|\\1|p' "/proc/$pid/cgroup" | tail -n 1)"`

export const listenerFact: Fact<Listener> = {
  name: 'os.listener',
  subject: (args, host) => `port ${formatJsonValue(getProperty(args, 'port'))} on ${host}`,
  about:
    'The process that listens on the TCP port args {port}: null if the port is free, or {program, unit}. unit is its systemd service, if it has one. Used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  probe: args => ({
    argv: ['sh', '-c', listenerScript, 'runbook-os-listener', requireStringArg(args, 'port')],
  }),
  parse({ code, stdout }) {
    if (code === 3) return null
    const fields = parseKeyValueLines(stdout)
    const [program, unit] = [fields.get('program'), fields.get('unit')]
    return code === 0 && program !== undefined && unit !== undefined ? { program, unit } : undefined
  },
}

export function listenerQuery(host: HostName, port: number): TypedQuery<Listener> {
  return factQuery(listenerFact, host, { port })
}

export function describeListener({ program, unit }: Listener): string {
  return unit === '' ? program : `${program} (${unit}.service)`
}

type Listeners = { readonly [port: string]: Listener }

export function occupyPort(simulation: Simulation, host: HostName, port: number, occupant: Listener): void {
  const state = simulation.hosts[host]?.state
  if (state) state['listeners'] = { ...(state['listeners'] as Listeners | undefined), [port]: occupant }
}

/** Simulates the script that finds the process on a port. Reports only programs that a test added with `occupyPort`. */
export const listenerSimulator: Simulator = ({ argv }, host, simulation) => {
  const [, , , scriptName, port = ''] = argv
  if (scriptName !== 'runbook-os-listener') return undefined
  const listener = (simulation.hosts[host]?.state['listeners'] as Listeners | undefined)?.[port]
  return listener ? exit(0, `program=${listener.program}\nunit=${listener.unit}\n`) : exit(3)
}
