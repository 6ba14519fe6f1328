import type { Facts } from '../../plan/fact.ts'
import { diffFacts, type FactChange, formatFactChange } from '../../plan/factChanges.ts'
import { limitLines } from '../../views/lists.ts'

/**
 * Formats the differences between two readings of the hosts, one line each. If the list has to be truncated, it takes turns
 * between the kinds of facts, so that many changes of one kind cannot hide the single change that caused them.
 */
export function formatChangedFacts(before: Facts, after: Facts): readonly string[] {
  const changes = diffFacts(before, after)
  const formatLine = (change: FactChange): string => `  ${formatFactChange(change)}`
  const allLines = changes.map(formatLine)
  const fitsWithoutTruncation = limitLines(allLines) === allLines
  return fitsWithoutTruncation ? allLines : limitLines(interleaveByFactName(changes).map(formatLine))
}

function interleaveByFactName(changes: readonly FactChange[]): readonly FactChange[] {
  const groups = Map.groupBy(changes, ({ question }) => question.split(' ')[0] ?? '')
  const ranks = new Map(
    [...groups.values()].flatMap(group => group.map((change, rank) => [change, rank] as const)),
  )
  return changes.toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0))
}
