import { isAccepted } from '../compile/accept.ts'
import { getClusterSpec, listClusterManagers } from '../compile/clusterSpec.ts'
import { lockableHosts } from '../compile/usedHosts.ts'
import { DATA_LOST } from '../findings/volumes.ts'
import { lookUpAnswer, factKey, factQuery, type Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import type { Caveat } from '../products/backupSets/assessment.ts'
import { type BackupRecord, backupSetsFact } from '../products/backupSets/facts.ts'
import {
  describeFailedTrial,
  hasRestoreTrialPassed,
  isCopyIncomplete,
} from '../products/backupSets/trials.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import {
  listBackedUpServices,
  listServicesWithRestoreTrial,
  listHostsWithServiceData,
  nameServiceData,
} from '../products/customServices/data.ts'
import { isBackedUp, listTrackedVolumes, nameVolumeData } from '../products/volumes/declared.ts'
import {
  getHealthNotePath,
  type RepositoryHealth,
  resticHealthFact,
  UNCHECKED_REPOSITORY,
} from '../products/restic/health.ts'
import { findDtrMembership } from './dtrMembers.ts'
import { listSwarmNodes } from './swarmNodes.ts'
import { getUcpVersion } from './ucpNodes.ts'
import { listSwarmIdsOfManager } from './backupOwner.ts'
import { getStorageFolder } from '../products/registry/config.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { diagnoseCustomService } from './customServices.ts'
import { locateVolumes } from './volumes.ts'

export type BackupFreshness =
  /** The backup is complete, verified, and younger than `backup.maxAgeHours`. */
  | { readonly is: 'fresh'; readonly set: string; readonly ageSeconds: number }
  /** The newest verified backup is older than `backup.maxAgeHours`. */
  | { readonly is: 'stale'; readonly set: string; readonly ageSeconds: number }
  /** The backup was made with a version, manager or replica that no longer runs, so this playbook cannot restore it. */
  | { readonly is: 'outdated'; readonly set: string; readonly madeWith: string }
  /** Backups exist, but none is complete and verified. */
  | { readonly is: 'unverified'; readonly set: string }
  /** No backup has been made. If the cluster was itself restored from a backup, `restored` is the name of that backup. */
  | { readonly is: 'none'; readonly restored?: string }
  /** No manager answered. */
  | { readonly is: 'unknown' }

/** A problem with the latest backup. It is reported even if a recent, usable backup exists. */
export interface BackupFlaw {
  readonly is: 'marked' | 'damaged' | 'missing' | 'incomplete' | 'failed' | 'trial' | 'repository'
  readonly set: string
  readonly text: string
  /** The volume or service that the flaw concerns. */
  readonly data?: string
  readonly hasShrunk?: true
}

/** Maximum backup age if the playbook has no `backup` section. */
const DEFAULT_MAX_AGE_SECONDS = 24 * 3600

/**
 * Lists the queries that ask the hosts which backups were made. Several hosts are asked, since any host may have missed a backup.
 */
export function listBackupRecordQueries(topology: Topology) {
  const hosts =
    getClusterSpec(topology)?.managers ?? topology.registry?.hosts ?? listHostsWithServiceData(topology)
  return hosts.map(host => factQuery(backupSetsFact, host))
}

export function listRepositoryHealthQueries(topology: Topology) {
  const restic = topology.backup?.restic
  if (!restic) return []
  const path = getHealthNotePath(topology.name, restic)
  return listBackupRecordQueries(topology).map(({ host }) => factQuery(resticHealthFact, host, { path }))
}

/** Returns the latest recorded health of the restic repository; undefined if there is no repository, or no host answered. */
export function findRepositoryHealth(topology: Topology, facts: Facts): RepositoryHealth | undefined {
  const answers = listRepositoryHealthQueries(topology).map(query => lookUpAnswer(query, facts))
  const notes = answers.filter(note => note !== undefined).map(note => note ?? UNCHECKED_REPOSITORY)
  return notes.sort((a, b) => b.revision - a.revision)[0]
}

/** Describes a problem with the restic repository. A single failed prune is harmless, because the next prune catches up. */
function explainRepositoryFlaw(topology: Topology, facts: Facts): string | undefined {
  const { damageFoundBy, lacksSetFiles, failedPrunings } =
    findRepositoryHealth(topology, facts) ?? UNCHECKED_REPOSITORY
  if (damageFoundBy) return `${damageFoundBy} has found damage in the restic repository`
  if (lacksSetFiles) return "the restic repository is missing the last backup's own files"
  const isPruned = topology.backup?.keep !== undefined && topology.backup.restic?.mayDelete
  return isPruned && failedPrunings > 1
    ? `the last ${failedPrunings} attempts to prune the restic repository failed`
    : undefined
}

/**
 * Lists extra queries for the backup history when `--prune` is given.
 * A manager that is about to be removed may have the only copy of that history.
 */
export function listBackupQueriesBeforePrune(topology: Topology) {
  const managers = getClusterSpec(topology)?.managers
  if (!managers || !topology.prune) return []
  const possibleFormerManagers = lockableHosts(topology).filter(host => !managers.includes(host))
  return possibleFormerManagers.map(host => factQuery(backupSetsFact, host))
}

/** Returns the backup records of all managers, newest first; undefined if no manager answered. */
function listBackupRecords(topology: Topology, facts: Facts): readonly BackupRecord[] | undefined {
  const recordsPerHost = listBackupRecordQueries(topology).map(query => lookUpAnswer(query, facts))
  if (!recordsPerHost.some(Boolean)) return undefined
  const swarmIds = listSwarmIds(topology, facts)
  const ofFormerManagers = listBackupQueriesBeforePrune(topology)
    .flatMap(query => lookUpAnswer(query, facts) ?? [])
    .filter(({ swarm = '' }) => swarmIds.includes(swarm))
  const records = [...recordsPerHost.flatMap(records => records ?? []), ...ofFormerManagers]
  return withDamageSeenByAnyHost(records.map(record => withOwner(topology, record))).sort(
    (a, b) => a.ageSeconds - b.ageSeconds,
  )
}

/** Marks a backup as damaged if any host says so. A host that was down during the check still lists the backup as verified. */
function withDamageSeenByAnyHost(records: readonly BackupRecord[]): BackupRecord[] {
  const damaged = records.filter(({ damage }) => damage !== undefined)
  return records.map(record => {
    const damage = damaged.find(({ set: backupName }) => backupName === record.set)?.damage
    return damage === undefined ? record : { ...record, verified: false, damage }
  })
}

/** Lists the backups of this playbook. Other playbooks may keep their backup history on the same hosts. */
function listPlaybookBackupRecords(topology: Topology, facts: Facts): readonly BackupRecord[] | undefined {
  return listBackupRecords(topology, facts)?.filter(({ cluster }) => cluster === topology.name)
}

/**
 * Guesses whether a backup belongs to this playbook, from the kind of data that it contains.
 * This is needed because older runbook versions did not save the playbook's name in the backup history.
 */
function withOwner(topology: Topology, record: BackupRecord): BackupRecord {
  const isOwn = record.cluster === undefined && couldContentsBeFromPlaybook(topology, record)
  return isOwn ? { ...record, cluster: topology.name } : record
}

function couldContentsBeFromPlaybook(topology: Topology, record: BackupRecord): boolean {
  const { parts: archiveNames, data: backedUpDataNames = [] } = record
  if (!archiveNames) return true
  const isBackupOfSwarm = archiveNames.includes('swarm')
  const isPlaybookOfSwarm = getClusterSpec(topology) !== undefined
  if (isPlaybookOfSwarm) return isBackupOfSwarm
  if (isBackupOfSwarm) return false
  const mayBeOfStandaloneRegistry = topology.registry !== undefined
  return (
    mayBeOfStandaloneRegistry ||
    listDataNamesToBackUp(topology).some(name => backedUpDataNames.includes(name))
  )
}

const isRecordOfCreatedBackup = ({ restored, reset }: BackupRecord): boolean => !restored && !reset

export const isInRepository = (topology: Topology, facts: Facts, backupName: string): boolean =>
  listBackupRecords(topology, facts)?.some(({ set, restic }) => set === backupName && restic) === true

/** Lists the backups that the hosts have recorded as verified, newest first. */
export function listVerifiedBackups(topology: Topology, facts: Facts): readonly string[] {
  const records = listPlaybookBackupRecords(topology, facts)?.filter(
    record => isRecordOfCreatedBackup(record) && record.verified,
  )
  return [...new Set(records?.map(({ set: backupSet }) => backupSet))]
}

/** Returns a copy of the hosts' query results in which the given backup is flagged as damaged or missing. */
export function withDamagedBackup(
  topology: Topology,
  facts: Facts,
  backupName: string,
  damage: string,
  isMissing = false,
): Facts {
  const corrected = new Map(facts)
  for (const query of listBackupRecordQueries(topology)) {
    const records = lookUpAnswer(query, facts)?.map(record =>
      record.set === backupName ? { ...record, verified: false, damage, isMissing } : record,
    )
    if (records) corrected.set(factKey(query), records)
  }
  return corrected
}

export function listBackupFlaws(topology: Topology, facts: Facts): readonly BackupFlaw[] {
  const records = listPlaybookBackupRecords(topology, facts)?.filter(isRecordOfCreatedBackup) ?? []
  const flaws = [...listUnacceptedLossMarks(topology, records), ...listFailedTrials(topology, records)]
  const [newest] = records
  if (newest?.complete === false)
    flaws.push({ is: 'failed', set: newest.set, text: `backup ${newest.set} has failed` })
  const { set: backupName = '', damage, isMissing } = records.find(({ complete }) => complete) ?? {}
  if (damage !== undefined && isMissing)
    flaws.push({ is: 'missing', set: backupName, text: `backup ${backupName} ${damage}` })
  else if (damage !== undefined)
    flaws.push({ is: 'damaged', set: backupName, text: `backup ${backupName} is damaged: ${damage}` })
  const ofRepository = explainRepositoryFlaw(topology, facts)
  if (ofRepository !== undefined) flaws.push({ is: 'repository', set: backupName, text: ofRepository })
  return flaws.length > 0 ? flaws : listDataLackingInBackup(topology, facts, records)
}

/**
 * Lists the volumes, services and images that should be backed up but are not in the newest verified backup.
 * This happens if they were created, or added to the playbook, after that backup was made.
 */
function listDataLackingInBackup(
  topology: Topology,
  facts: Facts,
  records: readonly BackupRecord[],
): readonly BackupFlaw[] {
  const { set: backupName = '', parts, data = [] } = records.find(({ verified }) => verified) ?? {}
  if (!parts) return []
  const volumes = locateVolumes(topology, facts).filter(
    located => located.is === 'home' && located.copy && isBackedUp(located.volume.decision),
  )
  const services = listBackedUpServices(topology).filter(
    service => diagnoseCustomService(service, facts).up > 0,
  )
  const names = [...volumes.map(({ volume }) => nameVolumeData(volume)), ...services.map(nameServiceData)]
  const lacking = names.filter(name => !data.includes(name))
  if (hasImagesToCopy(topology, facts) && !parts.includes('images')) lacking.push('images')
  return lacking.map(name => ({
    is: 'incomplete',
    set: backupName,
    text: `backup ${backupName} lacks ${name === 'images' ? 'the images' : name}`,
    data: name,
  }))
}

function hasImagesToCopy({ registry, storage, backup }: Topology, facts: Facts): boolean {
  const isCopied = (backup?.images?.kind ?? 'copy') === 'copy' && getStorageFolder(storage) !== undefined
  if (!registry || registry.mirrorOf || !isCopied) return false
  return registry.hosts.some(host => lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves)
}

function listVolumeNamesToBackUp(topology: Topology): readonly string[] {
  const backedUp = listTrackedVolumes(topology).filter(volume => isBackedUp(volume.decision))
  return backedUp.map(nameVolumeData)
}

function listDataNamesToBackUp(topology: Topology): readonly string[] {
  return [...listVolumeNamesToBackUp(topology), ...listBackedUpServices(topology).map(nameServiceData)]
}

/**
 * Lists the latest test-restore result of one volume or service for each backup, newest backup first.
 * The hosts can disagree, because a host that was down during a test still has an earlier result, or no result.
 */
function listLastRestoreTrials(records: readonly BackupRecord[], dataName: string) {
  const restoreTrials = records.flatMap(({ set: backupName, trials: restoreTrialByDataName }) => {
    const restoreTrial = restoreTrialByDataName?.[dataName]
    return restoreTrial ? { backupName, ...restoreTrial } : []
  })
  const wasRepeatedLater = ({ backupName, at }: { backupName: string; at: string }): boolean =>
    restoreTrials.some(other => other.backupName === backupName && other.at > at)
  return restoreTrials.filter(restoreTrial => !wasRepeatedLater(restoreTrial))
}

/**
 * Lists the volumes and services whose latest test restore failed.
 * A newer backup clears the failure only by passing its own test.
 */
function listFailedTrials(topology: Topology, records: readonly BackupRecord[]): readonly BackupFlaw[] {
  return listDataNamesToBackUp(topology).flatMap((dataName): BackupFlaw | [] => {
    const [last] = listLastRestoreTrials(records, dataName)
    if (!last) return []
    const { backupName } = last
    const failure = isCopyIncomplete(last) ? last.warning : last.failure
    if (failure === undefined) return []
    const text = `in backup ${backupName}, ${describeFailedTrial(dataName, failure)}`
    return { is: 'trial', set: backupName, text, data: dataName }
  })
}

/**
 * Lists the volumes and services that can be test-restored, each with the newest backup that passed and the last test's warning.
 */
export function summarizeRestoreTrials(topology: Topology, facts: Facts, nowMs: number) {
  const records = listPlaybookBackupRecords(topology, facts)?.filter(isRecordOfCreatedBackup)
  if (!records) return []
  const serviceNames = listServicesWithRestoreTrial(topology).map(nameServiceData)
  return [...listVolumeNamesToBackUp(topology), ...serviceNames].map(dataName => {
    const restoreTrials = listLastRestoreTrials(records, dataName)
    const warning = restoreTrials[0]?.warning
    const summary = { data: dataName, ...(warning !== undefined && { warning }) }
    const lastPass = restoreTrials.find(hasRestoreTrialPassed)
    if (!lastPass) return summary
    const ageSeconds = Math.max(0, Math.round((nowMs - Date.parse(lastPass.at)) / 1000))
    return { ...summary, passed: { set: lastPass.backupName, ageSeconds, seconds: lastPass.seconds } }
  })
}

/**
 * Lists the signs of data loss that the latest backup check found in volumes and services.
 * Lost images are tracked and reported separately.
 */
function listUnacceptedLossMarks(
  topology: Topology,
  records: readonly BackupRecord[],
): readonly BackupFlaw[] {
  const newestAssessed = records.find(record => record.marks !== undefined)
  const { set: backupName = '', marks = [] } = newestAssessed ?? {}
  if (marks.length === 0 || isAccepted(topology, DATA_LOST)) return []
  const dataNamesToBackUp = listDataNamesToBackUp(topology)
  return marks
    .filter(({ part }) => dataNamesToBackUp.includes(part))
    .map(({ part, why, hasShrunk }) => ({
      is: 'marked',
      set: backupName,
      text: `backup ${backupName} is marked as suspect, because ${why}`,
      data: part,
      ...(hasShrunk && { hasShrunk }),
    }))
}

/** Lists the warnings that came up while the newest verified backup was copying volumes or dumping databases. */
export function listBackupCaveats(topology: Topology, facts: Facts): readonly Caveat[] {
  const records = listPlaybookBackupRecords(topology, facts)?.filter(isRecordOfCreatedBackup) ?? []
  const newestVerified = records.find(record => record.verified)
  const copiesOfRecord = records.filter(record => record.set === newestVerified?.set)
  return copiesOfRecord.find(record => record.caveats)?.caveats ?? []
}

/** Returns the names of the applications' data in the newest backup; undefined if there is none, or no manager answered. */
export function listDataOfNewestBackup(topology: Topology, facts: Facts): readonly string[] | undefined {
  const newest = listPlaybookBackupRecords(topology, facts)?.find(({ verified }) => verified)
  return newest && (newest.data ?? [])
}

function includesDtr({ parts }: BackupRecord): boolean {
  return parts?.includes('dtr') === true
}

export function listSwarmIds(topology: Topology, facts: Facts): readonly string[] {
  return listClusterManagers(topology).flatMap(host => listSwarmIdsOfManager(facts, host))
}

/** Returns the name of the newest complete backup that includes DTR and was made of the swarm that runs now. */
export function findNewestDtrBackupOfThisSwarm(topology: Topology, facts: Facts): string | undefined {
  const swarmIds = listSwarmIds(topology, facts)
  const isOfThisSwarm = ({ swarm }: BackupRecord): boolean => swarm !== undefined && swarmIds.includes(swarm)
  const records = listBackupRecords(topology, facts) ?? []
  const newest = records.find(record => record.complete && includesDtr(record) && isOfThisSwarm(record))
  return newest?.set
}

/** Returns the backup's version, such as 'UCP 3.2.6', if another version runs now. Such a backup cannot be restored. */
function findOutdatedVersion(
  topology: Topology,
  facts: Facts,
  { versions }: BackupRecord,
): string | undefined {
  const managers = listClusterManagers(topology)
  const replicas = findDtrMembership(topology, facts)?.installed ?? []
  const versionsByProduct = {
    engine: managers.map(host => lookUpAnswer(engineQuery(topology, host), facts)?.version),
    UCP: managers.map(host => getUcpVersion(host, facts)),
    DTR: replicas.map(replica => replica.version),
  }
  for (const [product, reportedVersions] of Object.entries(versionsByProduct)) {
    const backedUp = versions?.[product.toLowerCase()]
    const running = reportedVersions.filter(Boolean)
    if (backedUp && running.length > 0 && !running.includes(backedUp)) return `${product} ${backedUp}`
  }
  return undefined
}

/**
 * A backup can be restored only on the manager and the DTR replica on which it was made.
 * If either has left the cluster, returns its description, such as 'manager m1'.
 */
function describeDepartedBackupSource(
  topology: Topology,
  facts: Facts,
  { manager, replica }: BackupRecord,
): string | undefined {
  const spec = getClusterSpec(topology)
  const nodes = spec ? listSwarmNodes(spec, facts) : []
  const managerNodes = nodes.filter(node => node.role === 'manager')
  const managers = [...(spec?.managers ?? []), ...managerNodes.map(node => node.hostname)]
  if (manager !== undefined && nodes.length > 0 && !managers.includes(manager)) return `manager ${manager}`
  if (replica === undefined || !topology.dtr) return undefined
  const members = findDtrMembership(topology, facts)?.members ?? []
  const knownIds = [...members, ...topology.dtr.replicas].map(({ id }) => id)
  const hasLeft = members.length > 0 && !knownIds.includes(replica)
  return hasLeft ? `replica ${replica}` : undefined
}

/** Tells whether a recent, verified backup exists. If the playbook has DTR, only backups that include DTR count. */
export function rateNewestBackup(topology: Topology, facts: Facts): BackupFreshness {
  const records = listPlaybookBackupRecords(topology, facts)
  if (records === undefined) return { is: 'unknown' }
  const createdBackups = records.filter(isRecordOfCreatedBackup)
  const [newest] = createdBackups
  const restored = records.find(record => record.restored && !record.reset)?.set
  if (newest === undefined) return { is: 'none', ...(restored !== undefined && { restored }) }
  const usable = createdBackups.find(
    record => record.complete && record.verified && (topology.dtr === undefined || includesDtr(record)),
  )
  const mayShareDamage = usable?.restic && findRepositoryHealth(topology, facts)?.damageFoundBy
  if (usable === undefined || mayShareDamage) return { is: 'unverified', set: newest.set }
  const replacedComponent =
    findOutdatedVersion(topology, facts, usable) ?? describeDepartedBackupSource(topology, facts, usable)
  if (replacedComponent !== undefined) return { is: 'outdated', set: usable.set, madeWith: replacedComponent }
  const { ageSeconds, set: backupSet } = usable
  const maxAgeSeconds = topology.backup?.maxAgeSeconds ?? DEFAULT_MAX_AGE_SECONDS
  return { is: ageSeconds <= maxAgeSeconds ? 'fresh' : 'stale', set: backupSet, ageSeconds }
}
