/** Decides which backup set has the newest sound copy of some data. `status`, the guards and `restore` all ask here. */
import type { Topology } from '../playbook/topology.ts'
import type { Assessment, Damage, Mark } from '../products/backupSets/assessment.ts'
import {
  archiveFileName,
  type BackupSet,
  nameStorage,
  type StoredDataPart,
} from '../products/backupSets/set.ts'
import { describeFailedTrial, isProof, type Trials } from '../products/backupSets/trials.ts'
import { formatCount } from '../products/inventory/inventory.ts'

/** A set as the store lists it. Lists of sets are sorted newest first. */
export interface ListedSet {
  readonly name: string
  /** Contents of set.json. Absent if that file is missing or invalid. */
  readonly set?: BackupSet
  readonly data: readonly StoredDataPart[]
  /** Reasons why the backup set is incomplete. Empty for a complete backup. */
  readonly missing: readonly string[]
  /** Absent if the set was not assessed yet, or has neither an inventory nor data. */
  readonly assessment?: Assessment
  readonly damage: Damage
  readonly trials: Trials
}

/** The volumes and services that a restore is after, by the names of their parts. */
export interface WantedData {
  readonly parts: readonly string[]
  /** True if nothing else is restored, so that the set's other files may be damaged. */
  readonly isAlone?: boolean
  /** The ids of the swarms that run now. */
  readonly swarmIds?: readonly string[]
}

export const isMarked = ({ assessment }: ListedSet): boolean => assessment?.marked !== undefined

const isMarkedFor = ({ assessment }: ListedSet, parts: readonly string[]): boolean =>
  assessment?.marks?.some(({ part }) => parts.includes(part)) === true

/** Returns why one of these parts, by default of all, did not come back in its last trial. */
export function explainFailedTrial(
  { trials }: ListedSet,
  parts: readonly string[] = Object.keys(trials),
): string | undefined {
  for (const part of parts) {
    const failure = trials[part]?.failure
    if (failure !== undefined) return describeFailedTrial(part, failure)
  }
  return undefined
}

/** True unless one of these parts is marked, or has failed its trial. */
const isTrustedFor = (set: ListedSet, parts: readonly string[]): boolean =>
  !isMarkedFor(set, parts) && explainFailedTrial(set, parts) === undefined

/** Returns what speaks against restoring the wanted data, by default everything, from a set. */
export function explainFlaw(set: ListedSet, wanted?: WantedData): string | undefined {
  return explainDamage(set, wanted) ?? explainFailedTrial(set, wanted?.parts) ?? set.assessment?.marked
}

/** True for a complete set that is neither marked nor damaged, and has failed no trial. */
export function isSoundSet(set: ListedSet): boolean {
  return set.missing.length === 0 && explainFlaw(set) === undefined
}

/** Lists for each part the newest set from which a trial has restored it, unless that copy is marked or damaged. */
export function listLastProvedSets<Set extends ListedSet>(
  sets: readonly Set[],
  parts: readonly string[],
): readonly Set[] {
  const hasProved = (set: Set, part: string): boolean =>
    isProof(set.trials[part]) &&
    isTrustedFor(set, [part]) &&
    explainDamage(set, { parts: [part], isAlone: true }) === undefined
  return parts.flatMap(part => sets.find(set => hasProved(set, part)) ?? [])
}

export function isFileNeeded({ data }: ListedSet, file: string, wanted?: WantedData): boolean {
  if (!wanted?.isAlone || file === 'set.json') return true
  return data.some(part => part.file === file && wanted.parts.includes(part.name))
}

/** Returns the problem that the last check has found in a file which the restore needs. */
export function explainDamage(set: ListedSet, wanted?: WantedData): string | undefined {
  const [, problem] = Object.entries(set.damage).find(([file]) => isFileNeeded(set, file, wanted)) ?? []
  return problem
}

/** Lists the complete sets with this cluster's name, in the order in which a restore prefers them. */
export function listCompleteSetsBestFirst<Set extends ListedSet>(
  topology: Topology,
  sets: readonly Set[],
  wanted?: WantedData,
): readonly Set[] {
  const rank = (set: Set): number => {
    const flawsWorstFirst = [
      !isFromPlaybookHosts(topology, set),
      isMarkedFor(set, wanted?.parts ?? []),
      explainDamage(set, wanted) !== undefined,
      explainFailedTrial(set, wanted?.parts) !== undefined,
      isMarked(set),
    ]
    return flawsWorstFirst.reduce((sum, hasFlaw) => sum * 2 + Number(hasFlaw), 0)
  }
  return sets
    .filter(({ set, missing }) => missing.length === 0 && set?.cluster === topology.name)
    .sort((a, b) => rank(a) - rank(b))
}

/**
 * Returns the set from which to rebuild DTR: the best one, or a later one that lacks only layers. Layers can be added from an
 * older set afterwards, whereas two databases cannot be merged. A snapshot would replace the storage with the damaged one.
 */
export function chooseSetWithNewestTags<Set extends ListedSet>(sets: readonly Set[], best: Set): Set {
  const lacksOnlyLayers = (later: Set): boolean =>
    later.assessment?.keepsTags === true &&
    !later.assessment.marks?.length &&
    later.missing.length === 0 &&
    (explainDamage(later) ?? explainFailedTrial(later)) === undefined
  const hasSameDtr = ({ set }: Set): boolean =>
    set?.dtr !== undefined && set.images?.kind !== 'snapshot' && areOfSameRegistry(set, best.set)
  const laterSets = sets.slice(0, sets.indexOf(best))
  return laterSets.find(later => hasSameDtr(later) && lacksOnlyLayers(later)) ?? best
}

/**
 * Finds a later set of the same plain swarm that was passed over only for its volumes or services. It has the newer configs and
 * secrets. Its manager must still be one, because a swarm comes back only at that address.
 */
export function findSetWithNewerSwarm<Set extends ListedSet>(
  { swarm, hosts }: Topology,
  sets: readonly Set[],
  { set: name, swarm: { clusterId } }: BackupSet,
): Set | undefined {
  const isManager = ({ host, address }: BackupSet['swarm']): boolean =>
    swarm?.managers.includes(host) === true && hosts[host]?.address === address
  const index = sets.findIndex(set => set.name === name)
  const laterSets = sets.slice(0, Math.max(index, 0)).filter(({ set }) => set?.swarm.clusterId === clusterId)
  if (laterSets.some(isSoundSet)) return undefined
  return laterSets.find(({ set, missing, damage }) => {
    const isIntact = missing.length === 0 && SWARM_FILES.every(file => damage[file] === undefined)
    return set && isIntact && isManager(set.swarm)
  })
}

/** The files of a set from which its swarm is restored. The papers have the unlock key. */
export const SWARM_FILES = ['set.json', archiveFileName('papers'), archiveFileName('swarm')]

export function withSwarmOf(later: ListedSet | undefined, set: BackupSet): BackupSet {
  if (!later?.set) return set
  return { ...set, versions: later.set.versions, swarm: { ...later.set.swarm, laterSet: later.name } }
}

/**
 * Returns the newest set that has the wanted data sound, even if it is marked for other data. If there is none, returns the
 * best that has some of the data, which may be damaged.
 */
export function chooseSetWithData<Set extends ListedSet>(
  topology: Topology,
  sets: readonly Set[],
  wanted: WantedData,
): Set | undefined {
  const listCopies = ({ data }: Set) =>
    data.filter(({ name, doubt }) => wanted.parts.includes(name) && !doubt)
  const completeSets = listCompleteSetsBestFirst(topology, sets, wanted)
  const withCopies = completeSets.filter(set => listCopies(set).length > 0)
  const isOfRunningSwarm = ({ set }: Set): boolean =>
    wanted.swarmIds?.includes(set?.swarm.clusterId ?? '') === true
  const best = withCopies.find(isOfRunningSwarm) ?? withCopies[0]
  if (!best) return undefined
  const swarmIds = [best.set?.swarm.clusterId, ...(wanted.swarmIds ?? [])]
  const isOfSameCluster = (listed: Set): boolean =>
    listed.set?.swarm.clusterId
      ? swarmIds.includes(listed.set.swarm.clusterId)
      : isFromPlaybookHosts(topology, listed)
  const hasAllSound = (set: Set): boolean =>
    listCopies(set).length === wanted.parts.length &&
    explainDamage(set, wanted) === undefined &&
    isTrustedFor(set, wanted.parts) &&
    // The mark of an earlier release does not say which part it is about.
    listCopies(set).every(part => explainShrinking(part, [best]) === undefined)
  return sets.find(
    set => set === best || (completeSets.includes(set) && isOfSameCluster(set) && hasAllSound(set)),
  )
}

/**
 * Judges each volume and service of a new set by its last copy without a mark.
 * @param declaredParts the parts that the playbook wants in each set
 */
export function listMarks(
  { set, data }: ListedSet,
  olderSets: readonly ListedSet[],
  declaredParts: readonly string[],
): readonly Mark[] {
  // A new swarm, such as after a reset, begins with its own data. A restore keeps the swarm's id.
  const isOfSameSwarm = (older: ListedSet): boolean =>
    older.set?.cluster === set?.cluster && older.set?.swarm.clusterId === set?.swarm.clusterId
  const ownSets = olderSets.filter(older => isOfSameSwarm(older) && older.missing.length === 0)
  const listSetsWithoutMarkFor = (part: string) =>
    ownSets.filter(older => (older.assessment?.marks ? !isMarkedFor(older, [part]) : !isMarked(older)))
  const absentParts = declaredParts.filter(part => !data.some(({ name }) => name === part))
  const ofAbsentParts = absentParts.flatMap((part): Mark | [] => {
    const [lastSet] = listSetsWithoutMarkFor(part)
    const lastCopy = lastSet?.data.find(({ name }) => name === part)
    if (!lastSet || !lastCopy) return []
    return { part, file: lastCopy.file, why: `it lacks ${part}, which set ${lastSet.name} has` }
  })
  const ofCopies = data.flatMap((copy): Mark | [] => {
    const { name: part, file, doubt } = copy
    const shrinking = explainShrinking(copy, listSetsWithoutMarkFor(part))
    if (shrinking !== undefined) return { part, file, why: shrinking, hasShrunk: true }
    return doubt === undefined ? [] : { part, file, why: doubt }
  })
  return [...ofAbsentParts, ...ofCopies]
}

/** Says that a part has less than a tenth of what the newest of these sets has of it. */
function explainShrinking(part: StoredDataPart, earlierSets: readonly ListedSet[]): string | undefined {
  const isSamePart = ({ name, unit }: StoredDataPart): boolean => name === part.name && unit === part.unit
  const lastSet = earlierSets.find(set => set.data.some(isSamePart))
  const lastCount = lastSet?.data.find(isSamePart)?.count ?? 0
  if (!lastSet || part.count * 10 >= lastCount) return undefined
  return `${part.name} has ${formatCount(part.count)} ${part.unit}, and had ${formatCount(lastCount)} in set ${lastSet.name}`
}

function isFromPlaybookHosts({ registry, storage, hosts }: Topology, { set: backup }: ListedSet): boolean {
  if (backup?.addresses)
    return Object.values(hosts).some(({ address }) => backup.addresses?.includes(address))
  if (!backup) return false
  if (backup.swarm.host !== '') return hosts[backup.swarm.host]?.address === backup.swarm.address
  return isSameRegistry(backup, { externalUrl: registry?.externalUrl ?? '', storage: nameStorage(storage) })
}

/** True if the backup has the open registry's name or its export. Port and scheme may have been edited since. */
function isSameRegistry(
  { registry: backedUp }: BackupSet,
  { externalUrl, storage }: { readonly externalUrl: string; readonly storage: string },
): boolean {
  const hostNameOf = (url = ''): string => url.replace(/^\w+:\/\/|(:\d+)?\/?$/g, '')
  const hasSameExport = storage.startsWith('nfs://') && storage === backedUp?.storage
  return hasSameExport || hostNameOf(backedUp?.externalUrl) === hostNameOf(externalUrl)
}

/** True if both sets were made of one registry. A DTR in a new swarm is another registry, whatever its name. */
export function areOfSameRegistry(a: BackupSet | undefined, b: BackupSet | undefined): boolean {
  if (!a || a.cluster !== b?.cluster) return false
  return b.registry ? isSameRegistry(a, b.registry) : a.swarm.clusterId === b.swarm.clusterId
}
