import { mapValues } from '../../plan/collections.ts'
import { type Drill, nameStage, type Phase } from '../../plan/drill.ts'
import { cannotBeUndone } from '../../plan/reversible.ts'
import type { Plan, Step } from '../../plan/step.ts'
import { listQuorumNames } from '../../plan/quorumNames.ts'
import { escapeStringsDeep } from '../../plan/visible.ts'
import type { Event } from '../../run/event.ts'
import { computeDrillMetrics, type DrillMetrics } from '../engine/metrics.ts'
import { filterByKind, secondsBetween } from '../engine/state.ts'
import {
  describeFault,
  describeProcedure,
  explainSeveralFaults,
  formatSeconds,
  formatTitleWithHost,
} from './phrases.ts'
import { filterEventsOfPhase, type PhaseSummary } from './report.ts'
import { pluralize, formatDuration, type Style, alignColumns } from '../../views/layout.ts'

interface PhasePreview extends PhaseSummary {
  readonly seconds: number | null
  readonly words: readonly string[]
  readonly steps: readonly (Pick<Step, 'id' | 'host' | 'title'> & { readonly runs: boolean })[]
  /** For each quorum: its size, the number of members up after this phase (`up`), and the minimum during the phase (`lowest`). */
  readonly groups: {
    readonly [name: string]: { readonly lowest: number; readonly up: number; readonly members: number }
  }
}

/** Preview of a drill, based on a run on simulated hosts. */
export interface DrillPlanReport {
  readonly format: 'runbook.drill-plan/1'
  readonly name: string
  readonly title: string
  readonly mode: Drill['mode']
  readonly actions: number
  readonly checkpoints: number
  readonly plannedSeconds: number
  readonly phases: readonly PhasePreview[]
  readonly noReturn?: { readonly phase: string; readonly why: string }
  readonly expected: DrillMetrics
  /** The assumptions that the simulation made wherever it could not predict what real hosts would do. */
  readonly assumed?: readonly string[]
  /** The reason why the simulated run did not finish, if it did not. */
  readonly stopped?: string
  /** If the simulated run did not finish: a hint on what the user can do about it. */
  readonly help?: string
}

export function buildDrillPlanReport(
  drill: Drill,
  events: readonly Event[],
  plans: ReadonlyMap<string, Plan>,
): DrillPlanReport {
  const ended = filterByKind(events, 'drill-ended').at(-1)
  const phases = drill.phases.map((phase): PhasePreview => {
    const phaseEvents = filterEventsOfPhase(events, phase.id)
    const started = filterByKind(phaseEvents, 'phase-started')[0]
    const end = filterByKind(phaseEvents, 'phase-ended').at(-1)
    const unchangedSteps = new Set(
      filterByKind(phaseEvents, 'step-done').flatMap(event => (event.how === 'already' ? [event.step] : [])),
    )
    const snapshots = filterByKind(phaseEvents, 'quorums')
    const after = end && filterByKind(events.slice(events.indexOf(end)), 'quorums')[0]
    const last = (after ?? snapshots.at(-1))?.groups ?? {}
    return {
      id: phase.id,
      kind: phase.kind,
      title: phase.title,
      seconds: started && end ? secondsBetween(started.at, end.at) : null,
      ...(phase.plannedSeconds !== undefined && { plannedSeconds: phase.plannedSeconds }),
      ...(phase.checkpoint !== undefined && { checkpoint: phase.checkpoint }),
      words: describePhase(phase),
      steps: listStepsOfPhase(phase, plans).map(({ id, host, title, run }) => ({
        id,
        host,
        title,
        runs: !unchangedSteps.has(id) && run.length > 0,
      })),
      groups: mapValues(last, ({ up, members }, name) => {
        const lowest = Math.min(up, ...snapshots.flatMap(snapshot => snapshot.groups[name]?.up ?? []))
        return { lowest, up, members }
      }),
    }
  })
  const noReturn = findPointOfNoReturn(drill, plans, phases)
  const assumed = drill.spare === undefined ? filterByKind(events, 'caveat').map(({ detail }) => detail) : []
  return {
    format: 'runbook.drill-plan/1',
    name: drill.name,
    title: drill.title,
    mode: drill.mode,
    actions: drill.phases.length,
    checkpoints: drill.phases.filter(phase => phase.checkpoint !== undefined).length,
    plannedSeconds: drill.phases.reduce((sum, phase) => sum + (phase.plannedSeconds ?? 0), 0),
    phases,
    ...(noReturn && { noReturn }),
    expected: computeDrillMetrics(events, drill),
    ...(assumed.length > 0 && { assumed }),
    ...(ended?.outcome !== 'done' && {
      stopped: ended?.detail ?? 'it did not end',
      help: adviseOnStop(drill, events),
    }),
  }
}

function listStepsOfPhase(phase: Phase, plans: ReadonlyMap<string, Plan>, stage = 1): readonly Step[] {
  const plan = plans.get(nameStage(phase, stage))
  return plan ? [...plan.steps, ...listStepsOfPhase(phase, plans, stage + 1)] : []
}

function describeRecovery(recipe: string, hosts: readonly string[]): string {
  if (recipe === 'undo') return `the faults are undone${hosts.length === 0 ? '' : ` on ${hosts.join(', ')}`}`
  const command = recipe === 'apply' || recipe === 'repair' ? recipe : `recover ${recipe}`
  const flag = recipe === 'repair' ? '--give-up' : '--without'
  return `as runbook ${command}${hosts.length === 0 ? '' : ` ${flag} ${hosts.join(',')}`}`
}

function adviseOnStop({ phases }: Drill, events: readonly Event[]): string {
  const failed = filterByKind(events, 'phase-ended').findLast(({ outcome }) => outcome !== 'done')
  const phase = phases.find(({ id }) => id === failed?.phase)
  const reason = failed?.detail ?? ''
  if (phase?.kind === 'detect' && reason.startsWith('no failure was detected'))
    return `the fault affected no client and no quorum before the timeout; write \`by: human\` in the phase '${phase.id}', or drop that phase`
  const hasPlan = filterByKind(events, 'planned').some(event => event.phase === phase?.id)
  if (phase && 'undoFaults' in phase && phase.undoFaults && phase.recipe !== 'undo' && !hasPlan)
    return `the phase '${phase.id}' undoes the faults first; if that leaves nothing to repair, write \`recipe: undo\` there`
  return `change ${phase ? `the phase '${phase.id}'` : 'the drill'} or the playbook, and plan again; \`drill run --mode rehearse\` shows each event`
}

function findPointOfNoReturn(
  { phases }: Drill,
  plans: ReadonlyMap<string, Plan>,
  simulated: readonly PhasePreview[],
): DrillPlanReport['noReturn'] {
  for (const phase of phases) {
    if (phase.kind === 'declare' && phase.pointOfNoReturn)
      return {
        phase: phase.id,
        why: 'in this phase of the drill, the operator makes a decision that cannot be undone',
      }
    const runningStepIds = new Set(
      simulated.find(entry => entry.id === phase.id)?.steps.flatMap(entry => (entry.runs ? [entry.id] : [])),
    )
    const isIrreversible = (step: Step): boolean => cannotBeUndone(step) && runningStepIds.has(step.id)
    const irreversible = listStepsOfPhase(phase, plans).find(isIrreversible)
    if (irreversible) return { phase: phase.id, why: `this cannot be undone: ${irreversible.title}` }
  }
  return undefined
}

function describePhase(phase: Phase): readonly string[] {
  switch (phase.kind) {
    case 'backup':
      return ['as runbook backup create FILE']
    case 'fault':
      return phase.faults.map(
        fault =>
          `${describeFault(fault)}; a timer there undoes it after ${formatDuration(fault.undoAfterSeconds)}`,
      )
    case 'detect':
      return [
        phase.by === 'human'
          ? `a person answers: ${phase.prompt}`
          : `by the drill's test clients and quorum checks, within ${formatDuration(phase.timeoutSeconds)}`,
      ]
    case 'declare':
      return [
        `${phase.approve.length === 0 ? 'a person' : phase.approve.join(', ')} decides: ${phase.prompt}`,
      ]
    case 'recover':
    case 'failback':
      return [
        ...(phase.undoFaults ? ['the faults are undone first'] : []),
        phase.procedure ? describeProcedure(phase.procedure) : describeRecovery(phase.recipe, phase.hosts),
      ]
    case 'verify':
      return [
        `every service healthy, every group ${phase.groups === 'full' ? 'complete' : 'with a quorum'}, within ${formatDuration(phase.withinSeconds)}, and stable for ${formatDuration(phase.soakSeconds)}`,
      ]
    case 'manual':
      return [`${phase.assignee ?? 'a person'}: ${phase.prompt}`]
    case 'check':
      return [`on ${phase.host}: ${phase.run}`]
    default:
      return []
  }
}

export function renderDrillPlan(unescapedReport: DrillPlanReport, style: Style): string {
  const report = escapeStringsDeep(unescapedReport)
  const planned = report.plannedSeconds > 0 ? `, ${formatDuration(report.plannedSeconds)} planned` : ''
  const checkpoints = report.checkpoints > 0 ? `, ${pluralize(report.checkpoints, 'checkpoint')}` : ''
  const lines = [
    `${style.bold(report.title)} (${report.name})`,
    `${pluralize(report.actions, 'action')}${checkpoints}${planned}; this plan comes from a simulation, and no host was contacted`,
    '',
  ]
  for (const [i, phase] of report.phases.entries()) {
    const took = phase.seconds === null ? 'not reached' : `about ${formatDuration(phase.seconds)}`
    const plannedText =
      phase.plannedSeconds === undefined ? '' : `, ${formatDuration(phase.plannedSeconds)} planned`
    lines.push(
      `${String(i + 1).padStart(2)}  ${style.bold(`${phase.id}: ${phase.title}`)}  ${style.dim(`${took}${plannedText}`)}`,
    )
    lines.push(...phase.words.map(words => `      ${words}`))
    const running = phase.steps.filter(step => step.runs)
    lines.push(...running.map(step => `      - ${formatTitleWithHost(step)}`))
    if (phase.checkpoint !== undefined) lines.push(style.yellow(`    == checkpoint: ${phase.checkpoint}`))
    if (report.noReturn?.phase === phase.id)
      lines.push(style.red(`    == point of no return: ${report.noReturn.why}`))
  }
  const names = [...new Set(report.phases.flatMap(phase => Object.keys(phase.groups)))]
  if (names.length > 0) {
    lines.push('', 'Quorum timeline (healthy members/full size after each phase; low: its minimum)')
    const phases = report.phases.filter(phase => Object.keys(phase.groups).length > 0)
    const formatCell = ({ groups }: PhasePreview, name: string): string => {
      const group = groups[name]
      if (group === undefined) return ''
      const fullSize = Math.max(...phases.map(phase => phase.groups[name]?.members ?? 0))
      return `${group.up}/${fullSize}${group.lowest < group.up ? ` (low ${group.lowest})` : ''}`
    }
    const formatColumn = (name: string): string => phases.map(phase => formatCell(phase, name)).join()
    // Quorums with the same counts share a column.
    const columns = [...Map.groupBy(names, formatColumn).values()]
    const rows = phases.map(phase => [phase.id, ...columns.map(([name = '']) => formatCell(phase, name))])
    // Each name gets its own line in the heading, so that the table fits 80 columns.
    const headings = [['after'], ...columns.map(listQuorumNames)]
    const height = Math.max(...headings.map(heading => heading.length))
    const headingRows = Array.from({ length: height }, (_, i) => headings.map(heading => heading[i] ?? ''))
    lines.push(...alignColumns([...headingRows, ...rows]).map(line => `  ${line}`))
  }
  const services = report.expected.services.map(
    metrics =>
      `${metrics.service} ${metrics.rtoSeconds === 0 ? 'keeps working' : `down for ${formatSeconds(metrics.rtoSeconds)}`}`,
  )
  if (services.length > 0) lines.push('', `On simulated hosts: ${services.join(', ')}`)
  if (report.assumed) lines.push('', ...report.assumed.map(note => style.yellow(`Assumed: ${note}`)))
  lines.push(...explainSeveralFaults(report.phases).map(note => style.yellow(`Note: ${note}`)))
  if (report.stopped !== undefined)
    lines.push(
      `${style.red('error')}: the drill does not reach its end on simulated hosts: ${report.stopped}`,
      `  = help: ${report.help}`,
    )
  return `${lines.join('\n')}\n`
}
