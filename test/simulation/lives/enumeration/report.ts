import type { OpenList } from '../openList.ts'
import { type Case, isInSlice } from './cases.ts'
import type { Result } from './results.ts'

export type Played = Case & Result

const countEvents = (life: string): number => life.split('; ').length

export const byLength = (a: { life: string }, b: { life: string }): number =>
  countEvents(a.life) - countEvents(b.life) || a.life.length - b.life.length || (a.life < b.life ? -1 : 1)

/** Returns the cases that show each fault, the shortest first. The fault with the most cases comes first. */
export function groupByFault(played: readonly Played[]): Map<string, readonly Played[]> {
  const faults = [...new Set(played.flatMap(({ faults }) => faults))].sort()
  const entries = faults.map(
    fault => [fault, played.filter(({ faults }) => faults.includes(fault)).sort(byLength)] as const,
  )
  return new Map(entries.sort(([, a], [, b]) => b.length - a.length))
}

const listGroups = (cases: readonly Case[]): readonly string[] => [
  ...new Set(cases.map(({ group }) => group)),
]

/** Returns a heading, the number of wrong cases in each group, and then each fault with its shortest cases. */
export function formatFaults(
  heading: string,
  faults: ReadonlyMap<string, readonly Played[]>,
  shown: number,
): string {
  const wrong = [...new Set([...faults.values()].flat())]
  const counts = listGroups(wrong).map(
    name => `${wrong.filter(({ group }) => group === name).length} ${name}`,
  )
  return [
    `\n${heading}`,
    `  ${wrong.length} wrong: ${counts.join(', ')}`,
    ...[...faults].flatMap(([fault, cases]) => [
      `  ${fault} (${cases.length})`,
      ...cases.slice(0, shown).map(({ life }) => `    '${life}'`),
    ]),
  ].join('\n')
}

/** Returns a table with a row for each group. */
export function formatTable(chosen: readonly Case[], played: readonly Played[]): string {
  const count = (name: string, isIn: (one: Case) => boolean) => {
    const results = played.filter(isIn)
    const wrong = results.filter(({ faults }) => faults.length > 0)
    const seconds = results.reduce((sum, result) => sum + result.seconds, 0)
    const surplus = results.filter(({ isSurplus, faults }) => isSurplus && faults.length === 0).length
    const [cases, done] = [chosen.filter(isIn).length - surplus, results.length - surplus]
    return [name, cases, done, wrong.length, Math.round(seconds)]
  }
  return [
    ['group', 'cases', 'played', 'wrong', 'seconds'],
    ...listGroups(chosen).map(name => count(name, ({ group }) => group === name)),
    count('all', () => true),
  ]
    .map(row => row.map((cell, i) => (i === 0 ? String(cell).padEnd(18) : String(cell).padStart(8))).join(''))
    .join('\n')
}

/** Returns the list with the shortest case of each fault, unless it has a life as short, and with the wrong cases of CI's slice. */
export function withShortestCases(listed: OpenList, played: readonly Played[]): OpenList {
  const list = new Map(listed)
  const added = played.filter(isInSlice)
  for (const [fault, [shortest]] of groupByFault(played)) {
    const [first] = list.get(fault) ?? []
    if (!shortest || (first !== undefined && countEvents(first) <= countEvents(shortest.life))) continue
    list.set(fault, [shortest.life, ...(list.get(fault) ?? [])])
    added.push(shortest)
  }
  // CI wants each life that it plays under all of its faults.
  for (const { life, faults } of added)
    for (const fault of faults) list.set(fault, [...new Set([...(list.get(fault) ?? []), life])])
  return list
}
