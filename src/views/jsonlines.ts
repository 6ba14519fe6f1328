import { canonicalJson } from '../plan/canonical.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'
import type { View } from './view.ts'

/** Writes each event as one line of JSON; `run-started` also carries the format name. Notices go to `writeNotice`. */
export function createJsonLinesView(
  write: (text: string) => void,
  writeNotice: (text: string) => void,
): View {
  return {
    show: (event: Event) =>
      write(
        `${escapeInvisibleInJson(canonicalJson(event.kind === 'run-started' ? { format: 'runbook.events/1', ...event } : event))}\n`,
      ),
    tick: () => {},
    say: text => writeNotice(`${text}\n`),
    drop: () => {},
    take: () => {},
    end: () => Promise.resolve(),
  }
}
