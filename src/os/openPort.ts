import type { Fact } from '../plan/fact.ts'
import { requireStringArg } from './text.ts'

/** Asks whether args {address} accepts TCP connections on args {port}. Requires bash on the host. */
export const createPortProbe = (
  seconds: number,
): Pick<Fact<{ readonly open: boolean }>, 'probe' | 'parse'> => ({
  probe: args => ({
    argv: [
      ...['timeout', String(seconds), 'bash', '-c', 'exec 3<>"/dev/tcp/$0/$1"'],
      ...[requireStringArg(args, 'address'), requireStringArg(args, 'port')],
    ],
  }),
  parse({ code, stderr }) {
    if (code === 0) return { open: true }
    // A timeout (124) or a connection error means closed. Other failures, such as a missing bash, are inconclusive.
    return code === 124 || (code === 1 && /\/dev\/tcp\/|connect/.test(stderr)) ? { open: false } : undefined
  },
})
