import { type Session, Unreachable } from '../../hosts/session.ts'
import type { HostName } from '../../plan/step.ts'
import type { Sessions } from '../../run/runtime.ts'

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
  const unreachable = new Set<HostName>()
  const count = (host: HostName, by: number): void =>
    void pendingCalls.set(host, (pendingCalls.get(host) ?? 0) + by)
  const track = async <R>(host: HostName, answer: Promise<R>): Promise<R> => {
    count(host, 1)
    try {
      return await answer
    } catch (error) {
      if (error instanceof Unreachable) unreachable.add(host)
      throw error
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
  using _timer = setInterval(() => {
    const slowHosts = [...pendingCalls].flatMap(([host, calls]) => (calls > 0 ? [host] : []))
    if (slowHosts.length === 0) return
    // Name the unreachable hosts too, because the slow hosts are often waiting for them.
    const cause = unreachable.size === 0 ? '' : `${nameHosts([...unreachable])} cannot be reached; `
    const report = `${cause}waiting for an answer from ${nameHosts(slowHosts)}\n`
    if (report !== lastReported) print(report)
    lastReported = report
  }, patienceMs)
  const to = (host: HostName) => sessions.to(host).then(session => watched(host, session))
  return await work({ ...sessions, to: host => track(host, to(host)) })
}

function nameHosts(hosts: readonly HostName[]): string {
  return hosts.length > MAX_LISTED_HOSTS ? `${hosts.length} hosts` : hosts.toSorted().join(', ')
}
