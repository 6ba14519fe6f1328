import type { HostName } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { invalidKeys } from '../../steps/errors.ts'
import type { ValueReader } from '../../steps/language/reader.ts'
import type { ExpandedEntry } from './expansion.ts'

export function splitIntoBatches({ hosts, atOnce }: StepSpec): readonly (readonly HostName[])[] {
  const size = computeBatchSize(atOnce, hosts.length)
  return Array.from({ length: Math.ceil(hosts.length / size) }, (_, i) =>
    hosts.slice(i * size, (i + 1) * size),
  )
}

function computeBatchSize(countOrPercentage: StepSpec['atOnce'], hostCount: number): number {
  if (countOrPercentage === undefined) return Math.max(1, hostCount)
  if (typeof countOrPercentage === 'number') return Math.max(1, countOrPercentage)
  return Math.max(1, Math.floor((hostCount * Number.parseInt(countOrPercentage, 10)) / 100))
}

export function goesLast({ last = 'false', atOnce, forEach }: StepSpec, read: ValueReader): boolean {
  if (atOnce === undefined || forEach !== undefined)
    throw invalidKeys(['last'], "'last' requires 'atOnce', on a group without 'forEach'")
  if (read.deferConditionToRunTime(last, ['last']) === undefined) return read.condition(last, ['last'])
  const help = "read it under 'facts', without 'after'"
  throw invalidKeys(
    ['last'],
    "'last' uses a runtime value, but the order of hosts must be known for the plan",
    help,
  )
}

/** Returns a number that is lower for hosts whose turn comes earlier. */
export type RankHosts = (hosts: readonly HostName[], group: StepSpec) => number

/** Orders steps so that each batch of hosts finishes a whole group before the next batch starts. */
export function orderByBatch(
  expanded: readonly ExpandedEntry[],
  rank: RankHosts,
  depth = 0,
): readonly ExpandedEntry[] {
  const groupedEntries: { readonly group: StepSpec | undefined; readonly inside: ExpandedEntry[] }[] = []
  for (const entry of expanded) {
    const group = entry.groups[depth]
    const last = groupedEntries.at(-1)
    if (group !== undefined && last?.group === group) last.inside.push(entry)
    else groupedEntries.push({ group, inside: [entry] })
  }
  return groupedEntries.flatMap(({ group, inside }) => {
    if (group === undefined) return inside
    if (group.atOnce === undefined) return orderByBatch(inside, rank, depth + 1)
    const batches = splitIntoBatches(group).toSorted((a, b) => rank(a, group) - rank(b, group))
    const batchByHost = new Map(batches.flatMap((batch, i) => batch.map(host => [host, i] as const)))
    return batches.flatMap((_, batchIndex) =>
      orderByBatch(
        inside.map(entry => ({
          ...entry,
          steps: entry.steps.filter(({ host }) => batchByHost.get(host) === batchIndex),
        })),
        rank,
        depth + 1,
      ),
    )
  })
}
