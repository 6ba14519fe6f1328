import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine, getSwarmField } from '../docker/preflight.ts'
import { observeMembership } from '../dtr/members.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { type BackupRecord, backupSetsFact } from './facts.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { getUcpVersion } from '../ucp/facts.ts'

/** The state of the newest backup set that could be restored. */
export type BackupFreshness =
  /** Complete, verified, and younger than `backup.maxAgeHours`. */
  | { readonly is: 'fresh'; readonly set: string; readonly ageSeconds: number }
  /** The newest usable set is older than `backup.maxAgeHours`. */
  | { readonly is: 'stale'; readonly set: string; readonly ageSeconds: number }
  /** The set was made with a version that no longer runs, so it cannot be restored. */
  | { readonly is: 'outdated'; readonly set: string; readonly of: string }
  /** Sets exist, but none is complete and verified. */
  | { readonly is: 'unverified'; readonly set: string }
  | { readonly is: 'none' }
  /** No manager answered. */
  | { readonly is: 'unknown' }

/** Maximum backup age if the playbook has no `backup` section. */
const DEFAULT_MAX_AGE_SECONDS = 24 * 3600

/** Queries every manager or registry member for its backup records, since any host may have missed a backup. */
export function listBackupRecordQueries(topology: Topology) {
  return (getClusterSpec(topology)?.managers ?? topology.registry?.hosts ?? []).map(host =>
    factQuery(backupSetsFact, host),
  )
}

/** Returns the backup records of all managers, newest first; undefined if no manager answered. */
function listBackupRecords(topology: Topology, facts: Facts): readonly BackupRecord[] | undefined {
  const answers = listBackupRecordQueries(topology).flatMap(question => {
    const answer = lookUpAnswer(question, facts)
    return answer ? [answer] : []
  })
  return answers.length === 0 ? undefined : answers.flat().sort((a, b) => a.ageSeconds - b.ageSeconds)
}

const includesDtr = ({ parts }: BackupRecord): boolean => parts?.includes('dtr') === true

/** Returns the name of the newest complete set that contains the DTR of the running swarm. */
export function findDtrBackup(topology: Topology, facts: Facts): string | undefined {
  const swarmIds = (getClusterSpec(topology)?.managers ?? []).map(host =>
    getSwarmField(facts, host, 'clusterId'),
  )
  return listBackupRecords(topology, facts)?.find(
    record =>
      record.complete && includesDtr(record) && record.swarm !== undefined && swarmIds.includes(record.swarm),
  )?.set
}

/** Returns a version in the set that no longer runs, such as 'UCP 3.2.6'. A restore needs identical versions. */
function findOutdatedVersion(
  topology: Topology,
  facts: Facts,
  { versions }: BackupRecord,
): string | undefined {
  const managers = getClusterSpec(topology)?.managers ?? []
  const dtrTopology = asDtrTopology(topology)
  const running: readonly (readonly [name: string, key: string, now: readonly (string | undefined)[]])[] = [
    ['engine', 'engine', managers.map(host => lookUpAnswer(askEngine(topology, host), facts)?.version)],
    ['UCP', 'ucp', managers.map(host => getUcpVersion(host, facts))],
    [
      'DTR',
      'dtr',
      dtrTopology ? observeMembership(dtrTopology, facts).installed.map(replica => replica.version) : [],
    ],
  ]
  return running.flatMap(([name, key, now]) => {
    const backedUpVersion = versions?.[key]
    const runningVersions = now.filter(Boolean)
    return backedUpVersion && runningVersions.length > 0 && !runningVersions.includes(backedUpVersion)
      ? [`${name} ${backedUpVersion}`]
      : []
  })[0]
}

/** Rates the newest complete and verified backup set. If the playbook has DTR, the set must include DTR. */
export function rateNewestBackup(topology: Topology, facts: Facts): BackupFreshness {
  const records = listBackupRecords(topology, facts)
  if (records === undefined) return { is: 'unknown' }
  const createdBackups = records.filter(record => !record.restored)
  const [newest] = createdBackups
  if (newest === undefined) return { is: 'none' }
  const usable = createdBackups.find(
    record => record.complete && record.verified && (topology.dtr === undefined || includesDtr(record)),
  )
  if (usable === undefined) return { is: 'unverified', set: newest.set }
  const of = findOutdatedVersion(topology, facts, usable)
  if (of !== undefined) return { is: 'outdated', set: usable.set, of }
  const { ageSeconds, set } = usable
  const maxAgeSeconds = topology.backup?.maxAgeSeconds ?? DEFAULT_MAX_AGE_SECONDS
  return { is: ageSeconds <= maxAgeSeconds ? 'fresh' : 'stale', set, ageSeconds }
}
