import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { getFindingDoc } from '../findings/registry.ts'
import { createDiagnostic, sortDiagnostics } from '../playbook/diagnostic.ts'
import type { TeamFile } from '../playbook/generated/team.gen.ts'
import { findLineStarts } from '../playbook/lines.ts'
import { readText } from '../playbook/read.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../playbook/renderDiagnostics.ts'
import type { Schema } from '../playbook/schemaAt.ts'
import { describeSchemaErrors } from '../playbook/shape.ts'
import { parseYaml } from '../playbook/yaml.ts'
import { isAncestor, readCommittedFile, tryGitCommand, resolveCommit } from '../workflow/approvals/git.ts'
import { parseCron } from './cron.ts'
import schema from '../../schemas/team.schema.json' with { type: 'json' }
import validate from '../playbook/generated/validateTeam.gen.js'

export const TEAM_FILE = 'team.yml'

export interface Schedule {
  readonly name: string
  /** When to run, as a cron expression. */
  readonly at: string
  readonly does: 'status' | 'drift' | 'readiness' | 'drill' | 'drills' | 'backup'
  /** The path of a playbook, a drill or a folder of drills. */
  readonly file: string
  readonly inventory?: string
}

/**
 * Formats a playbook and its inventory for display, as in 'app.yml -i production.yml'. Both paths are relative to the worker's
 * folder.
 */
export function nameTarget({
  file,
  inventory,
}: {
  readonly file: string
  readonly inventory?: string | undefined
}): string {
  return inventory === undefined ? file : `${file} -i ${inventory}`
}

/** Copies the fields that define a schedule, and drops any extra fields that were stored with it in the database. */
export function toSchedule({ name, at, does, file, inventory }: Schedule): Schedule {
  return { name, at, does, file, ...(inventory !== undefined && { inventory }) }
}

export interface Commit {
  readonly hash: string
  readonly atSeconds: number
}

/** Where a worker read team.yml from: a Git commit, or an uncommitted file in a local folder. */
export type SettingsSource =
  | {
      readonly commit: Commit
      readonly isSameOrNewerThan: (other: Commit) => boolean
      /** Schedules that are in the worker's local copy of team.yml, but are not committed yet. */
      readonly local?: { readonly folder: string; readonly schedules: readonly Schedule[] }
    }
  | { readonly folder: string }

export interface TeamSettings {
  readonly tell?: TeamFile['tell']
  readonly link?: string
  readonly metrics?: string
  readonly schedules: readonly Schedule[]
  readonly source: SettingsSource
}

type SettingsIo = Pick<Io, 'cwd' | 'err' | 'coloured'>

/**
 * Reads the team's settings (team.yml) from the Git branch, falling back to the working folder.
 * @throws CommandError if the file is invalid, after printing all errors
 */
export function readTeamSettings(branch: string, io: SettingsIo): TeamSettings | undefined {
  const path = join(io.cwd, TEAM_FILE)
  const localText = existsSync(path) ? readText(path, 'docs/team.md shows one') : undefined
  const hash = findBranchCommit(branch, io.cwd)
  const committedText = hash === undefined ? undefined : readCommittedFile(io.cwd, hash, TEAM_FILE)
  const folder = `${hostname()}:${io.cwd}`
  if (hash !== undefined && committedText !== undefined) {
    const settings = parseTeamFile(committedText, `${branch}:${TEAM_FILE}`, io)
    const isEdited =
      typeof localText === 'string' && localText.replaceAll('\r', '') !== committedText.replaceAll('\r', '')
    const schedules = isEdited ? listAddedSchedules(localText, hash, io) : []
    const additions = schedules.map(({ name }) => name).join(', ')
    if (isEdited)
      io.err(
        `your local ${TEAM_FILE} differs from the one on branch ${branch}; runbook uses only the committed version${additions && `, and the added schedules ${additions}`}\n`,
      )
    return { ...settings, source: { ...readComparableCommit(hash, io.cwd), local: { folder, schedules } } }
  }
  if (localText === undefined) return undefined
  if (typeof localText !== 'string') throw new CommandError('invalid', localText.message, localText.help)
  return { ...parseTeamFile(localText, TEAM_FILE, io), source: { folder } }
}

/**
 * Lists the schedules that were added to the local team.yml but are not committed yet.
 * A schedule does not count as added just because the checkout is behind the branch.
 * An invalid local file yields an empty list, since the worker can run with the committed version.
 */
function listAddedSchedules(localText: string, hash: string, io: SettingsIo): readonly Schedule[] {
  const readSchedules = (text: string | undefined, err: SettingsIo['err']): readonly Schedule[] => {
    try {
      return text === undefined ? [] : parseTeamFile(text, TEAM_FILE, { ...io, err }).schedules
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      err(`${error.message}\n`)
      return []
    }
  }
  const forkPoint =
    tryGitCommand(io.cwd, ['merge-base', 'HEAD', hash])?.trim() ?? resolveCommit(io.cwd, 'HEAD') ?? hash
  const committed = [hash, forkPoint].flatMap(commit =>
    readSchedules(readCommittedFile(io.cwd, commit, TEAM_FILE), () => undefined),
  )
  return readSchedules(localText, io.err).filter(({ name }) => !committed.some(other => other.name === name))
}

/** Returns the latest commit of a Git branch, or undefined if the branch is missing or the folder is not a Git checkout. */
export function findBranchCommit(branch: string, folder: string): string | undefined {
  try {
    return resolveCommit(folder, branch)
  } catch (error) {
    const isUnsafeRepository = error instanceof CommandError && error.message.includes('dubious ownership')
    if (error instanceof CommandError && !isUnsafeRepository) return undefined
    throw error
  }
}

function readComparableCommit(hash: string, folder: string) {
  const atSeconds = Number(tryGitCommand(folder, ['log', '-1', '--no-show-signature', '--format=%ct', hash]))
  return {
    commit: { hash, atSeconds },
    // Order commits by Git ancestry, or by date if neither descends from the other (shallow clone, forced push).
    isSameOrNewerThan: (other: Commit) =>
      isAncestor(folder, other.hash, hash) ||
      (!isAncestor(folder, hash, other.hash) && atSeconds > other.atSeconds),
  }
}

function parseTeamFile(source: string, file: string, io: SettingsIo): Omit<TeamSettings, 'source'> {
  const { root, problems } = parseYaml(source)
  const isValid = root !== undefined && validate(root.value)
  const shape =
    root === undefined || isValid
      ? []
      : describeSchemaErrors(validate.errors ?? [], root, source, {
          schema: schema as unknown as Schema,
          name: 'team',
        }).problems
  const all = [...problems, ...shape]
  if (root === undefined || !isValid || all.length > 0) {
    const at = { file, source, lines: findLineStarts(source) }
    const diagnostics = sortDiagnostics(
      all.map(problem =>
        createDiagnostic(at, problem.range, { ...problem, severity: getFindingDoc(problem.code).severity }),
      ),
    )
    io.err(`${renderDiagnostics(diagnostics, io.coloured.err)}\n`)
    throw new CommandError('invalid', `${file}: ${formatDiagnosticCounts(diagnostics)}; nothing was done`)
  }
  const { tell, link, metrics, schedules = {} } = root.value
  return {
    ...(tell && { tell }),
    ...(link !== undefined && { link }),
    ...(metrics !== undefined && { metrics }),
    schedules: Object.entries(schedules).map(([name, { at, inventory, ...tasks }]) => {
      const [task, ...others] = Object.entries(tasks) as [Schedule['does'], string][]
      if (task === undefined || others.length > 0)
        throw new CommandError(
          'invalid',
          `${file}: the schedule ${name} must have exactly one task`,
          "write one task, such as 'drift: site.yml', and use a separate schedule for each other task",
        )
      const [does, target] = task
      requireValidCron(at, `${file}: 'at' of ${name}`)
      return { name, at, does, file: target, ...(inventory !== undefined && { inventory }) }
    }),
  }
}

export function requireValidCron(expression: string, settingName: string): void {
  try {
    if (parseCron(expression)(Date.now()) === Infinity) throw new Error('it matches no date')
  } catch (error) {
    throw new CommandError(
      'invalid',
      `${settingName}, '${expression}', is not a valid cron expression: ${(error as Error).message.replace('CronPattern: ', '')}`,
      "as in a crontab: '*/15 * * * *' is every quarter of an hour",
    )
  }
}
