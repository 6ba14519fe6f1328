import type { Facts } from '../../plan/fact.ts'
import { moved, movedLine } from '../../plan/moved.ts'

/** Formats one line for each fact that changed, with the host, the old value and the new value. */
export function movedLines(before: Facts, after: Facts): readonly string[] {
  const changes = moved(before, after)
  return [
    ...changes.slice(0, MOST_SHOWN).map(change => `  ${movedLine(change)}`),
    ...(changes.length > MOST_SHOWN ? [`  ... and ${changes.length - MOST_SHOWN} more`] : []),
  ]
}

const MOST_SHOWN = 20
