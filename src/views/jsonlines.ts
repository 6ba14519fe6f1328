import { canonicalJson } from '../plan/canonical.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'
import type { View } from './view.ts'

/** Prints each run event as one line of JSON. The first event also carries the format's name and version. */
export function createJsonLinesView(
  write: (text: string) => void,
  writeNotice: (text: string) => void,
): View {
  return {
    show(event) {
      write(`${escapeInvisibleInJson(canonicalJson(toDocument(event)))}\n`)
    },
    tick: () => {},
    showNotice: text => writeNotice(`${text}\n`),
    suspend: () => {},
    resume: () => {},
    end: () => Promise.resolve(),
  }
}

function toDocument(event: Event): object {
  if (event.kind === 'run-started') return { format: 'runbook.events/1', ...event }
  if (event.kind !== 'run-ended') return event
  const { shownAs, ...ending } = event
  return { ...ending, outcome: shownAs ?? ending.outcome }
}
