import { estimateStepDuration } from '../plan/pace.ts'
import type { HostName, Step } from '../plan/step.ts'
import { listFileChanges } from './fileChange.ts'
import { describeRunCondition } from './overview.ts'
import { findStepForecast, getStepPosition } from './stepLookup.ts'
import type { PlanReport } from './text.ts'

/** Up to this many equivalent items are listed individually. Larger groups are collapsed. */
export const MAX_UNGROUPED = 5

/** Groups adjacent items that match. Small groups are split back into single items. */
export function groupAdjacent<T>(
  items: readonly T[],
  matches: (a: T, b: T) => boolean,
): readonly (readonly T[])[] {
  const groups: T[][] = []
  for (const item of items) {
    const group = groups.at(-1)
    const previous = group?.at(-1)
    if (group !== undefined && previous !== undefined && matches(previous, item)) group.push(item)
    else groups.push([item])
  }
  return groups.flatMap(group => (group.length > MAX_UNGROUPED ? [group] : group.map(item => [item])))
}

/** Groups items by key, placing each group at its first item. Items of small groups stay single and in place. */
export function groupByKeyIfMany<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
): readonly (readonly T[])[] {
  const groups = new Map<string, T[]>()
  const keyed = items.map(item => {
    const key = keyOf(item)
    const group = groups.get(key) ?? []
    groups.set(key, group)
    group.push(item)
    return { one: item, group }
  })
  return keyed.flatMap(({ one: item, group }) =>
    group.length <= MAX_UNGROUPED ? [[item]] : group[0] === item ? [group] : [],
  )
}

/** Groups consecutive steps that do the same thing on different hosts. */
export function groupEquivalentSteps(
  report: PlanReport,
  steps: readonly Step[],
): readonly (readonly Step[])[] {
  const { plan } = report
  return groupAdjacent(
    steps,
    (before, step) =>
      getStepPosition(plan, step.id) === getStepPosition(plan, before.id) + 1 &&
      areStepsEquivalent(report, before, step),
  )
}

const signatureCache = new WeakMap<PlanReport, Map<Step, string>>()

/** Returns a host-independent key for everything displayed about a step. Steps with equal keys can be shown as one. */
export function getStepSignature(report: PlanReport, step: Step): string {
  const signatures = signatureCache.get(report) ?? new Map<Step, string>()
  signatureCache.set(report, signatures)
  const cached = signatures.get(step)
  if (cached !== undefined) return cached
  const signature = computeStepSignature(report, step)
  signatures.set(step, signature)
  return signature
}

function computeStepSignature(report: PlanReport, step: Step): string {
  const why = describeRunCondition(report, step)
  return JSON.stringify([
    step.kind,
    step.section,
    replaceHostInTitle(step),
    findStepForecast(report.outlooks, step.id)?.will,
    step.risk,
    step.opaque,
    estimateStepDuration(step, report.paces).p50Seconds,
    // Ignore step numbers in the condition, which differ per host, but keep the run id in "owed since run …".
    why.startsWith('owed') ? why : why.replaceAll(/\d+/g, ''),
    maskStepHost(
      report,
      step,
      JSON.stringify(step.run, (key, value: unknown) =>
        key === 'host' && value === step.host ? 'HOST' : value,
      ),
    ),
    report.present === undefined ? '' : serializeFileChanges(report, step),
  ])
}

export function areStepsEquivalent(report: PlanReport, a: Step, b: Step): boolean {
  return (
    a.kind === b.kind &&
    replaceHostInTitle(a) === replaceHostInTitle(b) &&
    getStepSignature(report, a) === getStepSignature(report, b)
  )
}

function serializeFileChanges({ present = new Map() }: PlanReport, step: Step): string {
  return JSON.stringify(listFileChanges(step, present).map(({ path, diff, note }) => [path, diff, note]))
}

/** Formats step numbers as '7', as the range '101-150', or as '101 …' if they are not consecutive. */
export function formatStepNumbers({ plan }: PlanReport, steps: readonly Step[]): string {
  const numbers = steps.map(({ id }) => getStepPosition(plan, id))
  const [first = 0] = numbers
  const last = numbers.at(-1) ?? first
  return last === first
    ? String(first)
    : last - first === steps.length - 1
      ? `${first}-${last}`
      : `${first} …`
}

/** Returns the title for a group of equivalent steps, such as 'Time service on w1 to w50'. */
export function formatGroupTitle([step, ...others]: readonly Step[]): string {
  if (step === undefined) return ''
  return others.length === 0
    ? step.title
    : replaceHostInTitle(step, formatHostRanges([step, ...others].map(({ host }) => host)))
}

/**
 * Replaces the step's host in a text with a placeholder: 'site/ntp@w1' becomes 'site/ntp@HOST'. For drain steps, also
 * replaces the plain host name and address, which the load balancer uses.
 */
export function maskStepHost({ plan }: Pick<PlanReport, 'plan'>, { host, kind }: Step, text: string): string {
  const masked = replaceWholeWord(`@${host}`, '@HOST', text)
  if (kind !== DRAIN) return masked
  return replaceWholeWord(
    plan.hosts[host]?.address ?? host,
    'ADDRESS',
    replaceWholeWord(host, 'HOST', masked),
  )
}

/** Matches whole words only, so replacing w1 leaves w10 unchanged. */
function replaceWholeWord(name: string, replacement: string, text: string): string {
  return text.split(name).reduce((before, after) => {
    const isPart = /^[\w.-]/.test(after) || (!name.startsWith('@') && /[\w.-]$/.test(before))
    return `${before}${isPart ? name : replacement}${after}`
  })
}

const DRAIN = 'steps.drain'

/** Replaces the host name in a step's title, or removes it if no replacement is given. */
export function replaceHostInTitle({ title, host, kind }: Step, replacement?: string): string {
  // Drain titles have the host in the middle: 'Take w1 out of app on lb'.
  if (kind === DRAIN) return title.replace(` ${host} `, ` ${replacement ?? 'each host'} `)
  if (!title.endsWith(` on ${host}`)) return title
  return `${title.slice(0, -host.length - 4)}${replacement === undefined ? '' : ` on ${replacement}`}`
}

/** Lists all hosts, shortening numbered sequences to ranges: 'db, w1 to w9'. */
export function formatHostRanges(hosts: readonly HostName[]): string {
  const sorted = hosts
    .map(splitNumberedName)
    .sort((a, b) => (a.stem < b.stem ? -1 : a.stem > b.stem ? 1 : Number(a.digits) - Number(b.digits)))
  const runs: NumberedName[][] = []
  for (const host of sorted) {
    const run = runs.at(-1)
    const previous = run?.at(-1)
    if (run !== undefined && previous !== undefined && isNextInSequence(previous, host)) run.push(host)
    else runs.push([host])
  }
  return runs
    .flatMap(run =>
      run.length > 2 ? [`${run[0]?.name ?? ''} to ${run.at(-1)?.name ?? ''}`] : run.map(({ name }) => name),
    )
    .join(', ')
}

/** A host name split into its last number (`digits`) and the surrounding text (`stem`). */
interface NumberedName {
  readonly name: HostName
  readonly stem: string
  readonly digits: string
}

function splitNumberedName(name: HostName): NumberedName {
  const [, before = name, digits = '', after = ''] = /^(.*?)(\d{1,9})(\D*)$/.exec(name) ?? []
  return { name, stem: `${before}#${after}`, digits }
}

/** Respects zero padding: w10 follows both w09 and w9, but w010 follows neither. */
function isNextInSequence(previous: NumberedName, { stem, digits }: NumberedName): boolean {
  if (stem !== previous.stem || digits === '') return false
  return digits === String(Number(previous.digits) + 1).padStart(previous.digits.length, '0')
}
