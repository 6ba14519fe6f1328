import type { Session } from '../../hosts/session.ts'
import type { HostName } from '../../plan/step.ts'
import type { Sessions } from '../../run/world.ts'

/** Delay after which the user is told which hosts have not answered yet. Much shorter than the connection timeout. */
const REPORT_AFTER_MS = 3_000
/** If more hosts than this are slow to answer, only their number is printed, not their names. */
const MAX_LISTED_HOSTS = 5

export async function reportSlowHostsDuring<T>(
  sessions: Sessions,
  print: (text: string) => void,
  work: (watched: Sessions) => Promise<T>,
  patienceMs = REPORT_AFTER_MS,
): Promise<T> {
  const pendingCalls = new Map<HostName, number>()
  const count = (host: HostName, by: number): void =>
    void pendingCalls.set(host, (pendingCalls.get(host) ?? 0) + by)
  const track = async <R>(host: HostName, answer: Promise<R>): Promise<R> => {
    count(host, 1)
    try {
      return await answer
    } finally {
      count(host, -1)
    }
  }
  const watched = (host: HostName, session: Session): Session => {
    const lease = session.lease?.bind(session)
    return {
      ...session,
      probe: (lines, options) => track(host, session.probe(lines, options)),
      ...(lease && { lease: act => track(host, lease(act)) }),
    }
  }
  let lastReported = ''
  const timer = setInterval(() => {
    const slowHosts = [...pendingCalls].flatMap(([host, calls]) => (calls > 0 ? [host] : [])).sort()
    const names = slowHosts.length > MAX_LISTED_HOSTS ? `${slowHosts.length} hosts` : slowHosts.join(', ')
    if (names !== '' && names !== lastReported) print(`waiting for an answer from ${names}\n`)
    lastReported = names
  }, patienceMs)
  try {
    const to = (host: HostName) => sessions.to(host).then(session => watched(host, session))
    return await work({ ...sessions, to: host => track(host, to(host)) })
  } finally {
    clearInterval(timer)
  }
}
