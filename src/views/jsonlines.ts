import { canonical } from '../plan/canonical.ts'
import { visibleJson } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'
import type { View } from './view.ts'

/** Writes each event as one line of JSON; `run-started` also carries the format name. Notices go to `writeNotice`. */
export function jsonLines(write: (text: string) => void, writeNotice: (text: string) => void): View {
  return {
    show: (event: Event) =>
      write(
        `${visibleJson(canonical(event.kind === 'run-started' ? { format: 'runbook.events/1', ...event } : event))}\n`,
      ),
    tick: () => {},
    say: text => writeNotice(`${text}\n`),
    drop: () => {},
    take: () => {},
    end: () => Promise.resolve(),
  }
}
