import type { OpenList } from '../openList.ts'
import type { Case } from './cases.ts'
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

export function formatFault(fault: string, cases: readonly Played[], shown: number, note: string): string {
  const counts = listGroups(cases).map(
    name => `${cases.filter(({ group }) => group === name).length} ${name}`,
  )
  return [
    fault,
    `  ${note}`,
    `  wrong: ${counts.sort((a, b) => parseInt(b) - parseInt(a)).join(', ')}`,
    ...cases.slice(0, shown).map(({ life }) => `    '${life}'`),
  ].join('\n')
}

/** Returns a table with a row for each group. */
export function formatTable(chosen: readonly Case[], played: readonly Played[]): string {
  const count = (name: string, isIn: (one: Case) => boolean) => {
    const results = played.filter(isIn)
    const wrong = results.filter(({ faults }) => faults.length > 0)
    const seconds = results.reduce((sum, result) => sum + result.seconds, 0)
    return [name, chosen.filter(isIn).length, results.length, wrong.length, Math.round(seconds)]
  }
  return [
    ['group', 'cases', 'played', 'wrong', 'seconds'],
    ...listGroups(chosen).map(name => count(name, ({ group }) => group === name)),
    count('all', () => true),
  ]
    .map(row => row.map((cell, i) => (i === 0 ? String(cell).padEnd(18) : String(cell).padStart(8))).join(''))
    .join('\n')
}

/** Returns the list with the shortest case of each fault that it lacks, or for which it has only longer lives. */
export function withShortestCases(listed: OpenList, played: readonly Played[]): OpenList {
  const list = new Map(listed)
  for (const [fault, [shortest]] of groupByFault(played)) {
    const [first] = list.get(fault) ?? []
    if (!shortest || (first !== undefined && countEvents(first) <= countEvents(shortest.life))) continue
    // CI wants each listed life under all of its faults.
    for (const shown of shortest.faults) {
      const others = list.get(shown)?.filter(life => life !== shortest.life) ?? []
      list.set(shown, shown === fault ? [shortest.life, ...others] : [...others, shortest.life])
    }
  }
  return list
}
