import type { Facts } from '../../plan/fact.ts'
import { diffFacts, formatFactChange } from '../../plan/factChanges.ts'
import { limitLines } from '../../views/lists.ts'

export function formatChangedFacts(before: Facts, after: Facts): readonly string[] {
  return limitLines(diffFacts(before, after).map(change => `  ${formatFactChange(change)}`))
}
