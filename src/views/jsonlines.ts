import { canonicalJson } from '../plan/canonical.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'
import type { View } from './view.ts'

/** Prints each run event as one line of JSON. The first event also carries the format's name and version. */
export function createJsonLinesView(
  write: (text: string) => void,
  writeNotice: (text: string) => void,
): View {
  return {
    show(event) {
      const document = event.kind === 'run-started' ? { format: 'runbook.events/1', ...event } : event
      write(`${escapeInvisibleInJson(canonicalJson(document))}\n`)
    },
    tick: () => {},
    showNotice: text => writeNotice(`${text}\n`),
    suspend: () => {},
    resume: () => {},
    end: () => Promise.resolve(),
  }
}
