// Checks and prunes a restic repository. The commands run on a host, since the repository's address is given as the hosts see it.
import { PassThrough } from 'node:stream'
import { text as readText } from 'node:stream/consumers'
import { type BackupSummary, listBackupSummaries } from '../../adapters/stores/backupSets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { REPOSITORY_UNHEALTHY } from '../../findings/restore.ts'
import { Unreachable } from '../../hosts/session.ts'
import { factQuery, lookUpAnswer } from '../../plan/fact.ts'
import { STALL_SECONDS } from '../../plan/limits.ts'
import type { Command, HostName } from '../../plan/step.ts'
import { identifyRepository, isPointerFile } from '../../products/backupSets/snapshot.ts'
import {
  buildResticCommand,
  formatTags,
  referToSnapshot,
  showsDamage,
} from '../../products/restic/commands.ts'
import { MIN_VERSION, resticProgramFact } from '../../products/restic/facts.ts'
import { resolveCommandPlaceholders } from '../../run/bind.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { ignoreStoreError } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { type FileProblem, type OpenBackups, rememberCheck } from './backups.ts'
import type { BadSnapshot } from './badSnapshots.ts'
import { updateRepositoryHealth } from './hostRecords.ts'
import { withConnectionToHosts } from './registryHosts.ts'

export const MEND_REPOSITORY_HELP = `repair the repository, and verify all of it before the next backup\nnext: runbook explain ${REPOSITORY_UNHEALTHY}`

type ResticResult = {
  readonly lines: readonly string[]
  readonly messages: string
  readonly hasFailed: boolean
}

export function describeBadSnapshot(
  { name, snapshots }: BackupSummary,
  file: string,
  is: BadSnapshot['is'],
): string {
  const problem = is === 'missing' ? 'is not in the restic repository' : 'cannot be read completely'
  return `snapshot ${snapshots[file]?.id.slice(0, 8)} of ${name}/${file} ${problem}`
}

/** @param lines the output of check.sh */
function listSnapshotProblems(summary: BackupSummary, lines: readonly string[]): readonly FileProblem[] {
  return Object.entries(summary.snapshots).flatMap(([file, snapshot]) =>
    (['missing', 'unreadable'] as const)
      .filter(is => lines.includes(`${is} ${referToSnapshot(snapshot)}`))
      .map(is => ({ file, text: describeBadSnapshot(summary, file, is) })),
  )
}

/**
 * Checks the structure of the restic repository, and reads `percent` percent of its data. Returns the problems of the backup
 * `summary`, and the check's output in `lines`. `lines` is absent if the check did not run.
 */
async function checkRepository(
  playbook: ValidPlaybook,
  summary: BackupSummary,
  others: readonly BackupSummary[],
  percent: number,
  io: Io,
): Promise<{ readonly problems: readonly FileProblem[]; readonly lines?: readonly string[] }> {
  const listReferences = ({ snapshots }: BackupSummary) => Object.values(snapshots).map(referToSnapshot)
  if (listReferences(summary).length === 0) return { problems: [] }
  const restic = playbook.topology.backup?.restic
  const doubt = (text: string) => [{ file: 'set.json', text, mayBeWhole: true }]
  if (!restic)
    return {
      problems: doubt("the backup has data in a restic repository, but the playbook has no 'backup.restic'"),
    }
  const ofOthers = others.flatMap(other => ['--', ...listReferences(other)])
  const command = buildResticCommand(restic, 'check', [
    String(percent),
    ...listReferences(summary),
    ...ofOthers,
  ])
  io.err(`checking the restic repository, and reading ${percent} % of its data\n`)
  const { lines, messages, hasFailed } = await runRestic(playbook, summary, command, io)
  const hasErrors = lines.includes('errors')
  if (hasFailed && !hasErrors) return { problems: doubt(`its snapshots could not be checked: ${messages}`) }
  const errors = hasErrors ? doubt(`the restic repository has errors ${messages}`) : []
  return { problems: [...listSnapshotProblems(summary, lines), ...errors], lines }
}

/** Checks the restic repository, and returns the problems of one backup's snapshots. Does not save the result anywhere. */
export async function findSnapshotProblems(
  playbook: ValidPlaybook,
  summary: BackupSummary,
  percent: number,
  io: Io,
): Promise<readonly FileProblem[]> {
  return (await checkRepository(playbook, summary, [], percent, io)).problems
}

/**
 * Checks the restic repository, and returns the problems of one backup.
 * Also saves the results for the repository as a whole, and for the cluster's other backups.
 */
export async function verifyRepository(
  backups: OpenBackups,
  summary: BackupSummary,
  percent: number,
  io: Io,
): Promise<readonly FileProblem[]> {
  const { playbook, store, spec } = backups
  const repositoryIds = [summary.set?.restic, spec.restic && identifyRepository(spec.restic)]
  const listed = summary.set?.restic ? await listBackupSummaries(store).catch(ignoreStoreError) : []
  const others = (listed ?? [])
    .filter(
      ({ name, set, missing }) =>
        name !== summary.name && missing.length === 0 && isBackupOf(summary.set, set, 'name'),
    )
    .filter(({ set }) => set?.restic && repositoryIds.includes(set.restic))
  const { problems, lines } = await checkRepository(playbook, summary, others, percent, io)
  if (!lines) return problems
  const hasPassed = !lines.includes('errors')
  const isAllWhole = hasPassed && percent === 100
  for (const other of others) {
    const found = listSnapshotProblems(other, lines)
    if (found[0]) io.err(`warning: backup ${sanitizeOutput(`${other.name} is damaged: ${found[0].text}`)}\n`)
    await rememberSnapshotProblems(backups, other, found, isAllWhole, io)
  }
  const lostSets = [summary, ...others].filter(one => listSnapshotProblems(one, lines).length > 0).length
  const result = hasPassed ? { checkedAtMs: io.clock.now() } : { damageFoundBy: 'a check' }
  await updateRepositoryHealth(
    playbook,
    () => ({ lostSets, ...result, ...(isAllWhole && { damageFoundBy: '' }) }),
    io,
  )
  return problems
}

/**
 * Adds newly found problems to the saved list of a backup's damaged files.
 * @param isRestWhole true if all other restic snapshots of the backup are intact. They are then removed from the list.
 */
export function rememberSnapshotProblems(
  backups: OpenBackups,
  summary: BackupSummary,
  found: readonly FileProblem[],
  isRestWhole: boolean,
  io: Io,
): Promise<void> {
  const known = Object.entries(summary.damage).map(([file, text]) => ({ file, text }))
  const standing = known.filter(({ file }) => !isRestWhole || !isPointerFile(file))
  return rememberCheck(backups, summary, [...found, ...standing], io)
}

/** Deletes the restic snapshots that belong to pruned backups. Saves on the hosts whether that failed or revealed damage. */
export async function forgetSnapshots(
  playbook: ValidPlaybook,
  backupSets: readonly BackupSummary[],
  removed: readonly BackupSummary[],
  io: Io,
): Promise<void> {
  const restic = playbook.topology.backup?.restic
  const listIds = ({ snapshots }: BackupSummary) => Object.values(snapshots).map(({ id }) => id)
  const remaining = backupSets.filter(backupSet => !removed.includes(backupSet))
  const named = remaining.flatMap(listIds)
  const isCopied = (backupSet: BackupSummary) => listIds(backupSet).some(id => named.includes(id))
  const tags = removed
    .filter(one => !isCopied(one))
    .flatMap(({ set }) => (set?.restic ? formatTags(set) : []))
  const [newest] = remaining
  if (!restic?.mayDelete || !newest || tags.length === 0) return
  const command = {
    ...buildResticCommand(restic, 'forget', tags),
    stdin: named.map(id => `${id}\n`).join(''),
  }
  const { lines, messages, hasFailed } = await runRestic(playbook, newest, command, io)
  for (const line of lines) io.err(`${line}\n`)
  const damage = showsDamage(messages) && { damageFoundBy: 'a pruning' }
  await updateRepositoryHealth(
    playbook,
    ({ failedPrunings }) => ({ failedPrunings: hasFailed ? failedPrunings + 1 : 0, ...damage }),
    io,
  )
  if (damage) io.err(`the restic repository was not pruned: ${messages}\n`)
  if (!hasFailed || damage) return
  io.err(
    `warning: the new backup is complete, but the restic repository was not pruned: ${messages}\n  = help: the next prune will catch up. If this login is not allowed to delete, write 'prune: false' under backup.restic\n`,
  )
}

/**
 * Runs a command on a host that has restic, preferably one that made a snapshot of this backup.
 * The command is aborted if it stalls.
 */
function runRestic(
  playbook: ValidPlaybook,
  summary: BackupSummary,
  command: Command,
  io: Io,
): Promise<ResticResult> {
  const fail = (messages: string): ResticResult => ({ lines: [], messages, hasFailed: true })
  const hosts = Object.keys(playbook.topology.hosts)
  const { dtr, registry, data = [] } = summary.set ?? {}
  const sources = hosts.filter(host => [dtr, registry, ...data].some(part => part?.host === host))
  return withConnectionToHosts(playbook, command, io, async connection => {
    const host =
      (await findHostWithRestic(sources, connection)) ?? (await findHostWithRestic(hosts, connection))
    if (host === undefined) return fail(`no reachable host has restic ${MIN_VERSION} or later`)
    const output = new PassThrough()
    const [printed, ending] = await Promise.all([
      readText(output),
      streamRestic(command, host, connection, output),
    ])
    return { ...ending, lines: listCleanLines(printed, connection) }
  })
}

const listCleanLines = (text: string, { runtime }: Connection): readonly string[] =>
  runtime.redact.text(text).split('\n').filter(Boolean).map(sanitizeOutput)

/** Runs a restic command on a host, streams its stdout into `output`, and then closes `output`. */
export async function streamRestic(
  command: Command,
  host: HostName,
  connection: Connection,
  output: PassThrough,
): Promise<Omit<ResticResult, 'lines'>> {
  const { runtime, sessions } = connection
  try {
    const line = await resolveCommandPlaceholders(command, runtime, () => Promise.resolve(undefined))
    const exit = await (await sessions.to(host)).stream?.(line, output, STALL_SECONDS * 1000)
    const messages = `on ${host}: ${listCleanLines(exit?.stderr ?? '', connection).join('\n')}`
    return { messages, hasFailed: exit?.code !== 0 }
  } catch (error) {
    if (error instanceof Unreachable) return { messages: error.message, hasFailed: true }
    throw error
  } finally {
    output.end()
  }
}

async function findHostWithRestic(hosts: readonly HostName[], { runtime, sessions }: Connection) {
  const queries = hosts.map(host => factQuery(resticProgramFact, host))
  const { facts } = await readFactsFromHosts(queries, runtime, sessions)
  return queries.find(query => lookUpAnswer(query, facts)?.isUsable)?.host
}
