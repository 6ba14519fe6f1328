import { isPlaybookAction } from '../plan/effects.ts'
import { computeQuorumMargins, isMajorityLost, type Margin } from '../plan/quorum.ts'
import { quote } from '../plan/quote.ts'
import { isRehearsalClean, summarizeRehearsal } from '../plan/rehearsed.ts'
import { cannotBeUndone, isUndo, listDeletions, stopsRollback } from '../plan/reversible.ts'
import { isInterrupting } from '../plan/risk.ts'
import { isSecretInputName } from '../plan/secretNames.ts'
import type { Step } from '../plan/step.ts'
import { hideUrlPasswords } from '../plan/urlPasswords.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { nameQuorums } from '../plan/quorumNames.ts'
import { shouldAppendHostsToGroupTitle } from './groupSteps.ts'
import { formatApproxDuration, formatMinutes, pluralize } from './layout.ts'
import {
  getPlanOutline,
  listChangesWithBulkActionsMerged,
  removesSomething,
  type OutlineEntry,
} from './outline.ts'
import {
  formatNoChangesOrRefusal,
  describeSatisfiedSteps,
  estimatePlanDuration,
  listPendingSteps,
} from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { describeQuorumFailureTolerance, formatFailureTolerance } from './quorumText.ts'
import { formatStepNumbers, getStepPosition } from './stepLookup.ts'
import { groupBy } from './lists.ts'

/** One line of the impact summary at the top of a printed plan, such as a warning about an interrupted service. */
export interface ImpactLine {
  readonly severity: 'error' | 'warning' | 'note'
  /** The start of the line, which is printed with emphasis, such as 'cannot be undone'. */
  readonly label: string
  readonly text: string
  /** A shorter form of `text`, without step numbers and hints. */
  readonly gist?: string
}

/** Returns the summary at the top of a plan, or '' if the plan needs none. */
export function summarizeChanges({ plan, facts, overview, describer, unseen }: PlanReport): string {
  return unseen ? '' : escapeToOneLine(describer?.summarize(plan, facts, overview) ?? '')
}

/** Returns a plan's title, as in 'shop (production.yml): 2 changes on 1 host'. */
export function formatPlanTitle(report: PlanReport): string {
  const { name, inventory } = report.plan
  return `${name}${inventory === undefined ? '' : ` (${inventory})`}: ${formatPlanHeadline(report)}`
}

/** Returns a line such as '8 changes and 5 checks on 4 hosts, about 5 min (up to 29 min)'. */
export function formatPlanHeadline(report: PlanReport): string {
  if (report.unseen) return 'could not see the cluster'
  const pending = listPendingSteps(report)
  const noChangesOrRefusal = formatNoChangesOrRefusal(report)
  if (pending.length === 0) return `${noChangesOrRefusal}, ${describeSatisfiedSteps(report)}`
  const { changes, checks } = getPlanOutline(report)
  const conditionalCount = countSteps(changes.filter(({ marker }) => marker === '?'))
  const certainChanges = pluralize(countSteps(changes) - conditionalCount, 'change')
  const conditionalNote = conditionalCount === 0 ? '' : ` (+${conditionalCount} if needed)`
  const checksNote = checks.length === 0 ? '' : ` and ${pluralize(countSteps(checks), 'check')}`
  const hosts = pluralize(new Set(pending.map(({ host }) => host)).size, 'host')
  const { p50Seconds, p90Seconds } = estimatePlanDuration(report)
  const duration = `${formatApproxDuration(p50Seconds)}${p90Seconds < 90 ? '' : ` (up to ${formatMinutes(p90Seconds)})`}`
  const headline = `${certainChanges}${conditionalNote}${checksNote} on ${hosts}, ${duration}`
  return noChangesOrRefusal === 'no changes' ? headline : `${noChangesOrRefusal}, ${headline}`
}

function countSteps(entries: readonly OutlineEntry[]): number {
  return entries.reduce((sum, { steps }) => sum + steps.length, 0)
}

/** Returns the summary lines below a plan's title: the playbook's input values, then effects such as downtime or data loss. */
export function listPlanImpacts(report: PlanReport, { folds = false } = {}): readonly ImpactLine[] {
  return [...listInputLines(report), ...listEffects(report, folds)]
}

/** Puts all the playbook's input values on one line, so that truncating the summary never shows just some of the inputs. */
function listInputLines({ plan: { inputs = {} } }: PlanReport): readonly ImpactLine[] {
  const assignments = Object.entries(inputs)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => {
      const shown = isSecretInputName(name) ? '(hidden)' : quote(hideUrlPasswords(String(value)))
      return escapeToOneLine(`${name}=${shown}`)
    })
  return assignments.length === 0 ? [] : [{ severity: 'note', label: 'inputs', text: assignments.join(', ') }]
}

/** Lists interrupted services, deleted data, irreversible steps, quorum changes and the result of a simulated run. */
function listEffects(report: PlanReport, folds: boolean): readonly ImpactLine[] {
  if (report.unseen) return []
  if (listPendingSteps(report).length === 0)
    return [...listQuorumChanges(report), ...listRehearsalResultLines(report)]
  const { changes } = getPlanOutline(report)
  const shownChanges = folds ? listChangesWithBulkActionsMerged(report) : changes
  const interruptions = listInterruptedServices(report, shownChanges)
  const irreversible = changes.filter(
    ({ steps: [step] }) => step.risk === 'irreversible' || report.describer?.isPermanent(step) === true,
  )
  const hasOwnCommands = changes.some(
    ({ steps: [step] }) => ['step.command', 'step.http'].includes(step.kind) && step.risk === 'none',
  )
  // A playbook can declare only one risk per step. So a user's step that is marked irreversible may cause downtime too.
  const mayInterrupt = irreversible.some(({ steps: [step] }) => isPlaybookAction(step))
  const withoutUndo = changes
    .filter(entry => !irreversible.includes(entry))
    .flatMap(({ steps }) => steps.filter(stopsRollback))
  const notUndone = listPendingSteps(report).flatMap(step =>
    (step.notUndone ?? []).map((effect): ImpactLine => {
      const text = `${escapeToOneLine(effect)} (${formatStepRefs(report, [step])})`
      return { severity: 'warning', label: 'a rollback does not undo', text }
    }),
  )
  const isRefused = report.findings.some(({ finding }) => finding.severity === 'error')
  const harmless = [
    ...(interruptions.length === 0 && !mayInterrupt ? ['no downtime'] : []),
    ...(irreversible.length + withoutUndo.length + notUndone.length === 0 ? ['nothing is irreversible'] : []),
  ].join('; ')
  const caveat = hasOwnCommands ? ", unless the playbook's own commands do more than they declare" : ''
  const note = (label: string): ImpactLine => ({ severity: 'note', label, text: '' })
  return [
    ...interruptions,
    ...listDeletedData(report),
    ...listIrreversible(report, irreversible),
    ...notUndone,
    ...(mayInterrupt ? [note("the playbook's irreversible steps may also interrupt a service")] : []),
    ...(harmless === '' || isRefused ? [] : [note(harmless + caveat)]),
    ...(irreversible.length === 0 ? describeRollbackLimit(report, changes).map(note) : []),
    ...listQuorumChanges(report),
    ...listRehearsalResultLines(report),
  ]
}

/** Lists the removals that a rollback cannot undo. A rollback works backwards, and cannot get past a step that has no undo. */
function describeRollbackLimit(report: PlanReport, changes: readonly OutlineEntry[]): readonly string[] {
  const blocking = changes.flatMap(({ steps }) => steps).filter(step => stopsRollback(step) && !isUndo(step))
  const getPosition = ({ id }: Step): number => getStepPosition(report.plan, id)
  const [last] = blocking.toSorted((a, b) => getPosition(b) - getPosition(a))
  if (last === undefined) return []
  const removals = changes.flatMap(({ steps }) => steps).filter(step => removesSomething(report, step))
  const lost = removals.filter(step => getPosition(step) <= getPosition(last))
  return lost.length === 0 ? [] : [`a rollback cannot undo ${formatStepRefs(report, lost)}`]
}

function listInterruptedServices(
  report: PlanReport,
  changes: readonly OutlineEntry[],
): readonly ImpactLine[] {
  const interrupting = changes
    .filter(({ steps: [step] }) => isInterrupting(step, report.describer))
    .map(entry => ({ entry, service: report.describer?.interruption(entry.steps[0]) }))
  return groupBy(interrupting, ({ entry, service }) => service ?? entry.numbers).map(group => {
    const [{ entry, service }] = group
    const steps = group.flatMap(member => member.entry.steps)
    const members = [...new Set(steps.flatMap(({ interrupts = [] }) => interrupts))].join('; ')
    const addition = members === '' || entry.title.endsWith(`: ${members}`) ? '' : `: ${members}`
    const text =
      service === undefined
        ? formatStepGroupWithHosts(report, entry) + addition
        : `${service} (${formatStepRefs(report, steps)})`
    return { severity: 'warning', label: 'interrupts', text, gist: service ?? entry.title + addition }
  })
}

function listDeletedData(report: PlanReport): readonly ImpactLine[] {
  const deletions = listPendingSteps(report).flatMap(step =>
    listDeletions(step).map(data => ({ step, data })),
  )
  const lines = groupBy(deletions, ({ data }) => data).map((group): ImpactLine => {
    const [{ data }] = group
    const steps = group.map(({ step }) => step)
    return {
      severity: 'error',
      label: 'deletes',
      text: `${data} (${formatStepRefs(report, steps)})`,
      gist: data,
    }
  })
  return lines.length > MAX_ITEMS_IN_LINE ? lines : mergeLinesByLabel(lines)
}

/** A summary line lists at most this many deletions, or irreversible changes of one kind. */
const MAX_ITEMS_IN_LINE = 4

function mergeLinesByLabel(lines: readonly ImpactLine[]): readonly ImpactLine[] {
  return groupBy(lines, ({ label }) => label).map(group => ({
    severity: group.some(({ severity }) => severity === 'error') ? 'error' : group[0].severity,
    label: group[0].label,
    text: group.map(({ text }) => text).join('; '),
    gist: [...new Set(group.map(({ gist, text }) => gist ?? text))].join('; '),
  }))
}

function listIrreversible(report: PlanReport, entries: readonly OutlineEntry[]): readonly ImpactLine[] {
  // Removing a cluster member takes many steps. The plan's summary already names the member, so we need not list each step.
  const departures = entries.filter(({ steps: [step] }) => report.describer?.removesMember(step))
  const mergesDepartures = departures.length > 1 && summarizeChanges(report) !== ''
  const getKey = (entry: OutlineEntry): string => {
    const [{ kind, risk, undo }] = entry.steps
    if (mergesDepartures && departures.includes(entry)) return 'departures'
    return entries.length > MAX_ITEMS_IN_LINE || mergesDepartures
      ? `${kind} ${risk} ${undo === undefined}`
      : entry.numbers
  }
  const lines = groupBy(entries, getKey).map((group): ImpactLine => {
    const [first, ...others] = group
    const [step] = first.steps
    const similar = others.flatMap(({ steps }) => steps)
    const rest =
      similar.length === 0
        ? ''
        : `, and ${similar.length} more of this kind (${formatStepRefs(report, similar)})`
    const hasUndo = step.risk === 'irreversible' && !cannotBeUndone(step)
    return {
      severity: group.some(({ risk }) => risk === 'irreversible') ? 'error' : 'warning',
      label: hasUndo ? 'marked irreversible, with an undo' : 'cannot be undone',
      text:
        getKey(first) === 'departures'
          ? `the removals (${formatStepRefs(report, [...first.steps, ...similar])})`
          : formatStepGroupWithHosts(report, first) + rest,
      gist: group.map(({ title }) => title.split('; ')[0]).join('; '),
    }
  })
  const builtInSteps = entries.map(({ steps: [step] }) => step).filter(step => !isPlaybookAction(step))
  const [kind, ...otherKinds] = new Set(builtInSteps.map(step => step.kind))
  const hint = kind === undefined || otherKinds.length > 0 ? '' : `; see runbook explain ${kind}`
  return mergeLinesByLabel(lines).map((line, i) => (i === 0 ? { ...line, text: line.text + hint } : line))
}

function formatStepGroupWithHosts(report: PlanReport, group: OutlineEntry): string {
  const { title, hosts, steps } = group
  const [step] = steps
  const isUserDefined = isPlaybookAction(step)
  // Omit the host for a cluster-wide step, since it does not matter where that step runs.
  const hostNote = isUserDefined || shouldAppendHostsToGroupTitle(group) ? ` on ${hosts}` : ''
  // Also show the state that a user-defined step should reach, because its free-text title may not say what it does.
  const [goal] = isUserDefined ? (report.describer?.goalLines(step, report.facts, new Set()) ?? []) : []
  const goalNote = goal === undefined ? '' : `, ${escapeToOneLine(goal)}`
  return `${title}${goalNote} (${formatStepRefs(report, steps)}${hostNote})`
}

function formatStepRefs(report: PlanReport, steps: readonly Step[]): string {
  return `${steps.length === 1 ? 'step' : 'steps'} ${formatStepNumbers(report, steps)}`
}

/** Describes the quorums that change or are at risk. Quorums with the same description share one line. */
function listQuorumChanges(report: PlanReport): readonly ImpactLine[] {
  const now = computeQuorumMargins(report.plan.quorums, report.facts)
  const lines = Object.entries(now).flatMap(([name, before]): ImpactLine[] => {
    const after = report.forecasts.at(-1)?.margins[name] ?? before
    if (before.members === 0 && after.members === 0) return []
    if (before.members === 0)
      return [{ severity: 'note', label: name, text: `at the end ${describeQuorumState(after)}` }]
    const lowest = report.forecasts
      .flatMap(({ will, lowest: margins }) => (will === 'hold' ? [] : (margins[name] ?? [])))
      .reduce((min, margin) => (margin.members > 0 && margin.spare < min.spare ? margin : min), before)
    const dips = lowest.spare < Math.min(before.spare, after.spare)
    const change = isMajorityLost(before)
      ? `no quorum now; ${describeMembersAfterLoss(after)}`
      : describeQuorumChange(before, after)
    const spare = Math.min(lowest.spare, after.spare)
    const losesLastSpare = spare === 0 && before.spare > 0
    const severityWithQuorum = losesLastSpare ? 'warning' : 'note'
    const text = [change, dips && `during the run only ${describeQuorumState(lowest)}`]
      .filter(Boolean)
      .join('; ')
    return text === '' ? [] : [{ severity: spare < 0 ? 'error' : severityWithQuorum, label: name, text }]
  })
  const joinLabels = (group: readonly ImpactLine[]): string => nameQuorums(group.map(({ label }) => label))
  return groupBy(lines, ({ text }) => text).map(group => ({ ...group[0], label: joinLabels(group) }))
}

/** Describes how the plan changes a quorum. Returns '' if all members are up and nothing changes. */
function describeQuorumChange(before: Margin, after: Margin): string {
  const [from, to] = [describeQuorumState(before), describeQuorumState(after)]
  const areAllUp = [before, after].every(({ up, members }) => members > 0 && up === members)
  if (from === to) return areAllUp ? '' : `${from}, before and after`
  if (!areAllUp || after.spare < 0) return `${from} -> ${to}`
  const earlierSpare = before.spare === after.spare ? 'as before' : `instead of ${before.spare}`
  return `${before.members} -> ${pluralize(after.members, 'member')}, ${formatFailureTolerance(after.spare)} ${earlierSpare}`
}

function describeMembersAfterLoss({ members, up }: Margin): string {
  const uncertaintyNote = up < members ? `, of which ${up} known to be up` : ''
  return `${pluralize(members, 'member')} afterwards${uncertaintyNote}`
}

function describeQuorumState(quorum: Margin): string {
  if (quorum.members === 0) return 'gone'
  const members = pluralize(quorum.members, 'member')
  if (quorum.untold === quorum.members) return `${members}, state unknown`
  return `${quorum.up === quorum.members ? members : `${quorum.up} of ${members} up`}, ${describeQuorumFailureTolerance(quorum)}`
}

const MAX_REHEARSAL_PROBLEMS = 20

function listRehearsalResultLines({ rehearsed }: PlanReport): readonly ImpactLine[] {
  if (rehearsed === undefined) return []
  const problems = [...rehearsed.stuck, ...rehearsed.diverged, ...rehearsed.wrong]
  const omitted = problems.length - MAX_REHEARSAL_PROBLEMS
  const listed = problems.slice(0, MAX_REHEARSAL_PROBLEMS)
  if (omitted > 0) listed.push(`${omitted} more, see --format json`)
  const severity = isRehearsalClean(rehearsed) ? 'note' : 'error'
  return [
    { severity, label: summarizeRehearsal(rehearsed), text: '' },
    ...listed.map((text): ImpactLine => ({ severity: 'error', label: 'failed in the rehearsal', text })),
  ]
}
