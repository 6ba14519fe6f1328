import { randomBytes } from 'node:crypto'
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import { writeAtomically } from '../../adapters/terminal/writeAtomically.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { describeVersion, packageVersion } from '../../adapters/terminal/package.ts'
import { requireSupportedPlatform } from '../../adapters/terminal/platform.ts'
import { planDigest } from '../../plan/canonical.ts'
import type { Facts } from '../../plan/fact.ts'
import type { StoredFinding } from '../../plan/finding.ts'
import { quote } from '../../plan/quote.ts'
import type { Digest, FactRef, HostName, Json, Plan } from '../../plan/step.ts'
import type { SshSpec } from '../../playbook/topology.ts'
import type { RestoreScope } from '../../procedures/restore/steps.ts'
import { type JournalContents, readJournal } from '../../run/journal.ts'
import { isAbandoned } from './abandoned.ts'
import type { MigrationOptions } from './migrationOptions.ts'
import { upgradePlan } from './upgradeRun.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { parseIdTime } from '../../plan/startTime.ts'
import { ignoreOwnFolder } from '../../adapters/terminal/gitignore.ts'
import { getInventory, nameWithInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { withItemsOfJournal } from '../../run/fold.ts'

/** Contents of run.json, which records how a run was started and how to reach its hosts, so that the run can be resumed. */
export interface RunOrigin {
  readonly format: 'runbook.run/1'
  /** Absolute path of the playbook. Files and secrets are relative to its folder. */
  readonly playbook: string
  /** The playbook's path as typed on the command line, for use in suggested commands. */
  readonly named: string
  /** The inventory file (`-i`), relative to the playbook's folder. */
  readonly inventory?: string | undefined
  readonly ssh: SshSpec
  /** Version of runbook that started the run. Absent in runs from older versions. */
  readonly tool?: string
  /** Version of runbook that started the run, including its git commit. Absent in runs of early builds. */
  readonly build?: string
  /** Ids of the runs that this run replaces or rolls back. The host locks that they left behind may be taken over. */
  readonly winds?: readonly string[]
  /** The ids of the steps in the order of their numbers on the screen. Runs of older versions are numbered in plan order. */
  readonly numbered?: readonly string[]
  readonly prune?: true
  readonly mayFail?: number
  readonly set?: readonly string[]
  /** The git branches whose approval rules the plan had to meet. Every new plan that finishes the run must meet them too. */
  readonly approvalBranches?: readonly string[]
  /** The risks that remain on the hosts after this `runbook apply`. They are saved so that a resumed run can report them too. */
  readonly risks?: readonly StoredFinding[]
  /** The command that made the plan. Undefined means `runbook apply`. */
  readonly by?: PlanCommand
  /** Fingerprints of the plan's inputs, to detect later edits. Rollbacks, migrations and runs of older versions have none. */
  readonly inputs?: PlanInputs
  /** Set by `runbook ci apply`: the merged commit, plus the inputs that a later CI job needs to reproduce the reviewed plan. */
  readonly reviewed?: {
    readonly commit: string
    readonly facts: readonly (readonly [string, Json])[]
    readonly present: SavedPlan['present']
  }
  /** Set if the run was fetched from a host, which may have forged it. The logins are therefore taken from the local playbook. */
  readonly fetched?: { readonly from: HostName; readonly hosts: Plan['hosts'] }
}

/** Fingerprints of a plan's inputs. `runbook resume` uses them to detect that the inputs were edited after a failure. */
export interface PlanInputs {
  /** Digest of the playbook and the files that it names. */
  readonly playbook: Digest
  /** The commit that each git branch pointed to at planning time. */
  readonly branches: readonly { readonly ref: FactRef; readonly commit: string }[]
}

/** The command that started a run, with its arguments. `runbook apply` has no entry here. */
export type PlanCommand =
  /** 'converge' is the stage of `runbook repair` that sets up what is missing. */
  | { readonly verb: 'reset' | 'converge' }
  | { readonly verb: 'collect'; readonly untagged?: true }
  /** Gets a host ready to read the restic repository. */
  | { readonly verb: 'fetch' }
  | { readonly verb: 'recover'; readonly recipe: string }
  /**
   * Creates the backup whose name is `set`. If `trial` is given, the run instead test-restores data from that backup: the volumes
   * listed in `trial`, and the services listed in `services`.
   */
  | {
      readonly verb: 'backup'
      readonly set: string
      readonly trial?: readonly string[]
      readonly services?: readonly string[]
    }
  /** If the backup belongs to another playbook, `from` is that playbook's absolute path. */
  | { readonly verb: 'restore'; readonly set: string; readonly only?: RestoreScope; readonly from?: string }
  | {
      readonly verb: 'migrate'
      readonly way: 'cutover' | 'back'
      readonly to: string
      readonly options?: MigrationOptions
    }

export const getVerb = ({ by: command }: RunOrigin) => command?.verb ?? 'apply'

export const listReplacedRunIds = ({ winds: ids }: Partial<RunOrigin>): readonly string[] => ids ?? []

export function suggestCommandAfterRun(origin: Pick<RunOrigin, 'by' | 'named'>): string {
  return formatCommand({ verb: origin.by?.verb === 'reset' ? 'apply' : 'status', file: origin.named })
}

/** Returns the command to suggest after a rollback. It omits the run's `--set` values, since the rollback has reverted them. */
export function suggestCommandAfterRollback({ named }: Pick<RunOrigin, 'named'>): string {
  return formatCommand({ verb: 'status', file: named, omitsSet: true })
}

/** Folder of one run, with plan.json, run.json and journal.jsonl. The folder contains no secrets. */
export interface RunFolder {
  readonly id: string
  readonly folder: string
  readonly journal: string
}

export interface StoredRun {
  readonly at: RunFolder
  readonly plan: Plan
  readonly origin: RunOrigin
  readonly past: JournalContents
}

export type StartedRun = Pick<StoredRun, 'at' | 'plan' | 'origin'>
export type RunWithJournal = Pick<StoredRun, 'at' | 'plan' | 'past'>
export type PlanWithOrigin = Pick<StoredRun, 'plan' | 'origin'>

/** Formats a run as a command-line argument, adding `--runs-dir` unless the run is in the default folder. */
export function formatRunArgument({ id, folder }: RunFolder, cwd: string): string {
  const runsDir = dirname(folder)
  return runsDir === resolve(cwd, RUNS_DIR) ? id : `${id} --runs-dir ${quote(runsDir)}`
}

/**
 * Creates the folder of a new run, with plan.json and run.json. Removes the folder again if writing fails.
 * @param facts what the plan was compiled from, without secrets; stored as facts.json
 */
export function createRunFolder(
  runsDir: string,
  plan: Plan,
  origin: RunOrigin,
  nowMs: number,
  inputs?: PlanInputs,
  facts?: Facts,
): RunFolder {
  let runFolder: RunFolder | undefined
  try {
    runFolder = locateRunFolder(runsDir, createIdFolder(runsDir, plan.name, nowMs))
    writeJson(join(runFolder.folder, 'plan.json'), plan)
    // facts.json is not flushed to disk, because a resume works without it.
    if (facts)
      writeFileSync(join(runFolder.folder, 'facts.json'), JSON.stringify([...facts]), { mode: 0o600 })
    const stampedOrigin = { ...origin, tool: packageVersion(), build: describeVersion(), inputs }
    writeJson(join(runFolder.folder, 'run.json'), stampedOrigin)
    return runFolder
  } catch (error) {
    if (runFolder !== undefined) discardRun(runFolder)
    throw createSaveError(runsDir, error)
  }
}

/** Reads the facts that a run's plan was compiled from. Returns undefined if they are missing or unreadable. */
export function readPlanningFacts({ folder }: RunFolder): Facts | undefined {
  return undefinedOnError(
    () => new Map(JSON.parse(readFileSync(join(folder, 'facts.json'), 'utf8')) as [string, Json][]),
  )
}

function createSaveError(runsDir: string, error: unknown): CommandError {
  return new CommandError(
    'usage',
    `cannot save the run in ${runsDir}: ${(error as Error).message}`,
    'nothing was changed; free some disk space or fix the permissions, or choose another folder with --runs-dir',
  )
}

export function readRunFiles({ folder }: RunFolder): { readonly plan: string; readonly run: string } {
  const file = (name: string): string => readFileSync(join(folder, name), 'utf8')
  return { plan: file('plan.json'), run: file('run.json') }
}

export function discardRun({ folder, journal }: RunFolder): void {
  if (!existsSync(journal)) rmSync(folder, { recursive: true, force: true })
}

/**
 * Saves a run that was downloaded from a host. If this machine already has a longer journal of that run, keeps that journal.
 * @throws CommandError if the two journals diverge, or if writing fails
 */
export function storeFetchedRun(
  runsDir: string,
  id: string,
  files: { readonly plan: Plan; readonly origin: RunOrigin; readonly journal: Uint8Array },
): void {
  const runFolder = locateRunFolder(runsDir, id)
  const journal = Buffer.from(files.journal)
  const isNew = !existsSync(runFolder.journal)
  const localJournal = isNew ? Buffer.alloc(0) : readFileSync(runFolder.journal)
  const shorter = Math.min(localJournal.length, journal.length)
  if (!localJournal.subarray(0, shorter).equals(journal.subarray(0, shorter)))
    throw new CommandError(
      'usage',
      `run ${id} exists on this machine too, and its journal differs from the host's copy`,
      `runbook resume ${id} continues the local run; to use the host's copy, choose another --runs-dir`,
    )
  try {
    mkdirSync(runFolder.folder, { recursive: true, mode: 0o700 })
    ignoreOwnFolder(runsDir)
    // Write the journal first, because a run without a journal counts as never started.
    if (isNew || journal.length > localJournal.length) writeAtomically(runFolder.journal, journal, 0o600)
    for (const [name, content] of Object.entries({ 'plan.json': files.plan, 'run.json': files.origin })) {
      const path = join(runFolder.folder, name)
      if (isNew || !existsSync(path)) writeJson(path, content)
    }
  } catch (error) {
    throw createSaveError(runsDir, error)
  }
}

/** Lists the ids of all started runs, oldest first. */
export function listRunIds(runsDir: string): readonly string[] {
  if (!existsSync(runsDir)) return []
  try {
    return readdirSync(runsDir)
      .filter(name => existsSync(join(runsDir, name, 'journal.jsonl')))
      .sort()
  } catch (error) {
    throw new CommandError(
      'usage',
      `the runs in ${runsDir} cannot be read: ${(error as Error).message}`,
      'run this as the user who started those runs, or choose another folder with --runs-dir',
    )
  }
}

/** Loads the run with this id, or else the newest run. A run that was killed before it wrote a journal has no events. */
export function loadRun(runsDir: string, id: string | undefined): StoredRun {
  const chosen = id ?? findDefaultRunId(runsDir)
  if (chosen === undefined)
    throw new CommandError(
      'usage',
      `there is no run in ${runsDir}`,
      'runs are stored under the directory where apply was started: change to that directory, or pass --runs-dir. `resume` and `abandon` also fetch a run with --from-host HOST FILE',
    )
  const runFolder = locateRunFolder(runsDir, chosen)
  if (!existsSync(runFolder.journal) && !existsSync(join(runFolder.folder, 'plan.json'))) {
    const recentIds = listRunIds(runsDir).slice(-5).reverse().join(', ')
    throw new CommandError(
      'usage',
      `there is no run '${chosen}' in ${runsDir}`,
      `${recentIds === '' ? '' : `runs, the newest first: ${recentIds}; `}if the run began on another machine or in another folder, fetch it from a host: runbook resume --from-host HOST FILE`,
    )
  }
  const plan = readJsonOfFormat(join(runFolder.folder, 'plan.json'), 'runbook.plan/1') as Plan
  const origin = readJsonOfFormat(join(runFolder.folder, 'run.json'), 'runbook.run/1') as RunOrigin
  const past = existsSync(runFolder.journal) ? readRunJournal(runFolder) : { events: [], bytes: 0, last: '' }
  const firstEvent = past.events[0]
  if (firstEvent?.kind === 'run-started' && firstEvent.plan !== planDigest(plan))
    throw new CommandError(
      'refused',
      `${join(runFolder.folder, 'plan.json')} was changed after run ${chosen} began: its digest does not match the journal`,
      'restore the original file, or fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  return {
    at: runFolder,
    plan: withItemsOfJournal(upgradePlan(plan), past.events),
    origin: upgradeOrigin(origin),
    past,
  }
}

/** Early versions stored a migration's `--except` beside its other options. */
function upgradeOrigin(origin: RunOrigin): RunOrigin {
  if (origin.by?.verb !== 'migrate' || !('except' in origin.by)) return origin
  const { except, ...by } = origin.by
  return { ...origin, by: { ...by, options: { ...by.options, except: String(except) } } }
}

/**
 * Loads the run that a new run replaces or rolls back. That run's id is first in the list, before any earlier rollback attempts.
 */
export function loadReplacedRun(runsDir: string, [id]: readonly string[] = []): StoredRun | undefined {
  return id === undefined ? undefined : loadRun(runsDir, id)
}

export function findReplacingRun({ id, folder }: RunFolder): string | undefined {
  const runsDir = dirname(folder)
  return listRunIds(runsDir).find(
    other => other !== id && listReplacedRunIds(readOriginIfIntact(runsDir, other) ?? {}).includes(id),
  )
}

export function requireWritableJournal({ id, folder, journal }: RunFolder): void {
  try {
    accessSync(journal, constants.W_OK)
  } catch (error) {
    throw new CommandError(
      'usage',
      `run ${id} cannot be resumed in ${folder}: ${(error as Error).message}`,
      'nothing was changed; resume as the user who started the run, or fetch a copy: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  }
}

const RECENT_RUNS_TO_SEARCH = 50

/** Returns the id of the newest run. Throws if another playbook has an unfinished run, since the user may mean that one. */
export function findDefaultRunId(
  runsDir: string,
  mayBeMeant: (id: string) => boolean = () => true,
): string | undefined {
  const startedIds = new Set(listRunIds(runsDir))
  const all = existsSync(runsDir) ? readdirSync(runsDir).sort() : []
  const ids = all.filter(id => startedIds.has(id) || existsSync(join(runsDir, id, 'run.json')))
  const latestByPlaybook = new Map<string, string>()
  for (const id of ids.slice(-RECENT_RUNS_TO_SEARCH)) {
    const { playbook, inventory } = readOriginIfIntact(runsDir, id) ?? {}
    if (playbook !== undefined) latestByPlaybook.set(JSON.stringify([playbook, inventory]), id)
  }
  const chosen = ids.at(-1)
  const others = [...latestByPlaybook.values()].filter(
    id => id !== chosen && !isRunDoneAbandonedOrUnreadable(locateRunFolder(runsDir, id)) && mayBeMeant(id),
  )
  if (chosen === undefined || others.length === 0) return chosen
  const named = others.reverse().map(id => {
    const { playbook = '', inventory } = readOriginIfIntact(runsDir, id) ?? {}
    return `${id} (${nameWithInventory(basename(playbook), inventory)})`
  })
  throw new CommandError(
    'usage',
    `which run is meant? ${chosen} is the newest, but other playbooks have unfinished runs: ${named.join(', ')}`,
    'nothing was done; pass the id of the run; `runbook abandon RUN` discards a run that you no longer need',
  )
}

export function listRecentRunsOfPlaybook(runsDir: string, playbook: string): readonly string[] {
  const recentIds = listRunIds(runsDir).slice(-RECENT_RUNS_TO_SEARCH)
  return recentIds.filter(id => isRunOfPlaybook(readOriginIfIntact(runsDir, id), playbook))
}

/** True if a run used the playbook at the absolute `path`, and the same inventory file as the current command. */
export function isRunOfPlaybook(origin: Partial<RunOrigin> | undefined, path: string): boolean {
  return origin?.playbook === path && origin.inventory === getInventory(path)
}

/** Returns undefined for a damaged run.json, so that it does not block commands on other runs. */
export function readOriginIfIntact(runsDir: string, id: string): Partial<RunOrigin> | undefined {
  return undefinedOnError(() => readJsonObject(join(runsDir, id, 'run.json')) as Partial<RunOrigin>)
}

function isRunDoneAbandonedOrUnreadable(runFolder: RunFolder): boolean {
  if (isAbandoned(runFolder)) return true
  try {
    const last = readJournal(runFolder.journal).events.at(-1)
    return last?.kind === 'run-ended' && last.outcome === 'done'
  } catch {
    return true
  }
}

export function readRunJournal({ id, journal }: RunFolder): JournalContents {
  try {
    return readJournal(journal)
  } catch (error) {
    throw new CommandError(
      'refused',
      `the journal of run ${id} cannot be trusted: ${(error as Error).message}`,
      'fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  }
}

export function locateRunFolder(runsDir: string, id: string): RunFolder {
  const folder = resolve(runsDir, id)
  return { id, folder, journal: join(folder, 'journal.jsonl') }
}

function writeJson(path: string, content: object): void {
  writeAtomically(path, `${JSON.stringify(content, null, 1)}\n`, 0o600)
}

function readJsonObject(path: string): { readonly format?: unknown } {
  try {
    const content = JSON.parse(readFileSync(path, 'utf8')) as unknown
    if (typeof content === 'object' && content !== null) return content
    throw new Error('it is not a JSON object')
  } catch (error) {
    const help = 'fetch the run from a host: runbook resume --from-host HOST FILE --runs-dir elsewhere'
    throw new CommandError('refused', `${path} cannot be read: ${(error as Error).message}`, help)
  }
}

function readJsonOfFormat(path: string, format: string): unknown {
  const content = readJsonObject(path)
  if (content.format !== format)
    throw new CommandError(
      'usage',
      `${path} has the format ${String(content.format)}, but this version reads ${format}`,
      'use the version of runbook that wrote it',
    )
  return content
}

export const toIdLabel = (name: string): string => name.replaceAll(/[^A-Za-z0-9._-]/g, '-')

/** Creates a private folder for a run or drill, and returns its name, which serves as the id: '20260102-150405-dtr-ha-1c07e'. */
export function createIdFolder(parentFolder: string, label: string, nowMs: number): string {
  requireSupportedPlatform()
  mkdirSync(parentFolder, { recursive: true, mode: 0o700 })
  ignoreOwnFolder(parentFolder)
  // Ids must sort by time, so never use a timestamp before that of the newest id, even if the clock was set back.
  const newestMs = Math.max(...readdirSync(parentFolder).map(parseIdTime))
  const stamp = new Date(newestMs >= nowMs + 1000 ? newestMs + 1000 : nowMs)
    .toISOString()
    .slice(0, 19)
    .replaceAll(/[-:]/g, '')
    .replace('T', '-')
  const name = `${stamp}-${toIdLabel(label)}-`
  for (;;) {
    const number = readdirSync(parentFolder).filter(other => other.startsWith(name)).length + 1
    // Add random digits, so that two machines that start a run in the same second get different ids. With equal ids, a host
    // would confuse the commands of the two runs.
    const id = `${name}${number}${randomBytes(2).toString('hex')}`
    try {
      mkdirSync(join(parentFolder, id), { mode: 0o700 })
      return id
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}
