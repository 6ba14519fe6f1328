import type { Service } from '../../plan/drill.ts'
import type { HostName } from '../../plan/step.ts'
import { type EarlierBackup, isDrillEvent } from '../../run/drillEvent.ts'
import type { Event } from '../../run/event.ts'

/** An image or metadata record that a drill's test client wrote, and that the registry acknowledged. */
export interface CanaryWrite {
  readonly service: Service
  readonly tag: string
  readonly digest: string
}

export interface ActiveFault {
  readonly fault: string
  readonly host: HostName
}

/** Progress of a drill, derived from its events. Used to resume the drill. */
export interface DrillState {
  readonly done: ReadonlySet<string>
  readonly faults: readonly ActiveFault[]
  /**
   * Hosts that were removed from the cluster during the drill's recovery. Undoing a fault on such a host does not restart
   * what the fault stopped, because the cluster has carried on without that host.
   */
  readonly off: readonly HostName[]
  /** Sequence number of the drill's next test request to each service. */
  readonly next: { readonly [service in Service]: number }
  readonly written: readonly CanaryWrite[]
  /** Test writes that have already been checked for data loss. Each entry is a service name and an image tag. */
  readonly found: ReadonlySet<string>
  readonly startedAt?: string
  readonly ended?: string
}

export function computeDrillState(events: readonly Event[]): DrillState {
  const done = new Set<string>()
  const faults = new Map<string, HostName>()
  const off = new Set<HostName>()
  const next = { pull: 0, push: 0, metadata: 0, url: 0, read: 0, write: 0 }
  const written: CanaryWrite[] = []
  const found = new Set<string>()
  let startedAt: string | undefined
  let ended: string | undefined
  for (const event of events) {
    switch (event.kind) {
      case 'drill-started':
        startedAt ??= event.at
        ended = undefined
        break
      case 'drill-ended':
        ended = event.outcome
        break
      case 'phase-ended':
        if (event.outcome === 'done') done.add(event.phase)
        break
      case 'fault':
        if (event.state === 'on') faults.set(event.fault, event.host)
        else faults.delete(event.fault)
        if (event.off) off.add(event.host)
        break
      case 'step-done':
        if (event.how !== 'already') off.delete(event.step.split('@').at(-1) ?? '')
        break
      case 'canary':
        next[event.service] = Math.max(next[event.service], event.seq + 1)
        if (event.ok === true && event.tag !== undefined)
          written.push({ service: event.service, tag: event.tag, digest: event.digest ?? '' })
        break
      case 'found':
        found.add(`${event.service} ${event.tag}`)
        break
      default:
        break
    }
  }
  return {
    done,
    faults: [...faults].map(([fault, host]) => ({ fault, host })),
    off: [...off],
    next,
    written,
    found,
    ...(startedAt !== undefined && { startedAt }),
    ...(ended !== undefined && { ended }),
  }
}

/** For each kind of data, a pattern for the ids of the steps that restore it. A step id has the form KIND@HOST. */
export const RESTORING_STEPS = {
  registry: /restore\.(dtr|images|snapshot)@/,
  data: /(volume\.restore|service\.load)@/,
}

/** Lists the backups from which the drill restored the given kind of data, except for backups that the drill made itself. */
export function listRestoredBackups(
  events: readonly Event[],
  of: keyof typeof RESTORING_STEPS,
): readonly EarlierBackup[] {
  // Remember each plan's backup, because a resumed drill logs the same plan again without the backup's name.
  const backupsByPlan = new Map<string, EarlierBackup>()
  const restored: EarlierBackup[] = []
  let backup: EarlierBackup | undefined
  for (const event of events) {
    if (event.kind === 'planned') {
      if (event.restores) backupsByPlan.set(event.plan, event.restores)
      backup = backupsByPlan.get(event.plan)
    }
    if (!backup || event.kind !== 'step-done' || event.how === 'already') continue
    if (RESTORING_STEPS[of].test(event.step)) restored.push(backup)
  }
  return restored
}

export type EventOfKind<K extends Event['kind']> = Extract<Event, { kind: K }>

export function filterByKind<K extends Event['kind']>(
  events: readonly Event[],
  kind: K,
): readonly EventOfKind<K>[] {
  return events.filter((event): event is EventOfKind<K> => event.kind === kind)
}

export function secondsBetween(from: string, to: string): number {
  return (Date.parse(to) - Date.parse(from)) / 1000
}

/** Returns the events of the run with this id. Each plan that a drill executes is a separate run, and all share one journal. */
export function filterEventsOfRun(events: readonly Event[], run: string): readonly Event[] {
  let currentRun = ''
  return events.filter(event => {
    if (isDrillEvent(event)) return false
    if (event.kind === 'run-started') currentRun = event.run
    return currentRun === run
  })
}
