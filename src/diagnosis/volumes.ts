/**
 * Works out which node has each volume's data.
 * It compares the node that runbook has noted in the swarm for that volume with the volumes that actually exist on the nodes.
 */
import { isAccepted } from '../compile/accept.ts'
import { getClusterSpec, listClusterManagers } from '../compile/clusterSpec.ts'
import { createFinding, type Finding } from '../findings/finding.ts'
import { ANONYMOUS_DATA, FORMER_COPY } from '../findings/volumes.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { PIN } from '../products/stacks/compose/spec.ts'
import { isDumped } from '../products/volumes/databases.ts'
import {
  getVolumePlaybookPath,
  isBackedUp,
  listTrackedVolumes,
  type Volume,
} from '../products/volumes/declared.ts'
import {
  anonymousQuery,
  volumeCopiesQuery,
  type Copy,
  type VolumeHostRecord,
  volumeUsageQuery,
} from '../products/volumes/facts.ts'
import { nameMount } from '../products/volumes/folders.ts'
import { wasGivenUp } from './hosts.ts'
import { findNodesToRemove } from './nodesToRemove.ts'
import { areManagersEmpty } from './swarm.ts'
import { listSwarmNodes } from './swarmNodes.ts'
import { listSuccessorsOf } from './machines.ts'

export type VolumeLocation = {
  /** The hosts on which a swarm task mounts the volume. */
  readonly runsOn: readonly HostName[]
  readonly record?: VolumeHostRecord
} & (
  | /** No manager answers. */ { readonly is: 'unknown' }
  /** There is no swarm, or the volume was never used. */
  | { readonly is: 'none' }
  /** Several nodes have a copy, and none of them is known to be the authoritative one. */
  | { readonly is: 'spread' }
  /**
   * The volume is on `host`. 'home' is the normal case, and 'stranded' means that the volume's service runs on a different node.
   * `copy` is undefined if the host was not queried or did not answer.
   */
  | { readonly is: 'home' | 'stranded'; readonly host: HostName; readonly copy: Copy | undefined }
  /** `why` completes 'volume NAME …'. */
  | { readonly is: 'lost'; readonly host: HostName; readonly why: string }
)

/** Tolerance for comparing a copy's creation time with the clock of another machine. */
export const CLOCK_SKEW_SECONDS = 60

export function listNodeHosts(topology: Topology): readonly HostName[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  return [...new Set([...managers, ...workers])]
}

/** Returns a host's copy of a volume. Null means that the host has no copy, and undefined means that we do not know. */
export function findCopy(topology: Topology, facts: Facts, { name }: Volume, host: HostName) {
  const copies = lookUpAnswer(volumeCopiesQuery(topology, host), facts)
  return copies === undefined ? undefined : (copies?.find(copy => copy.name === name) ?? null)
}

export function listHostsWithData(topology: Topology, facts: Facts, volume: Volume): readonly HostName[] {
  return listNodeHosts(topology).filter(host => findCopy(topology, facts, volume, host)?.isFilled)
}

const NO_SWARM = null
const NO_COPY = null
const COULD_NOT_TELL = undefined

/**
 * Returns what a manager reports about the swarm's volumes and the services that use them.
 * Managers that were removed from the swarm are ignored. Returns null if there is no swarm, and undefined if no manager answered.
 */
export function readVolumeUses(topology: Topology, facts: Facts) {
  const managers = listClusterManagers(topology).filter(host => !wasGivenUp(facts, host))
  const answers = managers.map(host => lookUpAnswer(volumeUsageQuery(topology, host), facts))
  const uses = answers.find(answer => answer !== NO_SWARM && answer !== COULD_NOT_TELL)
  if (uses) return uses
  const hasNoSwarm = answers.includes(NO_SWARM) || areManagersEmpty(topology, facts)
  return hasNoSwarm ? NO_SWARM : COULD_NOT_TELL
}

export function locateVolume(topology: Topology, facts: Facts, volume: Volume): VolumeLocation {
  const uses = readVolumeUses(topology, facts)
  if (!uses) return { is: uses === NO_SWARM ? 'none' : 'unknown', runsOn: [] }
  const { home: record, runsOn = [] } = uses.volumes[volume.name] ?? {}
  if (!record) {
    const [host, ...others] = runsOn.length > 0 ? runsOn : listHostsWithData(topology, facts, volume)
    if (host === undefined || others.length > 0) return { is: host === undefined ? 'none' : 'spread', runsOn }
    return { is: 'home', host, copy: findCopy(topology, facts, volume, host) ?? undefined, runsOn }
  }
  // While a restore is still in progress, its copy does not count as the volume's location yet.
  // We recognize an unfinished restore by the services that it keeps stopped.
  const isHeld = volume.users.some(({ spec }) => uses.held.includes(spec.Name))
  const moved = isHeld ? undefined : findCopyRestoredSince(topology, facts, volume, record.since)
  const { host } = moved ?? record
  const copy = findCopy(topology, facts, volume, host)
  const isGivenUp =
    copy === COULD_NOT_TELL &&
    !topology.docker.hosts.includes(host) &&
    listSuccessorsOf(topology, host).length > 0
  const hasLeft = (isGivenUp || !Object.hasOwn(topology.hosts, host)) && !runsOn.includes(host)
  const why = hasLeft
    ? `was on ${host}, which is no longer in the playbook`
    : explainVolumeLoss(volume, moved ? { ...record, ...moved } : record, copy)
  if (why !== undefined) return { is: 'lost', host, why, runsOn, record }
  if (runsOn.length > 1 && runsOn.includes(host)) return { is: 'spread', runsOn, record }
  const is = runsOn.length === 0 || runsOn.includes(host) ? 'home' : 'stranded'
  return { is, host, copy: copy ?? undefined, runsOn, record }
}

/**
 * Finds the newest copy of a volume that a restore has created on any host after the time `since`.
 * We have to search the hosts, because a swarm that was itself restored from an older backup does not know about that copy.
 */
export function findCopyRestoredSince(topology: Topology, facts: Facts, volume: Volume, since: number) {
  let newest: { readonly host: HostName; readonly born: number } | undefined
  for (const host of Object.keys(topology.hosts)) {
    const copy = findCopy(topology, facts, volume, host)
    const isSoundRestore = copy?.isRestored && copy.isFilled && !hasRestoreFailed(copy)
    if (isSoundRestore && copy.born > (newest?.born ?? since)) newest = { host, born: copy.born }
  }
  return newest
}

/** True if this is the original Docker volume, or a replacement from a later restore. `born` is the original's creation time. */
export function isOriginalCopyOrRestoredSince(copy: Copy, born: number): boolean {
  return copy.born === born || (copy.isRestored === true && copy.born > born)
}

function explainVolumeLoss(
  { decision }: Volume,
  record: VolumeHostRecord,
  copy: Copy | null | undefined,
): string | undefined {
  const { host, wasFilled } = record
  if (copy === COULD_NOT_TELL) return undefined
  if (copy === NO_COPY) return `is gone from ${host}`
  if (wasCreatedAnew(copy, record)) return `was recreated on ${host}`
  if (isBackedUp(decision) && wasFilled && !copy.isFilled) return `has become empty on ${host}`
  return undefined
}

function wasCreatedAnew(copy: Copy, { born: createdAt, since: recordedAt }: VolumeHostRecord): boolean {
  if (createdAt !== undefined) return !isOriginalCopyOrRestoredSince(copy, createdAt)
  return !copy.isRestored && copy.born > recordedAt + CLOCK_SKEW_SECONDS
}

export function locateVolumes(topology: Topology, facts: Facts) {
  return listTrackedVolumes(topology).map(volume => ({ volume, ...locateVolume(topology, facts, volume) }))
}

/** Lists the database volumes whose service did not show the restored data after the restore. */
export function listRestoredDatabasesThatLackData(topology: Topology, facts: Facts): readonly string[] {
  const failedRestores = locateVolumes(topology, facts).filter(
    one => 'copy' in one && hasRestoreFailed(one.copy),
  )
  const isDatabase = (volume: Volume) => isDumped(volume.decision)
  return failedRestores.filter(({ volume }) => isDatabase(volume)).map(({ volume }) => volume.name)
}

function hasRestoreFailed(copy: Copy | undefined): boolean {
  const { isUncounted: didServiceMissRestoredData } = copy ?? {}
  return didServiceMissRestoredData === true
}

export function listHostsOfBackedUpVolumes(topology: Topology, facts: Facts): readonly HostName[] {
  const backedUp = locateVolumes(topology, facts).filter(({ volume }) => isBackedUp(volume.decision))
  const withKnownHost = backedUp.filter(located => 'copy' in located)
  return withKnownHost.map(({ host }) => host)
}

/** Lists the volumes that have no backup and whose node is gone. Their services are pinned to that node, and so cannot start. */
export function listVolumesLostWithNode(topology: Topology, facts: Facts, silentHosts: readonly HostName[]) {
  const deployed = readVolumeUses(topology, facts)?.services ?? {}
  const onGoneNodes = locateVolumes(topology, facts).flatMap(located => {
    if (!('host' in located)) return []
    const { volume, host, runsOn } = located
    const hasLeft = !listNodeHosts(topology).includes(host) && !findCopy(topology, facts, volume, host)
    return (hasLeft || silentHosts.includes(host)) && !runsOn.includes(host) ? { volume, host } : []
  })
  const hasBackups = (volume: Volume): boolean => topology.backup !== undefined && isBackedUp(volume.decision)
  const awaitingRestore = onGoneNodes
    .filter(({ volume }) => hasBackups(volume))
    .flatMap(({ volume }) => volume.users.map(({ spec }) => spec.Name))
  return onGoneNodes.filter(({ volume, host }) =>
    volume.users.every(
      ({ spec: { Name } }) =>
        deployed[Name]?.constraints.includes(PIN + host) && !awaitingRestore.includes(Name),
    ),
  )
}

/**
 * Warns about the old copy of a volume that was restored elsewhere while its node was down.
 * The warning appears when that node comes back, or is about to be removed.
 */
export function warnOfFormerCopies(topology: Topology, facts: Facts): readonly Finding[] {
  const cluster = getClusterSpec(topology)
  const nodes = cluster ? listSwarmNodes(cluster, facts) : []
  const isBackOrLeaving = (host: HostName): boolean =>
    nodes.some(node => node.hostname === host && classifyNodeState(node) === 'up') ||
    findNodesToRemove(topology, facts).some(({ name }) => name === host)
  return locateVolumes(topology, facts).flatMap(({ volume, record, runsOn }) =>
    (record?.formerHosts ?? []).flatMap(host => {
      const copy = findCopy(topology, facts, volume, host)
      const mayHaveCopy = copy === undefined ? isBackOrLeaving(host) : copy?.isFilled
      if (!mayHaveCopy || runsOn.includes(host)) return []
      const { Image = '', Mounts = [] } = volume.users[0]?.spec.TaskTemplate.ContainerSpec ?? {}
      const path = Mounts.find(mount => nameMount(mount) === volume.name)?.Target ?? ''
      const message = `${host} ${copy ? 'still has' : 'may still have'} the former volume ${volume.name}, the only copy of the data written after the restored backup`
      const help = `before you wipe ${host}, open that copy there with \`docker run --network none -v ${volume.name}:${path} ${Image}\`, and copy out the newer data. Then remove the copy or the node`
      return createFinding(FORMER_COPY, getVolumePlaybookPath(volume), message, help)
    }),
  )
}

export interface MissingVolume {
  readonly volume: Volume
  /** The host that had the volume, if the swarm has recorded it. */
  readonly host: HostName | undefined
  readonly why: string
}

/**
 * Lists the volumes that are missing from a working swarm. This includes volumes that have never been seen on any node.
 * Such a volume may simply be new, so the caller must check whether a backup has it.
 */
export function listMissingVolumes(topology: Topology, facts: Facts): readonly MissingVolume[] {
  if (!readVolumeUses(topology, facts)) return []
  return locateVolumes(topology, facts).flatMap((located): MissingVolume | [] => {
    const { volume } = located
    if (located.is === 'lost') return { volume, host: located.host, why: located.why }
    const isOnNoNode = located.is === 'none'
    if (!isOnNoNode || !isBackedUp(volume.decision)) return []
    const copies = listNodeHosts(topology).map(host => findCopy(topology, facts, volume, host))
    return copies.includes(COULD_NOT_TELL) ? [] : { volume, host: undefined, why: 'is not on any node' }
  })
}

/** Folders that nobody expects to outlive a container. */
const SCRATCH_FOLDERS = ['/tmp', '/var/tmp', '/run', '/var/run']

export function listAnonymousVolumes(topology: Topology, facts: Facts) {
  return listNodeHosts(topology).flatMap(host => {
    const volumes = lookUpAnswer(anonymousQuery(topology, host), facts) ?? []
    return volumes.map(volume => ({ ...volume, host }))
  })
}

/** Lists the anonymous volumes whose data a service would lose at its next restart. */
export function listAnonymousVolumesWithData(topology: Topology, facts: Facts) {
  return listAnonymousVolumes(topology, facts).filter(
    ({ path, hasData }) => hasData && !SCRATCH_FOLDERS.includes(path),
  )
}

/** Lists the anonymous volumes that the user probably expects to be backed up, because the playbook backs up other data. */
export function listAnonymousDataOfBackedUpServices(topology: Topology, facts: Facts) {
  if (isAccepted(topology, ANONYMOUS_DATA)) return []
  if (topology.backup) return listAnonymousVolumesWithData(topology, facts)
  const backedUp = listTrackedVolumes(topology).filter(({ decision }) => isBackedUp(decision))
  const services = backedUp.flatMap(({ users }) => users.map(({ spec }) => spec.Name))
  return listAnonymousVolumesWithData(topology, facts).filter(({ service }) => services.includes(service))
}
