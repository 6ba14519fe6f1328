import { factKey, type Facts } from '../../plan/fact.ts'
import type { AbortRule, Drill, Service } from '../../plan/drill.ts'
import { computeMargins } from '../../plan/quorum.ts'
import { uniqueQueries } from '../../plan/refs.ts'
import type { HostName, Quorum } from '../../plan/step.ts'
import type { DrillEvent } from '../../run/drillEvent.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, World } from '../../run/world.ts'

export interface GroupCounts {
  readonly [name: string]: { readonly up: number; readonly members: number }
}

/** Tracks the health of services and quorums during a drill, and how long each problem has lasted. */
export interface DrillMonitor {
  /** Queries the hosts for quorum members and faults. Keeps the previous counts if no host answers. */
  readonly look: () => Promise<GroupCounts>
  readonly groups: () => GroupCounts
  /** Updates the tracked state from an event about a test request, a fault or a quorum. */
  readonly note: (event: DrillEvent, nowMs: number) => void
  /** True if every service has had enough consecutive successes since the last fault. */
  readonly servicesAreGood: () => boolean
  readonly groupsAreFull: () => boolean
  readonly groupsHaveMajority: () => boolean
  /** Returns an abort rule whose condition has held for its full duration, if any. */
  readonly broken: (nowMs: number) => AbortRule | undefined
  /** Describes the first problem observed since a fault was injected, if any. */
  readonly trouble: () => string | undefined
}

export interface MonitorContext {
  readonly drill: Drill
  readonly quorums: readonly Quorum[]
  readonly world: World
  readonly sessions: Sessions
  readonly record: (event: DrillEvent) => void
  /** Returns the active faults and their hosts. */
  readonly faults: () => readonly { readonly fault: string; readonly host: HostName }[]
  /** Member counts from before the first fault. Set when resuming a drill. */
  readonly before?: GroupCounts
}

export const FAULTS_FACT = 'drill.faults'

/** Returns a host's faults by id, or undefined if the host could not be queried. */
export function getObservedFaults(
  facts: Facts,
  host: HostName,
):
  | { readonly [id: string]: { readonly state: string; readonly by?: string; readonly off?: true } }
  | undefined {
  const observed = facts.get(factKey({ fact: FAULTS_FACT, host }))
  return observed === undefined ? undefined : ((observed ?? {}) as ReturnType<typeof getObservedFaults>)
}

export function createDrillMonitor(context: MonitorContext): DrillMonitor {
  const { drill, quorums, world, sessions, record, faults } = context
  const refs = uniqueQueries(
    quorums.flatMap(quorum => quorum.voters.flatMap(voter => [voter.member, voter.up])),
  )
  let known: GroupCounts = {}
  let baseline = context.before
  const services = createServiceTracker(drill.canaries)
  const violatedSinceMs = new Map<AbortRule, number>()
  let isFaultInjected = false
  let trouble: string | undefined
  const isBroken = (rule: AbortRule): boolean => {
    if (rule.canary !== undefined) return services.isFailing(rule.canary)
    const group = known[rule.quorum ?? '']
    return group !== undefined && group.up < (rule.below ?? 1)
  }
  return {
    async look() {
      const activeFaults = faults()
      const faultyHosts = [...new Set(activeFaults.map(active => active.host))]
      const faultQueries = faultyHosts.map(host => ({ fact: FAULTS_FACT, host }))
      const { facts } = await readFactsFromHosts([...refs, ...faultQueries], world, sessions)
      // If no host answered, the counts are unknown rather than zero.
      if (refs.some(ref => facts.has(factKey(ref)))) {
        known = countGroups(quorums, facts)
        baseline ??= known
        record({ kind: 'quorums', groups: known })
      }
      for (const active of activeFaults) recordIfUndone(active, facts, record)
      return known
    },
    groups: () => known,
    note(event, nowMs) {
      if (event.kind === 'fault' && event.state === 'on') {
        isFaultInjected = true
        services.forgetSuccesses()
      }
      if (event.kind === 'canary') {
        services.note(event.service, event.ok)
        if (event.ok === false && isFaultInjected)
          trouble ??= `${event.service} fails: ${event.detail ?? 'no reason given'}`
      }
      if (event.kind === 'quorums' && isFaultInjected)
        for (const [name, { up, members }] of Object.entries(event.groups)) {
          // A completely lost group reports zero members, so also compare with its original size.
          const wanted = Math.max(members, baseline?.[name]?.members ?? 0)
          if (up < wanted) trouble ??= `${name}: ${up} of ${wanted} are up`
        }
      for (const rule of drill.abortWhen) {
        if (!isBroken(rule)) violatedSinceMs.delete(rule)
        else if (!violatedSinceMs.has(rule)) violatedSinceMs.set(rule, nowMs)
      }
    },
    servicesAreGood: services.areGood,
    groupsAreFull: () => {
      // Compare each group with its size before the drill, so that a shrunken group does not count as complete.
      // Empty groups are ignored.
      const all = Object.entries(baseline ?? {})
      return (
        all.length > 0 && all.every(([name, { members }]) => members > 0 && (known[name]?.up ?? 0) >= members)
      )
    },
    groupsHaveMajority: () => {
      const all = Object.values(known)
      return all.length > 0 && all.every(({ up, members }) => up > members / 2)
    },
    broken: nowMs =>
      drill.abortWhen.find(rule => {
        const from = violatedSinceMs.get(rule)
        return isFaultInjected && from !== undefined && nowMs - from >= rule.forSeconds * 1000
      }),
    trouble: () => trouble,
  }
}

function countGroups(quorums: readonly Quorum[], facts: Facts): GroupCounts {
  const margins = Object.entries(computeMargins(quorums, facts))
  return Object.fromEntries(margins.map(([name, { up, members }]) => [name, { up, members }]))
}

function recordIfUndone(
  { fault, host }: { readonly fault: string; readonly host: HostName },
  facts: Facts,
  record: MonitorContext['record'],
): void {
  const status = getObservedFaults(facts, host)?.[fault]
  if (status?.state !== 'undone') return
  const by = status.by === 'timer' || status.by === 'drill' ? status.by : 'stop'
  record({ kind: 'fault', fault, host, state: 'undone', by, ...(status.off && { off: true }) })
}

/** Counts the consecutive results of the test clients for each service. A result of null is inconclusive. */
function createServiceTracker({ everySeconds, goodRun }: Drill['canaries']) {
  const tested = (Object.keys(everySeconds) as Service[]).filter(
    service => everySeconds[service] !== undefined,
  )
  const successStreaks = new Map<Service, number>()
  const inconclusiveStreaks = new Map<Service, number>()
  const failing = new Set<Service>()
  return {
    note(service: Service, ok: boolean | null): void {
      const inconclusive = ok === null ? (inconclusiveStreaks.get(service) ?? 0) + 1 : 0
      inconclusiveStreaks.set(service, inconclusive)
      // After too many inconclusive attempts, earlier successes no longer count.
      if (inconclusive >= goodRun) successStreaks.delete(service)
      if (ok === null) return
      successStreaks.set(service, ok ? (successStreaks.get(service) ?? 0) + 1 : 0)
      if (ok) failing.delete(service)
      else failing.add(service)
    },
    forgetSuccesses: () => successStreaks.clear(),
    isFailing: (service: Service) => failing.has(service),
    areGood: () =>
      tested.every(service => (successStreaks.get(service) ?? 0) >= (service === 'pull' ? goodRun : 1)),
  }
}

export function formatAbortRule(rule: AbortRule): string {
  const condition =
    rule.canary === undefined
      ? `fewer than ${rule.below ?? 1} of ${rule.quorum ?? ''} are up`
      : `${rule.canary} fails`
  return `${condition} for ${rule.forSeconds} s`
}
