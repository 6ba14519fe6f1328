// Accounts for every second of a repair, by its calls to hosts and its journals.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Event } from '../../src/run/event.ts'
import { readJournal } from '../../src/run/journal.ts'
import type { TracedCall } from '../../src/workflow/observe/traceCalls.ts'

/** If several things go on at once, the moment counts for the first of them. */
const KINDS = [
  'work on hosts',
  'waits for conditions',
  'controller',
  'queries',
  'dead machines',
  'pauses',
] as const
type Kind = (typeof KINDS)[number]
const IDLE_KINDS: readonly Kind[] = ['waits for conditions', 'dead machines', 'pauses']
/** The query that mounts an export. It takes this long only if the server is dead. */
const MOUNT = { name: 'runbook-storage-remains', deadAfterMs: 1900 }
const SMALLEST_SHOWN_SECONDS = 0.3

interface Period {
  readonly fromMs: number
  readonly toMs: number
}

export interface Span extends Period {
  readonly kind: Kind
  readonly name: string
}

/** Spans that follow each other without a gap. */
export type Profile = readonly Span[]

function toSpan({ host, method, names, hasFailed, fromMs, toMs }: TracedCall): Span {
  const named = (kind: Kind, name: string): Span => ({ kind, name, fromMs, toMs })
  if (method === 'connect') return hasFailed ? named('dead machines', host) : named('queries', 'logins')
  if (method === 'probe' && names.includes(MOUNT.name) && toMs - fromMs > MOUNT.deadAfterMs)
    return named('dead machines', 'the export')
  if (method === 'probe')
    return named('queries', names.length > 3 ? 'many in one message' : [...new Set(names)].join())
  if (method === 'hold') return named('pauses', 'long polls')
  const isWork = ['exec', 'write', 'batch', 'read', 'stream', 'take'].includes(method)
  return named(isWork ? 'work on hosts' : 'queries', names[0] ?? method)
}

/** A step waits from its event `waiting` until its next event. */
function listWaits(events: readonly Event[]): readonly Span[] {
  return events.flatMap((event, at) => {
    if (event.kind !== 'waiting') return []
    const next = events.slice(at + 1).find(later => 'step' in later && later.step === event.step)
    const [fromMs, toMs] = [Date.parse(event.at), Date.parse((next ?? event).at)]
    return { kind: 'waits for conditions' as const, name: `${event.step}: ${event.for.fact}`, fromMs, toMs }
  })
}

/** Gives each moment of `whole` to one of the spans that cover it, or else to the pauses. */
export function divideTime(whole: Period, spans: readonly Span[]): Profile {
  const ranked = spans.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind))
  const borders = [...new Set([whole, ...spans].flatMap(({ fromMs, toMs }) => [fromMs, toMs]))]
    .filter(ms => ms >= whole.fromMs && ms <= whole.toMs)
    .sort((a, b) => a - b)
  return borders.slice(1).map((toMs, i) => {
    const fromMs = borders[i] ?? toMs
    const owner = ranked.find(span => span.fromMs <= fromMs && span.toMs >= toMs)
    return { kind: owner?.kind ?? 'pauses', name: owner?.name ?? 'timers, disks and stores', fromMs, toMs }
  })
}

/** Returns undefined for a build that does not publish its calls. */
export function readProfile(traceFile: string, runs: string): Profile | undefined {
  if (!existsSync(traceFile) || !existsSync(runs)) return undefined
  const { whole, calls, busy } = JSON.parse(readFileSync(traceFile, 'utf8')) as {
    readonly whole: Period
    readonly calls: readonly TracedCall[]
    readonly busy: readonly Period[]
  }
  if (calls.length === 0) return undefined
  const waits = readdirSync(runs, { recursive: true, encoding: 'utf8' })
    .filter(path => path.endsWith('journal.jsonl'))
    .flatMap(path => listWaits(readJournal(join(runs, path)).events))
  const start = { fromMs: whole.fromMs, toMs: busy[0]?.toMs ?? whole.fromMs }
  const own = [start, ...busy].map((period): Span => ({ ...period, kind: 'controller', name: 'main thread' }))
  return divideTime(whole, [...calls.map(toSpan), ...waits, ...own])
}

const sumSeconds = (spans: Profile): number =>
  spans.reduce((sum, one) => sum + one.toMs - one.fromMs, 0) / 1000

export function measureIdleShare(profile: Profile): number {
  return sumSeconds(profile.filter(({ kind }) => IDLE_KINDS.includes(kind))) / sumSeconds(profile)
}

/** Lists the seconds of each kind, with its largest parts. */
export function describeSeconds(profile: Profile): string {
  const lines = KINDS.map(kind => {
    const spans = profile.filter(span => span.kind === kind)
    const parts = [...Map.groupBy(spans, span => span.name)]
      .map(([name, named]) => ({ name, seconds: sumSeconds(named) }))
      .filter(({ seconds }) => seconds >= SMALLEST_SHOWN_SECONDS)
      .sort((a, b) => b.seconds - a.seconds)
      .map(({ name, seconds }) => `${name} ${seconds.toFixed(1)}`)
    return `${sumSeconds(spans).toFixed(1).padStart(7)} s ${kind}: ${parts.join('; ')}`
  })
  return lines.join('\n')
}
