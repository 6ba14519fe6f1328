// Checks and prunes a restic repository. That happens on a host, since the repository's location is the one that hosts see.
import { PassThrough } from 'node:stream'
import { text as readText } from 'node:stream/consumers'
import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { Unreachable } from '../../hosts/session.ts'
import { factQuery, lookUpAnswer } from '../../plan/fact.ts'
import { STALL_SECONDS } from '../../plan/limits.ts'
import type { Command, HostName } from '../../plan/step.ts'
import { buildResticCommand, formatTags, referToSnapshot } from '../../products/restic/commands.ts'
import { MIN_VERSION, resticProgramFact } from '../../products/restic/facts.ts'
import { resolveCommandPlaceholders } from '../../run/bind.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { FileProblem } from './backups.ts'
import { withConnectionToHosts } from './registryHosts.ts'

type ResticResult = {
  readonly lines: readonly string[]
  readonly messages: string
  readonly hasFailed: boolean
}

/** Checks the repository's structure and `percent` of its data, and returns what is wrong with a backup set's snapshots. */
export async function findSnapshotProblems(
  playbook: ValidPlaybook,
  summary: BackupSummary,
  percent: number,
  io: Io,
): Promise<readonly FileProblem[]> {
  const snapshots = Object.entries(summary.snapshots)
  if (snapshots.length === 0) return []
  const restic = playbook.topology.backup?.restic
  const unchecked = (text: string) => [{ file: 'set.json', text, mayBeWhole: true }]
  if (!restic)
    return unchecked("the set has data in a restic repository, and the playbook has no 'backup.restic'")
  const command = buildResticCommand(restic, 'check', [
    String(percent),
    ...snapshots.map(([, one]) => referToSnapshot(one)),
  ])
  io.err(`checking the restic repository, and reading ${percent} % of its data\n`)
  const { lines, messages, hasFailed } = await runRestic(playbook, summary, command, io)
  if (hasFailed) return unchecked(`its snapshots could not be checked: ${messages}`)
  const problems: FileProblem[] = []
  for (const [file, snapshot] of snapshots) {
    const id = referToSnapshot(snapshot)
    const subject = `snapshot ${id.slice(0, 8)} of ${summary.name}/${file}`
    if (lines.includes(`missing ${id}`))
      problems.push({ file, text: `${subject} is not in the restic repository` })
    if (lines.includes(`unreadable ${id}`)) problems.push({ file, text: `${subject} cannot be read whole` })
  }
  if (!lines.includes('errors')) return problems
  const advice = 'Mend it as `restic check` advises, or new sets may use the damaged data too'
  return [...problems, ...unchecked(`the restic repository has errors. ${advice}:\n${messages}`)]
}

/** Deletes the snapshots of the removed backup sets. A failure is only a warning, since the new set is complete. */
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
  if (!hasFailed) return
  io.err(
    `warning: the new set is complete, but the restic repository was not pruned: ${messages}\n  = help: the next pruning makes up for it. If this login may not delete, write 'prune: false' under backup.restic\n`,
  )
}

/** Runs a command on a host that has restic, best on one that has made a snapshot of the backup set. It ends if it stalls. */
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
    if (host === undefined) return fail(`no host that answers has restic ${MIN_VERSION} or later`)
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

/** Runs a command on a host, and ends `output` after it. */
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
