import { type Drill, type DrillRecords, type Phase, pickDrillRecords } from '../../plan/drill.ts'
import type { Digest, Host, Json } from '../../plan/step.ts'
import {
  type DrillMetrics,
  computeDrillMetrics,
  type ObjectiveResult,
  evaluateObjectives,
} from '../engine/metrics.ts'
import type { Event } from '../../run/event.ts'

/** Metadata about the drill run that a report is built from. */
export interface DrillSource {
  readonly id: string
  readonly tool: string
  readonly drill: Drill
  readonly identity: { readonly file: Digest; readonly playbook: Digest }
  readonly commit?: string
  readonly hosts: { readonly [name: string]: Host }
  /** SHA-256 of the journal, which ties the report to its source. */
  readonly journal: Digest
  /** Describes the skipped part of a truncated journal. */
  readonly note?: string
}

export interface ReportPhase {
  readonly id: string
  readonly kind: Phase['kind']
  readonly title: string
  readonly outcome: 'done' | 'failed' | 'stopped' | 'not executed'
  readonly startedAt?: string
  readonly seconds?: number
  readonly plannedSeconds?: number
  readonly checkpoint?: string
  readonly detail?: string
  readonly by?: string
  readonly answer?: Json
  readonly steps: readonly {
    readonly id: string
    readonly host: string
    readonly title: string
    readonly state: 'executed' | 'held already' | 'failed' | 'not executed'
    readonly seconds?: number
  }[]
}

/** The data behind all report formats. Within format version 1, fields may only be added. */
export interface DrillReport extends DrillRecords {
  readonly format: 'runbook.drill-report/1'
  readonly id: string
  readonly tool: string
  readonly name: string
  readonly title: string
  readonly owner?: string
  readonly mode: Drill['mode']
  readonly outcome: 'done' | 'failed' | 'stopped' | 'aborted' | 'not ended'
  readonly outcomeDetail?: string
  /** True if every objective was met. Null if there are no objectives, a result is unknown, or a fault was undone early. */
  readonly passed: boolean | null
  readonly startedAt: string
  readonly endedAt: string
  readonly by: string
  readonly file: Digest
  readonly playbook: Digest
  readonly journal: Digest
  readonly commit?: string
  readonly previous?: string
  readonly roles: { readonly [role: string]: string }
  readonly excluded: readonly string[]
  readonly controls: readonly string[]
  readonly objectives: readonly ObjectiveResult[]
  readonly figures: DrillMetrics
  readonly guards: readonly { readonly guard: string; readonly ok: boolean | null; readonly detail: string }[]
  readonly phases: readonly ReportPhase[]
  readonly faults: readonly {
    readonly fault: string
    readonly host: string
    readonly on: string
    readonly undone?: string
    readonly by?: string
    /** True if a timer or a person undid the fault before the recovery ended, which invalidates the measurements. */
    readonly early?: true
  }[]
  readonly groups: {
    readonly before: { readonly [name: string]: string }
    readonly after: { readonly [name: string]: string }
  }
  readonly findings: readonly string[]
  readonly hosts: { readonly [name: string]: { readonly roles: readonly string[]; readonly site?: string } }
}

type OfKind<K extends Event['kind']> = Extract<Event, { kind: K }>

export function filterByKind<K extends Event['kind']>(
  events: readonly Event[],
  kind: K,
): readonly OfKind<K>[] {
  return events.filter((event): event is OfKind<K> => event.kind === kind)
}

/** Uses only the events, so a running drill and its saved journal give the same report. */
export function buildDrillReport(
  source: DrillSource,
  events: readonly Event[],
  previous?: string,
): DrillReport {
  const { drill } = source
  const figures = computeDrillMetrics(events, drill)
  const objectives = evaluateObjectives(figures, drill)
  const ended = filterByKind(events, 'drill-ended').at(-1)
  const started = filterByKind(events, 'drill-started')[0]
  const snapshots = filterByKind(events, 'quorums')
  const phases = drill.phases.map(phase => buildPhaseReport(phase, events))
  const faults = summarizeFaults(
    events,
    phases.find(({ kind, outcome }) => kind === 'recover' && outcome === 'done'),
  )
  const outcome = ended?.outcome ?? 'not ended'
  return {
    format: 'runbook.drill-report/1',
    id: source.id,
    tool: source.tool,
    name: drill.name,
    title: drill.title,
    ...(drill.owner !== undefined && { owner: drill.owner }),
    mode: drill.mode,
    outcome,
    ...(ended?.detail !== undefined && { outcomeDetail: ended.detail }),
    passed:
      outcome !== 'done' || objectives.some(entry => entry.met === false)
        ? false
        : objectives.length > 0 && objectives.every(entry => entry.met) && !faults.some(entry => entry.early)
          ? true
          : null,
    startedAt: started?.at ?? '',
    endedAt: events.at(-1)?.at ?? '',
    by: started?.by ?? '',
    file: source.identity.file,
    playbook: source.identity.playbook,
    journal: source.journal,
    ...(source.commit !== undefined && { commit: source.commit }),
    ...(previous !== undefined && { previous }),
    roles: drill.roles,
    excluded: drill.excluded,
    controls: drill.controls,
    ...pickDrillRecords(drill),
    objectives,
    figures,
    guards: filterByKind(events, 'guard').map(({ guard, ok, detail }) => ({ guard, ok, detail })),
    phases,
    faults,
    groups: {
      before: formatMemberCounts(snapshots[0]?.groups),
      after: formatMemberCounts(snapshots.at(-1)?.groups),
    },
    findings: [
      ...(source.note === undefined ? [] : [`the journal is not whole: ${source.note}`]),
      ...listFindings(events, objectives, phases, faults, figures),
    ],
    hosts: Object.fromEntries(
      Object.values(source.hosts).map(({ name, roles, site }) => [
        name,
        { roles, ...(site !== undefined && { site }) },
      ]),
    ),
  }
}

function formatMemberCounts(groups: OfKind<'quorums'>['groups'] | undefined): {
  readonly [name: string]: string
} {
  return Object.fromEntries(
    Object.entries(groups ?? {}).map(([name, { up, members }]) => [name, `${up}/${members}`]),
  )
}

function secondsBetween(from: string, to: string): number {
  return (Date.parse(to) - Date.parse(from)) / 1000
}

function buildPhaseReport(phase: Phase, events: readonly Event[]): ReportPhase {
  const { id, kind, title, plannedSeconds, checkpoint } = phase
  const started = filterByKind(events, 'phase-started').find(event => event.phase === id)
  const ended = filterByKind(events, 'phase-ended').findLast(event => event.phase === id)
  const within = filterEventsOfPhase(events, id)
  const reply =
    filterByKind(within, 'manual').at(-1) ??
    filterByKind(within, 'declared').at(-1) ??
    filterByKind(within, 'detected').at(-1)
  const planned = filterByKind(within, 'planned').at(-1)?.steps ?? []
  const passed = filterByKind(events, 'checkpoint').some(event => event.phase === id)
  return {
    id,
    kind,
    title,
    outcome: ended?.outcome ?? (started ? 'stopped' : 'not executed'),
    ...(started && { startedAt: started.at }),
    ...(started && ended && { seconds: secondsBetween(started.at, ended.at) }),
    ...(plannedSeconds !== undefined && { plannedSeconds }),
    ...(checkpoint !== undefined && passed && { checkpoint }),
    ...(ended?.detail !== undefined && { detail: ended.detail }),
    ...(reply && { by: reply.by, answer: reply.kind === 'manual' ? reply.answer : reply.detail }),
    steps: planned.map(({ step, host, title: name }) => {
      const begun = filterByKind(within, 'step-started').find(event => event.step === step)
      const done = filterByKind(within, 'step-done').findLast(event => event.step === step)
      const failed = filterByKind(within, 'step-failed').findLast(event => event.step === step)
      const state = done
        ? done.how === 'already'
          ? 'held already'
          : 'executed'
        : failed
          ? 'failed'
          : 'not executed'
      const end = done ?? failed
      return {
        id: step,
        host,
        title: name,
        state,
        ...(begun && end && { seconds: secondsBetween(begun.at, end.at) }),
      }
    }),
  }
}

/** Returns the events of one phase, including those recorded after a resume. */
export function filterEventsOfPhase(events: readonly Event[], phase: string): readonly Event[] {
  let isInPhase = false
  return events.filter(event => {
    if (event.kind === 'phase-started') isInPhase = event.phase === phase
    if (event.kind === 'drill-started') isInPhase = false
    return isInPhase
  })
}

function summarizeFaults(events: readonly Event[], recovery: ReportPhase | undefined): DrillReport['faults'] {
  const recoveredAt = filterByKind(events, 'phase-ended').findLast(event => event.phase === recovery?.id)?.at
  return filterByKind(events, 'fault')
    .filter(event => event.state === 'on')
    .map(({ fault, host, at }) => {
      const undone = filterByKind(events, 'fault').find(
        event => event.fault === fault && event.state === 'undone',
      )
      const wasUndoneBeforeRecovery =
        undone?.by !== 'drill' && undone !== undefined && undone.at < (recoveredAt ?? '')
      return {
        ...{ fault, host, on: at },
        ...(undone && { undone: undone.at, by: undone.by }),
        ...(wasUndoneBeforeRecovery && { early: true }),
      }
    })
}

/** Lists the problems that the reader of the report should follow up. */
function listFindings(
  events: readonly Event[],
  objectives: readonly ObjectiveResult[],
  phases: readonly ReportPhase[],
  faults: DrillReport['faults'],
  { losses }: DrillMetrics,
): readonly string[] {
  return [
    ...objectives.flatMap(({ objective, targetSeconds, seconds: measured, met }) =>
      met === false
        ? [
            `${objective} was ${measured === null ? 'never reached' : `${measured} s`}, and ${targetSeconds} s were allowed`,
          ]
        : met === null
          ? [`${objective} could not be told`]
          : [],
    ),
    ...losses.flatMap(({ of, lost }) =>
      lost.length > 0 ? [`${lost.length} of the written ${of} are lost`] : [],
    ),
    ...phases.flatMap(({ id, outcome, detail }) =>
      outcome === 'done' ? [] : [`phase ${id}: ${outcome}${detail === undefined ? '' : `: ${detail}`}`],
    ),
    ...phases.flatMap(({ id, kind, startedAt, seconds: took }) =>
      kind === 'fault' && startedAt !== undefined && took === undefined
        ? [`phase ${id} has no end on record: what it breaks may be broken still`]
        : [],
    ),
    ...phases.flatMap(({ id, seconds: took, plannedSeconds }) =>
      took !== undefined && plannedSeconds !== undefined && took > plannedSeconds
        ? [`phase ${id} took ${Math.round(took)} s, and ${plannedSeconds} s were planned`]
        : [],
    ),
    ...faults.flatMap(({ fault, host, undone, by, early }) =>
      undone === undefined
        ? [`the fault ${fault} on ${host} is not known to be undone`]
        : early
          ? [
              `the fault ${fault} on ${host} was undone by ${by === 'timer' ? 'its timer' : 'a person'} before the recovery had ended`,
            ]
          : [],
    ),
    ...events.flatMap((event, i) => {
      const before = events[i - 1]
      return event.kind === 'drill-started' && before !== undefined
        ? [describeDrillInterruption(before, event)]
        : []
    }),
    ...filterByKind(events, 'aborted').map(({ rule }) => `ended early: ${rule}`),
  ]
}

/** @param lastEventBeforeResume the last event before the drill was interrupted */
function describeDrillInterruption(
  lastEventBeforeResume: Event,
  { at, by }: OfKind<'drill-started'>,
): string {
  const cause =
    lastEventBeforeResume.kind === 'drill-ended'
      ? `it ${lastEventBeforeResume.outcome === 'failed' ? 'failed' : 'was stopped'} at ${lastEventBeforeResume.at}`
      : `its controller was killed or lost after ${lastEventBeforeResume.at}`
  return `${cause}; ${by} went on with it at ${at}, and nothing was measured for ${Math.round(secondsBetween(lastEventBeforeResume.at, at))} s`
}
