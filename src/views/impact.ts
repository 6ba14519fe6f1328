import { isPlaybookAction } from '../plan/effects.ts'
import { computeMargins, type Margin } from '../plan/quorum.ts'
import { isRehearsalClean, summarizeRehearsal } from '../plan/rehearsed.ts'
import type { Step } from '../plan/step.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { formatStepNumbers } from './groupSteps.ts'
import { formatApproxDuration, formatMinutes, pluralize } from './layout.ts'
import { getPlanOutline, type OutlineEntry } from './outline.ts'
import {
  describeIdlePlan,
  describeSatisfiedSteps,
  estimatePlanDuration,
  listPendingSteps,
} from './overview.ts'
import { describeSpareMembers } from './quorumText.ts'
import type { PlanReport } from './text.ts'
import { groupBy } from './variants.ts'

/** One statement at the top of a plan. */
export interface ImpactLine {
  readonly severity: 'error' | 'warning' | 'note'
  /** The words that views emphasize, such as 'cannot be undone'. */
  readonly label: string
  /** The explanation after the label. Empty if the label is enough. */
  readonly text: string
}

/** Returns a line such as '8 changes and 5 checks on 4 hosts, about 5 min (slow: 29 min)'. */
export function describeHeadline(report: PlanReport): string {
  const pending = listPendingSteps(report)
  const verdict = describeIdlePlan(report)
  if (pending.length === 0) return `${verdict}, ${describeSatisfiedSteps(report)}`
  const { changes, checks } = getPlanOutline(report)
  const [certain, conditional] = [
    countSteps(changes.filter(({ marker }) => marker !== '?')),
    countSteps(changes.filter(({ marker }) => marker === '?')),
  ]
  const { p50Seconds, p90Seconds } = estimatePlanDuration(report)
  const hosts = pluralize(new Set(pending.map(({ host }) => host)).size, 'host')
  return [
    ...(verdict === 'no changes' ? [] : [verdict]),
    `${pluralize(certain, 'change')}${conditional === 0 ? '' : ` (+${conditional} if needed)`}${checks.length === 0 ? '' : ` and ${pluralize(countSteps(checks), 'check')}`} on ${hosts}`,
    `${formatApproxDuration(p50Seconds)}${p90Seconds < 90 ? '' : ` (slow: ${formatMinutes(p90Seconds)})`}`,
  ].join(', ')
}

function countSteps(entries: readonly OutlineEntry[]): number {
  return entries.reduce((sum, { steps }) => sum + steps.length, 0)
}

/** Summarizes a plan's impact: interrupted services, irreversible steps, changes to quorums, and the rehearsal's result. */
export function listImpact(report: PlanReport): readonly ImpactLine[] {
  if (listPendingSteps(report).length === 0)
    return [...listQuorumChanges(report), ...describeRehearsal(report)]
  const { changes } = getPlanOutline(report)
  const interruptions = listInterruptions(report, changes)
  const irreversible = changes.filter(
    ({ steps: [step] }) => step.risk === 'irreversible' || report.describer?.isPermanent(step) === true,
  )
  const hasOwnCommands = changes.some(
    ({ steps: [step] }) => step.kind === 'step.command' && step.risk === 'none',
  )
  // A step has only one risk, so 'irreversible' hides whether a step of the playbook also interrupts.
  const mayInterrupt = irreversible.some(({ steps: [step] }) => isPlaybookAction(step))
  const harmless = [
    ...(interruptions.length === 0 && !mayInterrupt ? ['interrupts nobody'] : []),
    ...(irreversible.length === 0 ? ['nothing is irreversible'] : []),
  ].join('; ')
  const caveat = hasOwnCommands ? ", unless the playbook's own commands do more than they declare" : ''
  return [
    ...interruptions,
    ...listIrreversible(report, irreversible),
    ...(mayInterrupt
      ? [
          {
            severity: 'note' as const,
            label: "the playbook's irreversible steps may also interrupt a service",
            text: '',
          },
        ]
      : []),
    ...(harmless === '' ? [] : [{ severity: 'note' as const, label: harmless + caveat, text: '' }]),
    ...listQuorumChanges(report),
    ...describeRehearsal(report),
  ]
}

function listInterruptions(report: PlanReport, changes: readonly OutlineEntry[]): readonly ImpactLine[] {
  const interrupting = changes.flatMap(entry => {
    const service = report.describer?.interruption(entry.steps[0])
    return service === undefined && entry.steps[0].risk !== 'interrupts' ? [] : [{ entry, service }]
  })
  return groupBy(interrupting, ({ entry, service }) => service ?? entry.numbers).flatMap(
    ([first, ...others]) => {
      if (first === undefined) return []
      const steps = [first, ...others].flatMap(({ entry }) => entry.steps)
      const text =
        first.service === undefined
          ? nameEntry(report, first.entry)
          : `${first.service} (${nameSteps(report, steps)})`
      return [{ severity: 'warning' as const, label: 'interrupts', text }]
    },
  )
}

/** Above this number, irreversible changes of the same kind share a line. The list of changes still marks each. */
const MAX_SEPARATE_IRREVERSIBLE = 4

function listIrreversible(report: PlanReport, entries: readonly OutlineEntry[]): readonly ImpactLine[] {
  const getKey = ({ numbers, steps: [step] }: OutlineEntry): string =>
    entries.length > MAX_SEPARATE_IRREVERSIBLE
      ? `${step.kind} ${step.risk} ${step.undo === undefined}`
      : numbers
  return groupBy(entries, getKey).flatMap(([first, ...others]): ImpactLine[] => {
    if (first === undefined) return []
    const { kind, risk, undo } = first.steps[0]
    const similar = others.flatMap(({ steps }) => steps)
    const rest =
      similar.length === 0 ? '' : `, and ${similar.length} more of this kind (${nameSteps(report, similar)})`
    return [
      {
        severity: risk === 'irreversible' ? 'error' : 'warning',
        label: undo === undefined ? 'cannot be undone' : 'marked irreversible, with an undo',
        text:
          nameEntry(report, first) +
          rest +
          (isPlaybookAction(first.steps[0]) ? '' : `; see runbook explain ${kind}`),
      },
    ]
  })
}

function nameEntry(report: PlanReport, { title, hosts, steps }: OutlineEntry): string {
  // Name the hosts only if the steps concern those hosts.
  // A cluster-wide step also runs on one host, but naming it would mislead.
  const isAboutHosts = isPlaybookAction(steps[0]) || (title !== steps[0].title && !hosts.startsWith('via '))
  // The title of a user-defined step is free text and may not say what the step does, so also describe its effect.
  const [goal] = isPlaybookAction(steps[0])
    ? (report.describer?.goalLines(steps[0], report.facts, new Set()) ?? [])
    : []
  return `${title}${goal === undefined ? '' : `, ${escapeToOneLine(goal)}`} (${nameSteps(report, steps)}${isAboutHosts ? ` on ${hosts}` : ''})`
}

function nameSteps({ plan }: PlanReport, steps: readonly Step[]): string {
  return `${steps.length === 1 ? 'step' : 'steps'} ${formatStepNumbers(plan, steps)}`
}

/** Describes how the quorums change. Quorums with identical changes share one line. */
function listQuorumChanges(report: PlanReport): readonly ImpactLine[] {
  const now = computeMargins(report.plan.quorums, report.facts)
  const lines = Object.entries(now).flatMap(([name, before]): ImpactLine[] => {
    const after = report.outlooks.at(-1)?.margins[name] ?? before
    if (before.members === 0 && after.members === 0) return []
    if (before.members === 0)
      return [{ severity: 'note', label: name, text: `at the end ${describeMargin(after)}` }]
    const lowest = report.outlooks
      .flatMap(({ will, lowest: margins }) => (will === 'hold' ? [] : (margins[name] ?? [])))
      .reduce((min, margin) => (margin.members > 0 && margin.spare < min.spare ? margin : min), before)
    const dips = lowest.spare < Math.min(before.spare, after.spare)
    const [from, to] = [describeMargin(before), describeMargin(after)]
    const change = from === to ? `${from}, before and after` : `${from} -> ${to}`
    const spare = Math.min(lowest.spare, after.spare)
    const severity = spare < 0 ? 'error' : spare === 0 && spare < before.spare ? 'warning' : 'note'
    return [
      {
        severity,
        label: name,
        text: `${change}${dips ? `; during the run only ${describeMargin(lowest)}` : ''}`,
      },
    ]
  })
  return groupBy(lines, ({ text }) => text).flatMap(([first, ...others]) =>
    first === undefined ? [] : [{ ...first, label: [first, ...others].map(({ label }) => label).join(', ') }],
  )
}

function describeMargin(margin: Margin): string {
  if (margin.members === 0) return 'gone'
  const members = pluralize(margin.members, 'member')
  return `${margin.up === margin.members ? members : `${margin.up} of ${members} up`}, ${describeSpareMembers(margin)}`
}

const MAX_REHEARSAL_PROBLEMS = 20

function describeRehearsal({ rehearsed }: PlanReport): readonly ImpactLine[] {
  if (rehearsed === undefined) return []
  const problems = [...rehearsed.stuck, ...rehearsed.diverged, ...rehearsed.wrong]
  const omitted = problems.length - MAX_REHEARSAL_PROBLEMS
  return [
    {
      severity: isRehearsalClean(rehearsed) ? 'note' : 'error',
      label: summarizeRehearsal(rehearsed),
      text: '',
    },
    ...[
      ...problems.slice(0, MAX_REHEARSAL_PROBLEMS),
      ...(omitted > 0 ? [`${omitted} more, see --format json`] : []),
    ].map((text): ImpactLine => ({ severity: 'error', label: 'failed in the rehearsal', text })),
  ]
}
