import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The duration of each phase of a run in seconds, derived from the run's journal. */
export interface Phases {
  /** Startup, connecting, gathering facts and planning. */
  readonly before: number
  /** Taking the lease on every host. */
  readonly lease: number
  /** From the start of the first step to the end of the last step. */
  readonly steps: number
  /** Copying the journal to the hosts, releasing the leases and exiting. */
  readonly after: number
  /** Number of batch messages sent to hosts. */
  readonly messages: number
  readonly ops: number
}

/** Returns undefined if the folder has no journal. Times are Unix time in milliseconds. */
export function readPhases(runs: string, beganMs: number, endedMs: number): Phases | undefined {
  const file = existsSync(runs)
    ? readdirSync(runs)
        .map(name => join(runs, name, 'journal.jsonl'))
        .find(path => existsSync(path))
    : undefined
  if (file === undefined) return undefined
  const events = readFileSync(file, 'utf8')
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line) as { readonly at: string; readonly kind: string })
  const [first] = events
  const last = events.at(-1)
  if (first === undefined || last === undefined) return undefined
  const [fromMs, toMs] = [Date.parse(first.at), Date.parse(last.at)]
  const plan = join(dirname(file), 'plan.json')
  const plannedMs = existsSync(plan) ? statSync(plan).mtimeMs : fromMs
  const count = (kind: string): number => events.filter(event => event.kind === kind).length
  return {
    before: (plannedMs - beganMs) / 1000,
    lease: (fromMs - plannedMs) / 1000,
    steps: (toMs - fromMs) / 1000,
    after: (endedMs - toMs) / 1000,
    messages: count('sent-ahead'),
    ops: count('op-started'),
  }
}
