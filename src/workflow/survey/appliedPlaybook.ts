/** Compares the playbook with the hosts' record of what was applied (diagnosis/record.ts). */
import type { Io } from '../../adapters/terminal/io.ts'
import {
  type Edition,
  findAppliedEdition,
  findNewestRecord,
  getRecordPath,
  listEditedKeys,
  listRecordKeepers,
  listRecordQueries,
  readRecordCopies,
  type RecordCopies,
} from '../../diagnosis/record.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import { withMembersOf } from '../../playbook/clusterSections.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime } from '../../views/layout.ts'
import { readHeadCommit } from './headCommit.ts'
import { openHostSessions } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { HostsRead } from './readHosts.ts'
import type { Survey } from './survey.ts'

export interface Planned {
  readonly playbook: ValidPlaybook
  readonly hosts: HostsRead
}

type FirstRound = Pick<Survey, 'firstRound'>

export function getRecordCopies(
  { topology }: Pick<ValidPlaybook, 'topology'>,
  { firstRound }: FirstRound,
): RecordCopies {
  return readRecordCopies(topology.name, listRecordKeepers(topology), firstRound?.facts ?? new Map())
}

/** Lists the keys in which the playbook differs from what was applied. Empty if the record does not tell. */
export function listUnappliedEdits(playbook: ValidPlaybook, survey: FirstRound): readonly string[] {
  const applied = findAppliedEdition(getRecordCopies(playbook, survey))
  return applied && playbook.cluster ? listEditedKeys(applied.sections, playbook.cluster.sections) : []
}

/**
 * Lists the playbook without its unapplied edits: first without any, then with only those of the members. Leaves out a form that
 * needs a host, a file or a secret that the playbook no longer names: a host's word never makes this machine read one.
 */
async function listPlaybooksWithEditsReverted(
  playbook: ValidPlaybook,
  copies: RecordCopies,
): Promise<readonly ValidPlaybook[]> {
  const lastApplied = findAppliedEdition(copies)
  const { cluster, ...rest } = playbook
  if (!lastApplied || !cluster) return []
  const allowedFilesAndSecrets = listLocalReferences(playbook.topology)
  const candidates: ValidPlaybook[] = []
  const withOnlyMemberEdits = withMembersOf(cluster.sections, lastApplied.sections)
  for (const sections of [lastApplied.sections, withOnlyMemberEdits]) {
    const revertedKeys = listEditedKeys(sections, cluster.sections)
    const topology = revertedKeys.length > 0 ? await cluster.resolveWith(sections) : undefined
    if (
      topology &&
      listLocalReferences(topology).every(reference => allowedFilesAndSecrets.includes(reference))
    )
      candidates.push({ ...rest, topology, findings: [noteEditsLeftOut(lastApplied, revertedKeys)] })
  }
  return candidates
}

/** Reads the hosts again, without the playbook's unapplied edits. The replacement of a lost host stays, as the repair needs it. */
export async function readHostsAsApplied(
  edited: ValidPlaybook,
  survey: FirstRound,
  read: (playbook: ValidPlaybook) => Promise<Planned>,
): Promise<Planned | undefined> {
  for (const reverted of await listPlaybooksWithEditsReverted(edited, getRecordCopies(edited, survey))) {
    const reading = await read(reverted)
    const lostHosts = [...edited.without, ...reading.hosts.seen.unreachable.keys()]
    const revertsNeededReplacement = isLostHostReplaced(reverted.topology, edited.topology, lostHosts)
    if (!revertsNeededReplacement) return reading
    await reading.hosts.sessions.closeAll()
  }
  return undefined
}

/** Reads only the record, and returns the playbook without its unapplied edits. */
export async function readAppliedPlaybook(
  written: ValidPlaybook,
  io: Io,
  hosts = listRecordKeepers(written.topology),
): Promise<ValidPlaybook | undefined> {
  const { topology, without, folder } = written
  const { world, sessions } = await openHostSessions({ ...topology, without }, folder, io, undefined, 'look')
  const queries = listRecordQueries(topology.name, hosts)
  const { facts } = await readFactsFromHosts(queries, world, sessions).finally(() => sessions.closeAll())
  return (await listPlaybooksWithEditsReverted(written, readRecordCopies(topology.name, hosts, facts)))[0]
}

function noteEditsLeftOut(applied: Edition, edits: readonly string[]): Finding {
  const message = `this plan follows what was applied ${describeRun(applied)}, and leaves out the edit of ${edits.join(', ')}`
  return createFinding('RB1280', [], sanitizeOutput(message), '`runbook apply FILE` carries the edit out')
}

function listLocalReferences(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, member]) => {
    const isReferenceKey = key === 'secret' || key === 'file'
    if (isReferenceKey && typeof member === 'string') return `${key} ${member}`
    return listLocalReferences(member)
  })
}

/** True if the playbook has taken a role from a lost host. That edit is part of the repair. */
function isLostHostReplaced(applied: Topology, written: Topology, lost: readonly HostName[]): boolean {
  return Object.entries(applied.roles).some(([role, appliedHosts]) => {
    const writtenHosts = written.roles[role] ?? []
    return appliedHosts.some(host => lost.includes(host) && !writtenHosts.includes(host))
  })
}

const describeRun = ({ at, by }: Edition): string => `on ${formatUtcTime(at)} by ${by}`

/** Warns of copies of the record that cannot be used, and of a playbook that is older than the applied one. */
export function checkRecord(playbook: ValidPlaybook, survey: FirstRound): readonly Finding[] {
  const copies = getRecordCopies(playbook, survey)
  const path = getRecordPath(playbook.topology.name)
  const findings: Finding[] = []
  for (const [host, recordOrDefect] of copies) {
    const isUnusable = typeof recordOrDefect === 'string'
    if (!isUnusable) continue
    findings.push(
      createFinding('RB1282', [], `${path} is ${recordOrDefect}, and is not used`, undefined, host),
    )
  }
  const record = findNewestRecord(copies)
  const lastEdition = record?.begun ?? record?.applied
  if (lastEdition) findings.push(...checkCommitIsNotOlder(playbook, lastEdition))
  return findings
}

function checkCommitIsNotOlder({ cluster, folder }: ValidPlaybook, edition: Edition): readonly Finding[] {
  const edits = cluster ? listEditedKeys(edition.sections, cluster.sections) : []
  if (edits.length === 0 || !edition.commit) return []
  const head = readHeadCommit(folder)
  if (!head || head.seconds >= edition.commit.seconds) return []
  const message = `this checkout (${head.id.slice(0, 8)}) is older than commit ${edition.commit.id.slice(0, 8)}, which was applied ${describeRun(edition)}, and differs in ${edits.join(', ')}`
  return [createFinding('RB1281', [], sanitizeOutput(message), 'run `git pull`, unless you mean to go back')]
}
