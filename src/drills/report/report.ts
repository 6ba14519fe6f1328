import type { ClusterOverview } from '../../plan/clusterOverview.ts'
import { mapValues } from '../../plan/collections.ts'
import {
  type Drill,
  type DrillIdentity,
  type DrillRecords,
  isRepairPhase,
  isSimulatedMode,
  type Phase,
  type ProcedureRecord,
  pickDrillComplianceFields,
} from '../../plan/drill.ts'
import type { Digest, Host, Json } from '../../plan/step.ts'
import {
  type DrillMetrics,
  computeDrillMetrics,
  type ObjectiveResult,
  evaluateObjectives,
} from '../engine/metrics.ts'
import { type EventOfKind, filterByKind, secondsBetween } from '../engine/state.ts'
import type { Event } from '../../run/event.ts'
import { describeDrillSetting, explainSeveralFaults, formatSeconds, nameDetector } from './phrases.ts'
import type { Proof } from '../../run/drillEvent.ts'

export interface DrillSource {
  readonly id: string
  readonly tool: string
  readonly drill: Drill
  readonly identity: DrillIdentity
  readonly commit?: string
  readonly procedures?: readonly ProcedureRecord[]
  readonly hosts: { readonly [name: string]: Host }
  readonly overview?: ClusterOverview
  /** SHA-256 of the journal, which ties the report to its source. */
  readonly journal: Digest
  /** Warning that the drill's journal was truncated and its incomplete end was skipped. */
  readonly note?: string
}

export type PhaseSummary = Pick<Phase, 'id' | 'kind' | 'title' | 'plannedSeconds' | 'checkpoint'>

export interface ReportPhase extends PhaseSummary {
  readonly outcome: 'done' | 'failed' | 'stopped' | 'not executed'
  readonly startedAt?: string
  readonly seconds?: number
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
export interface DrillReport extends DrillRecords, DrillIdentity {
  readonly format: 'runbook.drill-report/1'
  readonly id: string
  readonly tool: string
  readonly name: string
  readonly title: string
  readonly owner?: string
  readonly mode: Drill['mode']
  /** True if no real host took part: in a rehearsal, a tabletop exercise or a sandbox. */
  readonly simulated: boolean
  /** Human-readable description of the environment that the drill ran in. */
  readonly setting: string
  /** Who noticed the first fault: a person, or the drill's own polling. */
  readonly detectedBy?: string
  readonly outcome: 'done' | 'failed' | 'stopped' | 'aborted' | 'not ended'
  readonly outcomeDetail?: string
  /** True if the drill met every objective. Null if it has no objectives or its measurements are inconclusive. */
  readonly passed: boolean | null
  readonly startedAt: string
  readonly endedAt: string
  readonly by: string
  readonly journal: Digest
  readonly commit?: string
  readonly procedures?: readonly ProcedureRecord[]
  readonly previous?: string
  readonly roles: { readonly [role: string]: string }
  readonly excluded: readonly string[]
  readonly controls: readonly string[]
  readonly objectives: readonly ObjectiveResult[]
  readonly figures: DrillMetrics
  readonly guards: readonly { readonly guard: string; readonly ok: boolean | null; readonly detail: string }[]
  /** For a drill on spare hosts: the verification result for each part of the restored backup. */
  readonly proofs?: readonly Proof[]
  readonly phases: readonly ReportPhase[]
  readonly faults: readonly {
    readonly fault: string
    readonly host: string
    readonly on: string
    readonly undone?: string
    readonly by?: string
    /**
     * True if a host's timer or a person undid the fault before the recovery had finished. The drill's
     * measurements are then invalid.
     */
    readonly early?: true
  }[]
  readonly groups: {
    readonly before: { readonly [name: string]: string }
    readonly after: { readonly [name: string]: string }
  }
  readonly findings: readonly string[]
  readonly hosts: { readonly [name: string]: { readonly roles: readonly string[]; readonly site?: string } }
  readonly overview?: ClusterOverview
}

/** Builds a drill's report from its recorded events, so the same report can be rebuilt later from the journal. */
export function buildDrillReport(
  source: DrillSource,
  events: readonly Event[],
  previous?: string,
): DrillReport {
  const { drill } = source
  const figures = computeDrillMetrics(events, drill)
  const objectives = evaluateObjectives(figures, drill)
  const lastStartIndex = events.findLastIndex(({ kind }) => kind === 'drill-started')
  // Ignore 'drill-ended' events from before the drill was last resumed.
  const ended = filterByKind(events.slice(lastStartIndex + 1), 'drill-ended').at(-1)
  const started = filterByKind(events, 'drill-started')[0]
  const detected = filterByKind(events, 'detected')[0]
  const snapshots = filterByKind(events, 'quorums')
  const phases = drill.phases.map(phase => buildPhaseReport(phase, events))
  const faults = summarizeInjectedFaults(events, phases)
  const outcome = ended?.outcome ?? 'not ended'
  const hasFailed = outcome !== 'done' || objectives.some(({ met }) => met === false)
  const proofs = filterByKind(events, 'proof').map(({ part, ok, detail }) => ({ part, ok, detail }))
  const hasPassed =
    objectives.length > 0 &&
    proofs.every(({ ok }) => ok) &&
    objectives.every(({ met }) => met) &&
    !faults.some(({ early }) => early)
  return {
    format: 'runbook.drill-report/1',
    id: source.id,
    tool: source.tool,
    name: drill.name,
    title: drill.title,
    ...(drill.owner !== undefined && { owner: drill.owner }),
    mode: drill.mode,
    ...describeDrillSetting(drill),
    ...(detected && figures.detectedAt !== undefined && { detectedBy: nameDetector(detected.by) }),
    outcome,
    ...(ended?.detail !== undefined && { outcomeDetail: ended.detail }),
    passed: hasFailed ? false : hasPassed ? true : null,
    startedAt: started?.at ?? '',
    endedAt: events.at(-1)?.at ?? '',
    by: started?.by ?? '',
    file: source.identity.file,
    playbook: source.identity.playbook,
    journal: source.journal,
    ...(source.commit !== undefined && { commit: source.commit }),
    ...(source.procedures && { procedures: source.procedures }),
    ...(previous !== undefined && { previous }),
    roles: drill.roles,
    excluded: drill.excluded,
    controls: drill.controls,
    ...pickDrillComplianceFields(drill),
    objectives,
    figures,
    guards: filterByKind(events, 'guard').map(({ guard, ok, detail }) => ({ guard, ok, detail })),
    ...(proofs.length > 0 && { proofs }),
    phases,
    faults,
    groups: {
      before: formatUpCountsByQuorum(snapshots[0]?.groups),
      after: formatUpCountsByQuorum(snapshots.at(-1)?.groups),
    },
    findings: [
      ...(source.note === undefined ? [] : [`the journal is incomplete: ${source.note}`]),
      ...(isSimulatedMode(drill.mode) ? [] : listActiveFaults(phases, faults)),
      ...listFindings(events, objectives, phases, faults, figures),
    ],
    hosts: Object.fromEntries(
      Object.values(source.hosts).map(({ name, roles, site }) => [
        name,
        { roles, ...(site !== undefined && { site }) },
      ]),
    ),
    ...(source.overview !== undefined && { overview: source.overview }),
  }
}

function formatUpCountsByQuorum(groups: EventOfKind<'quorums'>['groups'] | undefined) {
  return mapValues(groups ?? {}, ({ up, members }) => `${up}/${members}`)
}

function buildPhaseReport(phase: Phase, events: readonly Event[]): ReportPhase {
  const { id, kind, title, plannedSeconds, checkpoint } = phase
  const started = filterByKind(events, 'phase-started').find(event => event.phase === id)
  const lastStartIndex = events.findLastIndex(event => event.kind === 'phase-started' && event.phase === id)
  const ended = filterByKind(events.slice(lastStartIndex + 1), 'phase-ended').findLast(
    event => event.phase === id,
  )
  const phaseEvents = filterEventsOfPhase(events, id)
  const reply =
    filterByKind(phaseEvents, 'manual').at(-1) ??
    filterByKind(phaseEvents, 'answered').at(-1) ??
    filterByKind(phaseEvents, 'declared').at(-1) ??
    filterByKind(phaseEvents, 'detected').at(-1)
  const allPlans = filterByKind(phaseEvents, 'planned')
  const plans = isRepairPhase(phase) ? allPlans : allPlans.slice(-1)
  const planned = [...new Map(plans.flatMap(({ steps }) => steps).map(one => [one.step, one])).values()]
  const reachedCheckpoint = filterByKind(events, 'checkpoint').some(event => event.phase === id)
  return {
    id,
    kind,
    title,
    outcome: ended?.outcome ?? (started ? 'stopped' : 'not executed'),
    ...(started && { startedAt: started.at }),
    ...(started && ended && { seconds: secondsBetween(started.at, ended.at) }),
    ...(plannedSeconds !== undefined && { plannedSeconds }),
    ...(checkpoint !== undefined && reachedCheckpoint && { checkpoint }),
    ...(ended?.detail !== undefined && { detail: ended.detail }),
    ...(reply && { by: reply.by, answer: 'answer' in reply ? reply.answer : reply.detail }),
    steps: planned.map(({ step, host, title: name }) => {
      const stepStarted = filterByKind(phaseEvents, 'step-started').find(event => event.step === step)
      const done = filterByKind(phaseEvents, 'step-done').findLast(event => event.step === step)
      const failed = filterByKind(phaseEvents, 'step-failed').findLast(event => event.step === step)
      const doneState = done?.how === 'already' ? 'held already' : 'executed'
      const unfinishedState = failed ? 'failed' : 'not executed'
      const state = done ? doneState : unfinishedState
      const end = done ?? failed
      return {
        id: step,
        host,
        title: name,
        state,
        ...(stepStarted && end && { seconds: secondsBetween(stepStarted.at, end.at) }),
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

function summarizeInjectedFaults(
  events: readonly Event[],
  phases: readonly ReportPhase[],
): DrillReport['faults'] {
  const recoveries = filterByKind(events, 'phase-ended').filter(
    ({ phase, outcome }) =>
      outcome === 'done' && phases.some(({ id, kind }) => id === phase && kind === 'recover'),
  )
  const faultEvents = filterByKind(events, 'fault')
  const injections = faultEvents.filter(event => event.state === 'on')
  return injections.map(({ fault, host, at }) => {
    const undoEvent = faultEvents.find(event => event.fault === fault && event.state === 'undone')
    const recoveredAt = recoveries.find(recovery => recovery.at > at)?.at
    const wasUndoneBeforeRecovery =
      undoEvent?.by !== 'drill' && undoEvent !== undefined && undoEvent.at < (recoveredAt ?? '')
    return {
      ...{ fault, host, on: at },
      ...(undoEvent && { undone: undoEvent.at, by: undoEvent.by }),
      ...(wasUndoneBeforeRecovery && { early: true }),
    }
  })
}

export const describeUnmeasuredObjective = (objective: string): string => `${objective} could not be measured`

export const describePhaseOutcome = ({ id, outcome, detail }: ReportPhase): string =>
  `phase ${id}: ${outcome}${detail === undefined ? '' : `: ${detail}`}`

function listActiveFaults(phases: readonly ReportPhase[], faults: DrillReport['faults']): readonly string[] {
  return [
    ...phases
      .filter(
        ({ kind, startedAt, seconds }) =>
          kind === 'fault' && startedAt !== undefined && seconds === undefined,
      )
      .map(({ id }) => `phase ${id} has no recorded end: its faults may still be active`),
    ...faults
      .filter(({ undone }) => undone === undefined)
      .map(({ fault, host }) => `the fault ${fault} on ${host} may still be active`),
  ]
}

function listFindings(
  events: readonly Event[],
  objectives: readonly ObjectiveResult[],
  phases: readonly ReportPhase[],
  faults: DrillReport['faults'],
  { losses }: DrillMetrics,
): readonly string[] {
  const findings = [...explainSeveralFaults(phases.filter(({ startedAt }) => startedAt !== undefined))]
  for (const { objective, targetSeconds, seconds, met } of objectives) {
    const measured = seconds === null ? 'never reached' : formatSeconds(seconds)
    if (met === false)
      findings.push(`${objective} was ${measured}; the target was ${formatSeconds(targetSeconds)}`)
    if (met === null) findings.push(describeUnmeasuredObjective(objective))
  }
  findings.push(...filterByKind(events, 'caveat').map(({ detail }) => detail))
  for (const { of, lost } of losses)
    if (lost.length > 0) findings.push(`${lost.length} of the test writes (${of}) were lost`)
  findings.push(...phases.filter(({ outcome }) => outcome !== 'done').map(describePhaseOutcome))
  for (const { id, seconds, plannedSeconds } of phases)
    if (seconds !== undefined && plannedSeconds !== undefined && seconds > plannedSeconds)
      findings.push(
        `phase ${id} took ${formatSeconds(seconds)}; the plan allowed ${formatSeconds(plannedSeconds)}`,
      )
  for (const { fault, host, by } of faults.filter(({ early }) => early)) {
    const undoneBy = by === 'timer' ? 'its timer' : 'a person'
    findings.push(`the fault ${fault} on ${host} was undone by ${undoneBy} before the recovery had ended`)
  }
  for (const [i, event] of events.entries()) {
    const previous = events[i - 1]
    if (event.kind === 'drill-started' && previous) findings.push(describeDrillInterruption(previous, event))
  }
  return [...findings, ...filterByKind(events, 'aborted').map(({ rule }) => `ended early: ${rule}`)]
}

function describeDrillInterruption(
  lastEventBeforeResume: Event,
  { at: resumedAt, by: operator }: EventOfKind<'drill-started'>,
): string {
  const cause =
    lastEventBeforeResume.kind === 'drill-ended'
      ? `it ${lastEventBeforeResume.outcome === 'failed' ? 'failed' : 'was stopped'} at ${lastEventBeforeResume.at}`
      : `its controller was killed or lost after ${lastEventBeforeResume.at}`
  return `${cause}; ${operator} resumed it at ${resumedAt}, and nothing was measured for ${formatSeconds(secondsBetween(lastEventBeforeResume.at, resumedAt))}`
}
