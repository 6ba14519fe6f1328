import { mapValues } from '../../plan/collections.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { type AbortRule, countSuccessesNeeded, type Drill, type Service } from '../../plan/drill.ts'
import { countNeededMembers, computeQuorumMargins } from '../../plan/quorum.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { uniqueQueries } from '../../plan/refs.ts'
import type { HostName, Quorum } from '../../plan/step.ts'
import type { DrillEvent } from '../../run/drillEvent.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import type { ActiveFault } from './state.ts'

export interface GroupCounts {
  readonly [name: string]: { readonly up: number; readonly members: number }
}

/**
 * Formats how many members of each quorum are healthy. The text never says that a member is off or was removed, because we cannot
 * tell. For example, a running member is unhealthy too while its quorum is lost.
 * @param before the counts before the first fault
 */
export function formatQuorumMemberCounts(groups: GroupCounts, before: GroupCounts = {}): string {
  const describe = ([name, { up, members }]: readonly [string, GroupCounts[string]]): string => {
    const wanted = Math.max(members, before[name]?.members ?? 0)
    if (up === 0) return 'down, no member can serve'
    return up < wanted ? `${up} healthy, should be ${wanted}` : `${up} of ${wanted} healthy`
  }
  return [...Map.groupBy(Object.entries(groups), describe)]
    .map(([state, quorums]) => `${nameQuorums(quorums.map(([name]) => name))}: ${state}`)
    .join('; ')
}

/** Tracks the health of services and quorums during a drill, and how long each problem has lasted. */
export interface DrillMonitor {
  /** Asks the hosts which quorum members are up and which faults are active. Keeps the previous counts if no host answers. */
  readonly refresh: () => Promise<void>
  readonly memberCounts: () => GroupCounts
  readonly trackEvent: (event: DrillEvent, nowMs: number) => void
  /** True if every service has had enough consecutive successes since the last fault. */
  readonly servicesAreGood: () => boolean
  readonly listBadServices: () => readonly Service[]
  /**
   * True if each quorum is back at its original size: at least as many members are up as the quorum had
   * in total before the drill.
   */
  readonly areQuorumsAtFullSize: () => boolean
  readonly groupsHaveMajority: () => boolean
  /**
   * A drill can have rules such as "abort if fewer than 2 managers are up". Returns a rule of this kind that applies right now.
   */
  readonly findViolatedQuorumRule: () => AbortRule | undefined
  /** Returns an abort rule whose condition has held for its full duration, if any. */
  readonly findTriggeredAbortRule: (nowMs: number) => AbortRule | undefined
  /**
   * Describes the first failed test request or missing quorum member seen since the most recent fault phase injected its fault.
   */
  readonly firstProblem: () => string | undefined
}

export interface MonitorContext {
  readonly drill: Drill
  readonly quorums: readonly Quorum[]
  readonly runtime: Runtime
  readonly sessions: Sessions
  readonly record: (event: DrillEvent) => void
  readonly faults: () => readonly ActiveFault[]
  /** Number of members of each quorum before the first fault. Only given when a drill is resumed. */
  readonly before: GroupCounts | undefined
}

const FAULTS_FACT = 'drill.faults'
const BY_DRILL_STOP_COMMAND = 'stop'

type FaultStatusById = {
  readonly [id: string]: { readonly state: string; readonly by?: string; readonly off?: true }
}

export function readHostFaults(hosts: readonly HostName[], runtime: Runtime, sessions: Sessions) {
  const queries = hosts.map(host => ({ fact: FAULTS_FACT, host }))
  return readFactsFromHosts(queries, runtime, sessions)
}

/** Returns the status of each fault that drills injected on a host, or undefined if the host could not be queried. */
export function getObservedFaults(facts: Facts, host: HostName): FaultStatusById | undefined {
  const observed = facts.get(factKey({ fact: FAULTS_FACT, host }))
  return observed === undefined ? undefined : ((observed ?? {}) as FaultStatusById)
}

export function listActiveFaults(facts: Facts, hosts: readonly HostName[]): readonly ActiveFault[] {
  return hosts.flatMap(host =>
    Object.entries(getObservedFaults(facts, host) ?? {}).flatMap(([fault, { state }]) =>
      state === 'undone' ? [] : [{ fault, host }],
    ),
  )
}

export function createDrillMonitor(context: MonitorContext): DrillMonitor {
  const { drill, quorums, runtime, sessions, record, faults } = context
  const voters = quorums.flatMap(quorum => quorum.voters)
  const refs = uniqueQueries(voters.flatMap(voter => [voter.member, voter.up]))
  let currentCounts: GroupCounts = {}
  let baseline = context.before
  const services = createServiceTracker(drill.canaries)
  const violatedSinceMs = new Map<AbortRule, number>()
  let isFaultInjected = false
  const problems = createProblemTracker(drill)
  const isViolated = (rule: AbortRule): boolean => {
    if (rule.canary !== undefined) return services.isFailing(rule.canary)
    const group = currentCounts[rule.quorum ?? '']
    return group !== undefined && group.up < (rule.below ?? 1)
  }
  return {
    async refresh() {
      const activeFaults = faults()
      const faultyHosts = [...new Set(activeFaults.map(active => active.host))]
      const faultQueries = faultyHosts.map(host => ({ fact: FAULTS_FACT, host }))
      const { facts } = await readFactsFromHosts([...refs, ...faultQueries], runtime, sessions)
      // If no host answered, the number of live quorum members is unknown rather than zero, so keep the previous
      // counts.
      if (refs.some(ref => facts.has(factKey(ref)))) {
        const margins = computeQuorumMargins(quorums, facts)
        currentCounts = mapValues(margins, ({ up, members, needs }) => ({
          up,
          members,
          ...(needs !== undefined && { needs }),
        }))
        baseline ??= currentCounts
        record({ kind: 'quorums', groups: currentCounts })
      }
      for (const active of activeFaults) recordUndoIfFaultIsUndone(active, facts, record)
    },
    memberCounts: () => currentCounts,
    trackEvent(event, nowMs) {
      if (event.kind === 'fault' && event.state === 'on') {
        isFaultInjected = true
        services.forgetSuccesses()
      }
      if (event.kind === 'canary') services.trackResult(event.service, event.ok)
      problems.trackEvent(event, nowMs, baseline)
      for (const rule of drill.abortWhen) {
        if (!isViolated(rule)) violatedSinceMs.delete(rule)
        else if (!violatedSinceMs.has(rule)) violatedSinceMs.set(rule, nowMs)
      }
    },
    servicesAreGood: () => services.listBad().length === 0,
    listBadServices: services.listBad,
    areQuorumsAtFullSize: () => {
      const groups = Object.entries(baseline ?? {})
      if (groups.length === 0) return quorums.length === 0
      return groups.every(([name, { members }]) => members > 0 && (currentCounts[name]?.up ?? 0) >= members)
    },
    groupsHaveMajority: () => {
      const groups = Object.entries(currentCounts)
      const findQuorum = (name: string) => quorums.find(quorum => quorum.name === name) ?? {}
      if (groups.length === 0) return quorums.length === 0
      return groups.every(([name, { up, members }]) => up >= countNeededMembers(findQuorum(name), members))
    },
    findViolatedQuorumRule: () => drill.abortWhen.find(rule => rule.quorum !== undefined && isViolated(rule)),
    findTriggeredAbortRule: nowMs =>
      drill.abortWhen.find(rule => {
        const from = violatedSinceMs.get(rule)
        return isFaultInjected && from !== undefined && nowMs - from >= rule.forSeconds * 1000
      }),
    firstProblem: problems.first,
  }
}

/** Remembers the first failure seen after a fault was injected. The failure is forgotten when the next fault phase starts. */
function createProblemTracker({ phases }: Drill) {
  let phase: string | undefined
  let sinceMs = -Infinity
  let isInjected = false
  let first: string | undefined
  return {
    trackEvent(event: DrillEvent, nowMs: number, baseline: GroupCounts | undefined): void {
      // Resuming a drill logs 'phase-started' again for the same phase. That must not be mistaken for a new fault phase.
      if (event.kind === 'phase-started' && event.phase !== phase) {
        phase = event.phase
        if (isInjected && phases.some(({ id, kind }) => id === phase && kind === 'fault')) {
          // Ignore test requests that started before this phase. Such a request may still be hanging because of an earlier fault.
          sinceMs = nowMs
          isInjected = false
          first = undefined
        }
      }
      if (event.kind === 'fault' && event.state === 'on') isInjected = true
      if (!isInjected) return
      if (event.kind === 'canary' && event.ok === false && Date.parse(event.startedAt) >= sinceMs)
        first ??= `${event.service} fails: ${event.detail ?? 'no reason given'}`
      if (event.kind === 'quorums')
        for (const [name, { up, members }] of Object.entries(event.groups)) {
          // A cluster that is completely down reports 0 members, so expect at least as many members as before the drill.
          const wanted = Math.max(members, baseline?.[name]?.members ?? 0)
          if (up < wanted) first ??= formatQuorumMemberCounts({ [name]: { up, members: wanted } })
        }
    },
    first: () => first,
  }
}

function recordUndoIfFaultIsUndone(
  { fault, host }: ActiveFault,
  facts: Facts,
  record: MonitorContext['record'],
): void {
  const status = getObservedFaults(facts, host)?.[fault]
  if (status?.state !== 'undone') return
  const undoneBy = status.by === 'timer' || status.by === 'drill' ? status.by : BY_DRILL_STOP_COMMAND
  const ifMemberStaysOff = status.off && ({ off: true } as const)
  record({ kind: 'fault', fault, host, state: 'undone', by: undoneBy, ...ifMemberStaysOff })
}

/** Tracks whether each service works, by counting its consecutive successful test requests. */
function createServiceTracker({ everySeconds, goodRun }: Drill['canaries']) {
  const tested = (Object.keys(everySeconds) as Service[]).filter(
    service => everySeconds[service] !== undefined,
  )
  const successStreaks = new Map<Service, number>()
  const inconclusiveStreaks = new Map<Service, number>()
  const failing = new Set<Service>()
  return {
    trackResult(service: Service, ok: boolean | null): void {
      const inconclusive = ok === null ? (inconclusiveStreaks.get(service) ?? 0) + 1 : 0
      inconclusiveStreaks.set(service, inconclusive)
      // After several test requests in a row with an unknown result, the service no longer counts as working.
      if (inconclusive >= goodRun) successStreaks.delete(service)
      if (ok === null) return
      successStreaks.set(service, ok ? (successStreaks.get(service) ?? 0) + 1 : 0)
      if (ok) failing.delete(service)
      else failing.add(service)
    },
    forgetSuccesses: () => successStreaks.clear(),
    isFailing: (service: Service) => failing.has(service),
    listBad: () =>
      tested.filter(service => (successStreaks.get(service) ?? 0) < countSuccessesNeeded(service, goodRun)),
  }
}

export function formatAbortRule(rule: AbortRule): string {
  const { canary: service, below: minMembersUp = 1, quorum = '', forSeconds } = rule
  if (service !== undefined) return `${service} fails for ${forSeconds} s`
  return `${nameQuorums([quorum])}: fewer than ${minMembersUp} are healthy for ${forSeconds} s`
}
