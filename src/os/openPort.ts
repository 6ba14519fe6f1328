import type { Fact } from '../plan/fact.ts'
import { requireStringArg } from './text.ts'

export const PORT_SCRIPT_NAME = 'runbook-os-port'

/**
 * Connecting to a dead machine times out, and `timeout` then exits with 124. runbook would take that code to mean that the query
 * itself timed out, so the script exits with 1 to report the port as closed.
 */
const SCRIPT = `timeout "$1" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3"; code=$?
[ $code != 124 ] || { echo 'connect: timed out' >&2; exit 1; }
exit $code`

/** Asks whether args {address} accepts TCP connections on args {port}. Requires bash on the host. */
export const createPortProbe = (
  seconds: number,
): Pick<Fact<{ readonly open: boolean }>, 'probe' | 'parse'> => ({
  probe: args => ({
    argv: [
      ...['sh', '-c', SCRIPT, PORT_SCRIPT_NAME, String(seconds)],
      ...[requireStringArg(args, 'address'), requireStringArg(args, 'port')],
    ],
  }),
  parse({ code, stderr }) {
    if (code === 0) return { open: true }
    // A timeout (124) or a connection error means closed. Other failures, such as a missing bash, are inconclusive.
    return code === 124 || (code === 1 && /\/dev\/tcp\/|connect/.test(stderr)) ? { open: false } : undefined
  },
})
