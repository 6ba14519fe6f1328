/** Compares the playbook with the hosts' record of what was applied (diagnosis/record.ts). */
import type { Io } from '../../adapters/terminal/io.ts'
import { explainContradiction, listContradictionQueries } from '../../diagnosis/contradictions.ts'
import {
  type PlaybookVersion,
  findAppliedVersion,
  listEditedKeys,
  listRecordHosts,
  listRecordQueries,
  readRecordCopies,
  type RecordCopies,
} from '../../diagnosis/record.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import {
  type ClusterSections,
  pickClusterSections,
  withMembersOf,
  withRecordedValues,
} from '../../diagnosis/clusterSections.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { describeRun } from './checkRecord.ts'
import { indexFactDefinitions } from './connect.ts'
import { type Connection, openHostSessions } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { HostsRead } from './readHosts.ts'

export interface Planned {
  readonly playbook: ValidPlaybook
  readonly hosts: HostsRead
}

/** The result of holding the playbook, the record and the healthy hosts against each other. */
export interface Baseline {
  /** The keys in which the playbook differs from what was applied. Empty if no record counts. */
  readonly editedKeys: readonly string[]
  /** The playbook without its edits, then with only those of the members, as far as no healthy host contradicts each. */
  readonly playbooks: readonly ValidPlaybook[]
  /** The warnings for a repair that follows none of these. */
  readonly findings: readonly Finding[]
}

/** Finds out what was applied. Asks the hosts only if the playbook differs from the agreed record, and sends them no secret. */
export async function chooseBaseline(
  playbook: ValidPlaybook,
  copies: RecordCopies,
  connection: Connection,
): Promise<Baseline> {
  const applied = findAppliedVersion(copies)
  const { cluster, ...rest } = playbook
  if (!applied || !cluster) return { editedKeys: [], playbooks: [], findings: [] }
  const playbooks: ValidPlaybook[] = []
  const findings: Finding[] = []
  let editedKeys: readonly string[] | undefined
  for (const sections of [applied.sections, withMembersOf(cluster.sections, applied.sections)]) {
    const { topology, followed } = await resolveRecorded(cluster, sections)
    const revertedKeys = listEditedKeys(followed, cluster.sections)
    const contradiction = topology && (await findContradiction(topology, playbook.topology, connection))
    if (contradiction !== undefined) {
      findings.push(warnOfContradiction(applied, contradiction))
      continue
    }
    editedKeys ??= listEditedKeys(sections, cluster.sections)
    const warnings = warnOfEditsTaken(listEditedKeys(sections, followed))
    if (!topology) findings.push(...warnings)
    else
      playbooks.push({ ...rest, topology, findings: [noteEditsLeftOut(applied, revertedKeys), ...warnings] })
  }
  return { editedKeys: editedKeys ?? [], playbooks, findings: findings.slice(0, 1) }
}

/** Puts recorded values into the playbook. Returns no topology if they change nothing, or make the playbook invalid. */
async function resolveRecorded(cluster: NonNullable<ValidPlaybook['cluster']>, recorded: ClusterSections) {
  // A recorded balancer of another kind, or with another frontend, needs keys that only the playbook can give.
  const { loadBalancer } = cluster.sections
  for (const sections of loadBalancer ? [recorded, { ...recorded, loadBalancer }] : [recorded]) {
    const followed = pickClusterSections(withRecordedValues(cluster.written, sections))
    if (listEditedKeys(followed, cluster.sections).length === 0) break
    const topology = await cluster.resolveWith(sections)
    if (topology) return { topology, followed }
  }
  return { topology: undefined, followed: cluster.sections }
}

async function findContradiction(recorded: Topology, written: Topology, { runtime, sessions }: Connection) {
  const queries = listContradictionQueries(recorded, written)
  const { facts } = await readFactsFromHosts(
    queries,
    { ...runtime, facts: indexFactDefinitions(products) },
    sessions,
  )
  return explainContradiction(recorded, written, facts)
}

/** Reads the hosts again, without the playbook's unapplied edits. The replacement of a lost host stays, as the repair needs it. */
export async function readHostsAsApplied(
  edited: ValidPlaybook,
  { playbooks }: Baseline,
  read: (playbook: ValidPlaybook) => Promise<Planned>,
): Promise<Planned | undefined> {
  for (const reverted of playbooks) {
    const reading = await read(reverted)
    const lostHosts = [...edited.without, ...reading.hosts.observation.unreachable.keys()]
    const revertsNeededReplacement = isLostHostReplaced(reverted.topology, edited.topology, lostHosts)
    if (!revertsNeededReplacement) return reading
    await reading.hosts.sessions.closeAll()
  }
  return undefined
}

/** Reads only the record and what may contradict it, and returns the playbook without its unapplied edits. */
export async function readAppliedPlaybook(
  written: ValidPlaybook,
  io: Io,
  hosts = listRecordHosts(written.topology),
): Promise<ValidPlaybook | undefined> {
  const { topology, without, folder } = written
  const connection = await openHostSessions({ ...topology, without }, folder, io, undefined, 'look')
  const { runtime, sessions } = connection
  try {
    const { facts } = await readFactsFromHosts(listRecordQueries(topology.name, hosts), runtime, sessions)
    const copies = readRecordCopies(topology.name, hosts, facts)
    return (await chooseBaseline(written, copies, connection)).playbooks[0]
  } finally {
    await sessions.closeAll()
  }
}

function noteEditsLeftOut(applied: PlaybookVersion, edits: readonly string[]): Finding {
  const message = `this plan follows what was applied ${describeRun(applied)}, and leaves out the edit of ${edits.join(', ')}`
  return createFinding('RB1280', [], sanitizeOutput(message), '`runbook apply FILE` carries the edit out')
}

function warnOfContradiction(applied: PlaybookVersion, contradiction: string): Finding {
  const message = `this plan follows the playbook, since the record of what was applied ${describeRun(applied)} is out of date: ${contradiction}`
  return createFinding(
    'RB1284',
    [],
    sanitizeOutput(message),
    'the next whole `runbook apply FILE` renews the record',
  )
}

function warnOfEditsTaken(edits: readonly string[]): readonly Finding[] {
  if (edits.length === 0) return []
  const message = `this plan takes ${edits.join(', ')} from the playbook, with an edit that was never applied`
  return [createFinding('RB1284', [], message, 'to repair without that edit, take it back first')]
}

/** True if the playbook has taken a role from a lost host. That edit is part of the repair. */
function isLostHostReplaced(applied: Topology, written: Topology, lost: readonly HostName[]): boolean {
  return Object.entries(applied.roles).some(([role, appliedHosts]) => {
    const writtenHosts = written.roles[role] ?? []
    return appliedHosts.some(host => lost.includes(host) && !writtenHosts.includes(host))
  })
}
