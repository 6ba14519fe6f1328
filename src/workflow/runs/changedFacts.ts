import type { Facts } from '../../plan/fact.ts'
import { diffFacts, formatFactChange } from '../../plan/factChanges.ts'

/** Formats one line for each fact that changed, with the host, the old value and the new value. */
export function formatChangedFacts(before: Facts, after: Facts): readonly string[] {
  const changes = diffFacts(before, after)
  return [
    ...changes.slice(0, MAX_SHOWN).map(change => `  ${formatFactChange(change)}`),
    ...(changes.length > MAX_SHOWN ? [`  ... and ${changes.length - MAX_SHOWN} more`] : []),
  ]
}

const MAX_SHOWN = 20
