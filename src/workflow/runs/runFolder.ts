import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { digest } from '../../plan/canonical.ts'
import { quote } from '../../plan/quote.ts'
import type { Digest, FactRef, Plan } from '../../plan/step.ts'
import type { SshSpec } from '../../playbook/topology.ts'
import { type Past, readJournal } from '../../run/journal.ts'
import { Quit } from '../terminal/exit.ts'
import { requireJournals } from '../terminal/platform.ts'
import { RUNS_DIR } from '../terminal/options.ts'
import { packageVersion } from '../terminal/package.ts'

/** What a run needs beside its plan to be gone on with: where it came from, and how its hosts are reached. */
export interface Origin {
  readonly format: 'runbook.run/1'
  /** Absolute path of the playbook: files and secrets are relative to its folder. */
  readonly playbook: string
  /** As it was named, for what to type next. */
  readonly named: string
  readonly ssh: SshSpec
  /** The version of runbook that began it. Absent in runs of versions that did not note it. */
  readonly tool?: string
  /** Runs that this one winds up: their interrupted leases are its own to take. */
  readonly winds?: readonly string[]
  /** What left the playbook was to be taken out. */
  readonly prune?: true
  /** As it was said by `--may-fail`. */
  readonly mayFail?: number
  /** Values in place of the playbook's, as 'NAME=VALUE'. */
  readonly set?: readonly string[]
  /** What its plan was made by. Absent: `apply`. */
  readonly by?: Maker
  /** Absent in rollbacks, in migrations, and in runs of versions that did not note it. */
  readonly inputs?: PlanInputs
}

/** The inputs of a plan that people change after a failure. */
export interface PlanInputs {
  /** Digest of the playbook with the files that it names. */
  readonly playbook: Digest
  /** The commit that each git branch was at. */
  readonly branches: readonly { readonly ref: FactRef; readonly commit: string }[]
}

/** A command that makes plans of its own from a playbook, with what it was told. */
export type Maker =
  | { readonly verb: 'reset' | 'collect' }
  | { readonly verb: 'recover'; readonly recipe: string }
  | { readonly verb: 'backup' | 'restore'; readonly set: string }
  | {
      readonly verb: 'migrate'
      readonly way: 'cutover' | 'back'
      readonly to: string
      readonly except?: string
    }

/** What to type when a run is done. */
export function nextAfter({ by, named }: Pick<Origin, 'by' | 'named'>): string {
  switch (by?.verb) {
    case 'reset':
      return `runbook apply ${quote(named)}`
    case 'backup':
      return `runbook backup list ${quote(named)}`
    default:
      return `runbook status ${quote(named)}`
  }
}

/** One run's folder: plan.json, run.json, journal.jsonl. Nothing in it is secret. */
export interface RunFolder {
  readonly id: string
  readonly folder: string
  readonly journal: string
}

/** A run read back. */
export interface Kept {
  readonly at: RunFolder
  readonly plan: Plan
  readonly origin: Origin
  readonly past: Past
}

/** A run as it is named in a command that is typed in `cwd`: with its folder, unless that is the usual one. */
export function typedRun({ id, folder }: RunFolder, cwd: string): string {
  const runsDir = dirname(folder)
  return runsDir === resolve(cwd, RUNS_DIR) ? id : `${id} --runs-dir ${quote(runsDir)}`
}

/** A folder for a new run, with what a resume needs. @throws Quit when it cannot be written: nothing is left of it */
export function newRun(
  runsDir: string,
  plan: Plan,
  origin: Origin,
  nowMs: number,
  inputs?: PlanInputs,
): RunFolder {
  let place: RunFolder | undefined
  try {
    place = at(runsDir, freshFolder(runsDir, plan.name, nowMs))
    write(join(place.folder, 'plan.json'), plan)
    write(join(place.folder, 'run.json'), { ...origin, tool: packageVersion(), inputs })
    return place
  } catch (error) {
    if (place !== undefined) discardRun(place)
    throw unkept(runsDir, error)
  }
}

function unkept(runsDir: string, error: unknown): Quit {
  return new Quit(
    'usage',
    `no run can be kept in ${runsDir}: ${(error as Error).message}`,
    'nothing was changed; make room there, or name another folder with --runs-dir',
  )
}

/** The files of a run that are copied to hosts beside its journal. */
export function filesOf({ folder }: RunFolder): { readonly plan: string; readonly run: string } {
  const file = (name: string): string => readFileSync(join(folder, name), 'utf8')
  return { plan: file('plan.json'), run: file('run.json') }
}

/** Takes the folder of a run away that never began. */
export function discardRun({ folder, journal }: RunFolder): void {
  if (!existsSync(journal)) rmSync(folder, { recursive: true, force: true })
}

/**
 * Puts a run here that was fetched from elsewhere. A run that is here already is kept when it got further.
 * @throws Quit when the two are not the same run, or it cannot be written
 */
export function adoptRun(
  runsDir: string,
  id: string,
  files: { readonly plan: Plan; readonly origin: Origin; readonly journal: Uint8Array },
): void {
  const place = at(runsDir, id)
  const journal = Buffer.from(files.journal)
  const isNew = !existsSync(place.journal)
  const here = isNew ? Buffer.alloc(0) : readFileSync(place.journal)
  const shorter = Math.min(here.length, journal.length)
  if (!here.subarray(0, shorter).equals(journal.subarray(0, shorter)))
    throw new Quit(
      'usage',
      `run ${id} is here already and went another way than its copy`,
      `runbook resume ${id} goes on with the one here; or name another --runs-dir`,
    )
  try {
    mkdirSync(place.folder, { recursive: true, mode: 0o700 })
    // First of all: a run without a journal would count as one that never began.
    if (isNew || journal.length > here.length) put(place.journal, journal)
    for (const [name, content] of [
      ['plan.json', files.plan],
      ['run.json', files.origin],
    ] as const) {
      const path = join(place.folder, name)
      if (isNew || !existsSync(path)) write(path, content)
    }
  } catch (error) {
    throw unkept(runsDir, error)
  }
}

/** All runs here, the newest last. @throws Quit when the folder cannot be read: another user's, where runbook was once begun by sudo */
export function runIds(runsDir: string): readonly string[] {
  if (!existsSync(runsDir)) return []
  try {
    return readdirSync(runsDir)
      .filter(name => existsSync(join(runsDir, name, 'journal.jsonl')))
      .sort()
  } catch (error) {
    throw new Quit(
      'usage',
      `the runs in ${runsDir} cannot be read: ${(error as Error).message}`,
      'be the user who began them, or name another folder with --runs-dir',
    )
  }
}

/**
 * The run of that id, else the newest one. One that was killed before its first record has no past, and may hold hosts all the same.
 * @throws Quit when there is none, its files cannot be read, or none was named and it could be that of another playbook
 */
export function keptRun(runsDir: string, id: string | undefined): Kept {
  const chosen = id ?? newest(runsDir)
  if (chosen === undefined)
    throw new Quit(
      'usage',
      `there is no run in ${runsDir}`,
      'runs are kept in the folder where apply was typed: go there, or name them with --runs-dir',
    )
  const place = at(runsDir, chosen)
  if (!existsSync(place.journal) && !existsSync(join(place.folder, 'plan.json'))) {
    const newest = runIds(runsDir).slice(-5).reverse().join(', ')
    throw new Quit(
      'usage',
      `there is no run '${chosen}' in ${runsDir}`,
      newest === '' ? undefined : `runs, the newest first: ${newest}`,
    )
  }
  const plan = read(join(place.folder, 'plan.json'), 'runbook.plan/1') as Plan
  const origin = read(join(place.folder, 'run.json'), 'runbook.run/1') as Origin
  const past = existsSync(place.journal) ? pastOf(place) : { events: [], bytes: 0, last: '' }
  const begun = past.events[0]
  if (begun?.kind === 'run-started' && begun.plan !== digest(plan))
    throw new Quit(
      'refused',
      `${join(place.folder, 'plan.json')} was changed after run ${chosen} began: its digest is not the journal's`,
      'put it back, or fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  return { at: place, plan, origin, past }
}

/** So many runs back one that is not over may be meant. */
const MEANT = 50

/** The newest run, also one that was killed before its first record. @throws Quit when runs of other playbooks are not over either */
function newest(runsDir: string): string | undefined {
  const began = new Set(runIds(runsDir))
  const all = existsSync(runsDir) ? readdirSync(runsDir).sort() : []
  const ids = all.filter(id => began.has(id) || existsSync(join(runsDir, id, 'run.json')))
  const last = new Map<string, string>()
  for (const id of ids.slice(-MEANT)) {
    try {
      const { playbook } = parsed(join(runsDir, id, 'run.json')) as Partial<Origin>
      if (playbook !== undefined) last.set(playbook, id)
    } catch {
      // Damage to another run's folder is for whoever needs that one.
    }
  }
  const chosen = ids.at(-1)
  const others = [...last].filter(([, id]) => id !== chosen && !isOver(at(runsDir, id)))
  if (chosen === undefined || others.length === 0) return chosen
  const named = others.map(([playbook, id]) => `${id} (${basename(playbook)})`).reverse()
  throw new Quit(
    'usage',
    `which run is meant? ${chosen} is the newest, and of other playbooks not over: ${named.join(', ')}`,
    'nothing was done; name the one that is meant; `runbook abandon RUN` gives one up',
  )
}

/** Done, or given up by a person. */
function isOver({ folder, journal }: RunFolder): boolean {
  if (existsSync(join(folder, GIVEN_UP))) return true
  try {
    const last = readJournal(journal).events.at(-1)
    return last?.kind === 'run-ended' && last.outcome === 'done'
  } catch {
    return true
  }
}

/** Beside the journal of a run that a person gave up. */
const GIVEN_UP = 'given-up'

/** Notes that nobody is going to ask for it any more without naming it. */
export function giveUp({ folder }: RunFolder): void {
  try {
    writeFileSync(join(folder, GIVEN_UP), '', { mode: 0o600 })
  } catch {
    // It was another user's: then it is asked which run is meant.
  }
}

/** What a run's journal says by now. @throws Quit when it is damaged or was changed after it was written */
export function pastOf({ id, journal }: RunFolder): Past {
  try {
    return readJournal(journal)
  } catch (error) {
    throw new Quit(
      'refused',
      `the journal of run ${id} cannot be trusted: ${(error as Error).message}`,
      'fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  }
}

function at(runsDir: string, id: string): RunFolder {
  const folder = resolve(runsDir, id)
  return { id, folder, journal: join(folder, 'journal.jsonl') }
}

function write(path: string, content: object): void {
  put(path, `${JSON.stringify(content, null, 1)}\n`)
}

/** Whole or not at all, whenever we are killed. */
function put(path: string, content: string | Uint8Array): void {
  const part = `${path}.part`
  writeFileSync(part, content, { mode: 0o600, flush: true })
  renameSync(part, path)
}

export function parsed(path: string): { readonly format?: unknown } {
  try {
    const content = JSON.parse(readFileSync(path, 'utf8')) as unknown
    if (typeof content === 'object' && content !== null) return content
    throw new Error('it is no object')
  } catch (error) {
    const help = 'fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere'
    throw new Quit('refused', `${path} cannot be read: ${(error as Error).message}`, help)
  }
}

function read(path: string, format: string): unknown {
  const content = parsed(path)
  if (content.format !== format)
    throw new Quit(
      'usage',
      `${path} is not ${format} but ${String(content.format)}`,
      'use the version of runbook that wrote it',
    )
  return content
}

/**
 * Makes a folder for one run or drill, for the owner only.
 * @returns its name, which is the id: '20260102-150405-dtr-ha-1c07e'. Ids of one folder sort by time, and have a number for those of one
 * second; after a clock was set back they go on from the newest. The rest is random: hosts know effects by this id, and another machine may
 * start the same in the same second.
 */
export function freshFolder(within: string, what: string, nowMs: number): string {
  requireJournals()
  mkdirSync(within, { recursive: true, mode: 0o700 })
  const newestMs = Math.max(...readdirSync(within).map(timeOf))
  const stamp = new Date(newestMs >= nowMs + 1000 ? newestMs + 1000 : nowMs)
    .toISOString()
    .slice(0, 19)
    .replaceAll(/[-:]/g, '')
    .replace('T', '-')
  const name = `${stamp}-${what.replaceAll(/[^A-Za-z0-9._-]/g, '-')}-`
  for (;;) {
    const number = readdirSync(within).filter(other => other.startsWith(name)).length + 1
    const id = `${name}${number}${randomBytes(2).toString('hex')}`
    try {
      mkdirSync(join(within, id), { mode: 0o700 })
      return id
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}

/** When a run or drill of that id began; long ago for other names. */
function timeOf(id: string): number {
  const [, year, month, day, hour, minute, second] = /^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)-/.exec(id) ?? []
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`) || 0
}
