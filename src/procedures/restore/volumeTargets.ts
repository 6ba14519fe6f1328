// Decides which volumes a restore brings back, and onto which nodes.
import { listSpareHosts } from '../../compile/usedHosts.ts'
import { diagnoseHost, hasManagerState, isActiveNode, isEngineStopped } from '../../diagnosis/hosts.ts'
import {
  CLOCK_SKEW_SECONDS,
  isOriginalCopyOrRestoredSince,
  findCopy,
  findCopyRestoredSince,
  listNodeHosts,
  locateVolumes,
  readVolumeUses,
} from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { nodesQuery } from '../../products/stacks/nodes.ts'
import { findDumpingService, getVolumePlaybookPath, nameVolumeData } from '../../products/volumes/declared.ts'
import { nameMount } from '../../products/volumes/folders.ts'
import { listServicesToStop } from '../../products/volumes/ops.ts'
import { listPlannedNodes } from '../apply/stacks/placement.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { checkServicesCanStop } from '../backup/anonymousVolumes.ts'
import { adviseConstraintForWorkingNode } from '../apply/volumes/otherNode.ts'
import { fitsNode } from '../apply/volumes/placement.ts'
import { canRestoreVolumeFromPart, explainWhyDumpCannotBeLoaded } from './fillVolume.ts'
import { listWipedWorkersSafeToRejoin } from './rejoinWorkers.ts'
import { type RestoreSource, SEE_OTHER_SETS } from './steps.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { listSuccessorsOf } from '../../diagnosis/machines.ts'

type Located = ReturnType<typeof locateVolumes>[number]

export interface VolumeTarget {
  readonly located: Located
  readonly volume: Located['volume']
  readonly part: StoredDataPart
  readonly host: HostName
  /**
   * True if the volume has moved to this host since the backup, so the host has newer data that the restored swarm does not know
   * about. That data is kept, and the swarm is told the volume's new host.
   */
  readonly hasMovedHere?: true
}

/** Why a volume cannot be restored, and what the user can do about it. */
interface Obstacle {
  readonly why: string
  readonly help: string
}

export const isSwarmLost = (topology: Topology, facts: Facts) => readVolumeUses(topology, facts) === null

/** Chooses the volumes to restore: the volumes named by `--volume`, or without that flag, every volume that is lost. */
export function chooseVolumeTargets(topology: Topology, facts: Facts, source: RestoreSource) {
  const { set: backupSet, data = [], only } = source
  const targets: VolumeTarget[] = []
  const findings: Finding[] = []
  for (const located of locateVolumes(topology, facts)) {
    const { volume } = located
    const part = data.find(({ name }) => name === nameVolumeData(volume))
    const isMissing = ['none', 'lost'].includes(located.is) || isBeforeFirstQuery(facts)
    const isWanted = only ? only.volumes.includes(volume.name) : part && isMissing
    if (!isWanted) continue
    const choice = part
      ? chooseTarget(topology, facts, located, part, source)
      : { why: `backup ${backupSet.set} does not have it`, help: SEE_OTHER_SETS }
    if (choice === undefined) continue
    if ('why' in choice) {
      const message = `volume ${volume.name} cannot be restored: ${choice.why}`
      findings.push(createFinding('RB1446', getVolumePlaybookPath(volume), message, choice.help))
    } else targets.push(choice)
  }
  findings.push(
    ...checkServicesCanStop(topology, facts, listServicesToStop(targets)),
    ...targets.flatMap(checkMountsNestedInRestoredVolume),
  )
  return { targets, findings }
}

/**
 * Chooses the node onto which a volume is restored, or explains why none fits.
 * Returns undefined if the volume needs no restore, because its node has survived the loss of the swarm with the data intact.
 */
function chooseTarget(
  topology: Topology,
  facts: Facts,
  located: Located,
  part: StoredDataPart,
  source: RestoreSource,
): VolumeTarget | Obstacle | undefined {
  const { volume } = located
  const { only } = source
  const eligibleHosts = listHostsForVolume(topology, facts, located, source)
  const mayHaveSurvived = !only && located.is === 'none'
  const unread = mayHaveSurvived && findHostWithUnreadableCopy(topology, facts, located, part, eligibleHosts)
  if (unread) return explainWhyHostMayHideNewerData(facts, located, unread)
  const survivor = findHostWithNewerDataThanBackup(topology, facts, located, part, source)
  const doesSwarmKnowHost = survivor === part.host && !needsNewSwarm(topology, facts, source.set)
  if (doesSwarmKnowHost && listNodeHosts(topology).includes(survivor)) return undefined
  if (survivor && eligibleHosts.includes(survivor))
    return { located, volume, part, host: survivor, hasMovedHere: true }
  if (survivor)
    return {
      why: `${survivor} has newer data than the backup, but is not an active node that meets the placement constraints of the volume's services`,
      help: `make ${survivor} an active node that meets the placement constraints until the restore is done. To give up the newer data instead, remove the volume from ${survivor}`,
    }
  if (!canRestoreVolumeFromPart(volume, part)) return explainWhyDumpCannotBeLoaded(volume, part)
  const deployed = readVolumeUses(topology, facts)?.services
  const dumper = findDumpingService(volume)?.spec.Name ?? ''
  if (part.how === 'dump' && only && deployed && !deployed[dumper])
    return {
      why: `service ${dumper} is needed to load the volume's dump, but is not deployed`,
      help: 'run `runbook status FILE` to see how to restore the service',
    }
  const volumeHost = 'host' in located ? [located.host, ...listSuccessorsOf(topology, located.host)] : []
  const preferred = only?.to ? [only.to] : [...volumeHost, ...located.runsOn, part.host, ...eligibleHosts]
  const assumed = isBeforeFirstQuery(facts) ? topology.docker.hosts[0] : undefined
  const host = preferred.find(name => eligibleHosts.includes(name)) ?? assumed
  if (host === undefined)
    return explainWhyNoNodeCanTakeVolume(topology, facts, located, eligibleHosts, only?.to)
  const target = { located, volume, part, host }
  return (only && explainWhyServiceWouldLackOtherVolume(topology, facts, target, only.volumes)) ?? target
}

function explainWhyHostMayHideNewerData(facts: Facts, { volume }: Located, host: HostName): Obstacle {
  if (isEngineStopped(facts, host))
    return {
      why: `${host} may still have newer data than the backup, but its Docker Engine is stopped`,
      help: `run \`systemctl start docker\` on ${host}, then run the restore again`,
    }
  return {
    why: `${host} may still have newer data than the backup, but its Docker Engine did not report whether the volume exists`,
    help: `make sure that \`docker volume inspect ${volume.name}\` works on ${host}, then run the restore again`,
  }
}

function explainWhyNoNodeCanTakeVolume(
  topology: Topology,
  facts: Facts,
  { volume }: Located,
  eligibleHosts: readonly HostName[],
  wantedHost: HostName | undefined,
): Obstacle {
  const subject = wantedHost ? `${wantedHost} is not an` : 'there is no'
  const why = `${subject} active node that answers and meets the constraints of its services`
  const helpToChoose = `choose one of ${eligibleHosts.join(', ')}, or change the constraints in the Compose file`
  if (eligibleHosts.length > 0) return { why, help: helpToChoose }
  const generalHelp = 'change the constraints in the Compose file, or add a node that meets them'
  return { why, help: adviseConstraintForWorkingNode(topology, facts, volume) ?? generalHelp }
}

function explainWhyServiceWouldLackOtherVolume(
  topology: Topology,
  facts: Facts,
  { volume, host }: VolumeTarget,
  restoredNames: readonly string[],
): Obstacle | undefined {
  const services = volume.users.map(({ spec }) => spec.Name)
  const sharesService = (other: Located) =>
    other.volume.users.some(({ spec }) => services.includes(spec.Name))
  const hasDataOnOtherHost = (other: Located) =>
    other.is === 'home' && other.copy?.isFilled && other.host !== host
  const staying = locateVolumes(topology, facts).filter(other => !restoredNames.includes(other.volume.name))
  const leftBehind = staying.filter(hasDataOnOtherHost).find(sharesService)?.volume
  if (!leftBehind) return undefined
  return {
    why: `a service that uses it also needs volume ${leftBehind.name}, whose data is not on ${host}`,
    help: `restore the volumes together with --volume ${[...restoredNames, leftBehind.name].join()}, or mark volume ${leftBehind.key} as \`disposable\` in the playbook`,
  }
}

/** Refuses to load a dump if another writable mount is nested inside the volume. That mount would be read-only during the load. */
function checkMountsNestedInRestoredVolume({ volume, part }: VolumeTarget): readonly Finding[] {
  if (part.how !== 'dump') return []
  const mounts = findDumpingService(volume)?.spec.TaskTemplate.ContainerSpec.Mounts ?? []
  const mountPoint = mounts.find(mount => nameMount(mount) === volume.name)?.Target
  const pathPrefix = mountPoint?.replace(/\/?$/, '/')
  const otherNamedMounts = mounts.filter(mount => ![volume.name, ''].includes(nameMount(mount)))
  const normallyWritable = otherNamedMounts.filter(mount => !mount.ReadOnly)
  const nested = normallyWritable.filter(({ Target }) => pathPrefix && Target?.startsWith(pathPrefix))
  return nested.map(({ Source = '', Target = '' }) => {
    const dumpLoadMayFail = `loading volume ${volume.name} may need to write to ${Source}, which is mounted inside it at ${Target} and is read-only during the load`
    const help = `if the load does not write to ${Target}, accept RB1451`
    return createFinding('RB1451', getVolumePlaybookPath(volume), dumpLoadMayFail, help)
  })
}

/** True if the host's Docker Engine did not say whether it has the volume. `findCopy` returns null for a definite "no". */
const isEngineSilentOnVolume = (topology: Topology, facts: Facts, { volume }: Located, host: HostName) =>
  isEngineStopped(facts, host) || findCopy(topology, facts, volume, host) === undefined

/** Finds a reachable host that may have the volume, but whose engine is stopped or hangs. */
function findHostWithUnreadableCopy(
  topology: Topology,
  facts: Facts,
  located: Located,
  { host: hostAtBackupTime }: StoredDataPart,
  eligibleHosts: readonly HostName[],
): HostName | undefined {
  const isNewMachine = (host: HostName) => diagnoseHost(facts, host).is === 'empty'
  const hasNoSwarm = isSwarmLost(topology, facts)
  // Check former workers too. They still have their volumes, and only the lost swarm knew which volumes those are.
  const spares = hasNoSwarm ? listSpareHosts(topology) : []
  const formerWorkers = spares.filter(host => !hasManagerState(facts, host))
  const possibleHosts = hasNoSwarm ? [...eligibleHosts, ...formerWorkers] : []
  const mayHaveMovedTo = possibleHosts.filter(host => !isNewMachine(host))
  const askedHosts = [...topology.docker.hosts, ...spares]
  const answeringHosts = listAnsweringHosts(facts)
  const answersOverSsh = (host: HostName) => askedHosts.includes(host) && answeringHosts.has(host)
  const mayStillHaveVolume = [hostAtBackupTime, ...mayHaveMovedTo].filter(answersOverSsh)
  return mayStillHaveVolume.find(host => isEngineSilentOnVolume(topology, facts, located, host))
}

/**
 * Returns the time (Unix seconds) after which a volume counts as newer than the backup.
 * It allows for clock skew, because different machines record the backup's upload and the volume's creation.
 */
function getCutoffForNewerCopies(
  { born: volumeCreatedAt = 0 }: StoredDataPart,
  { keptAt: uploadedAt }: RestoreSource,
): number {
  const countNoCopyAsNewer = Infinity
  if (uploadedAt === undefined) return countNoCopyAsNewer
  const earliestUploadTime = Date.parse(uploadedAt) / 1000 - CLOCK_SKEW_SECONDS
  return Math.max(volumeCreatedAt, earliestUploadTime)
}

/**
 * After the loss of a swarm, finds a surviving host that has newer data for a volume than the backup.
 * The volume may still be on its original host, or may have moved since the backup.
 */
function findHostWithNewerDataThanBackup(
  topology: Topology,
  facts: Facts,
  { volume }: Located,
  backedUp: StoredDataPart,
  source: RestoreSource,
): HostName | undefined {
  const restoresWholeLostSwarm = !source.only && isSwarmLost(topology, facts)
  if (!restoresWholeLostSwarm) return undefined
  const newerCopy = findCopyRestoredSince(topology, facts, volume, getCutoffForNewerCopies(backedUp, source))
  if (newerCopy) return newerCopy.host
  const { host: originalHost, born: originalCreatedAt } = backedUp
  const copy = findCopy(topology, facts, volume, originalHost)
  if (!copy?.isFilled || originalCreatedAt === undefined) return undefined
  const hasStayedInUseSinceBackup = isOriginalCopyOrRestoredSince(copy, originalCreatedAt)
  return hasStayedInUseSinceBackup ? originalHost : undefined
}

/**
 * Lists the nodes onto which a volume can be restored.
 * With `--volume`, a wiped worker is the last resort, because it has to rejoin the swarm first.
 */
function listHostsForVolume(topology: Topology, facts: Facts, { volume }: Located, source: RestoreSource) {
  const manager = pickStackManager(topology, facts)
  const nodesAfterPlan = listPlannedNodes(topology, facts, manager) ?? []
  const schedulableAfterPlan = nodesAfterPlan.filter(({ closed: whyUnschedulable }) => !whyUnschedulable)
  const listFitting = (nodes: readonly Parameters<typeof fitsNode>[1][]): readonly HostName[] => {
    const fitting = nodes.filter(node => volume.users.every(user => fitsNode(user, node)))
    return fitting.map(node => node.name).filter(host => topology.docker.hosts.includes(host))
  }
  const isWholeRestore = source.only === undefined
  if (isWholeRestore) return listFitting(schedulableAfterPlan)
  const activeNow = (lookUpAnswer(nodesQuery(manager), facts) ?? [])
    .filter(({ hostname, availability }) => availability === 'active' && isActiveNode(facts, hostname))
    .map(node => ({ ...node, name: node.hostname }))
  const fittingNow = listFitting(activeNow)
  if (fittingNow.length > 0) return fittingNow
  const rejoiningWorkers = listWipedWorkersSafeToRejoin(topology, facts, source)
  return listFitting(schedulableAfterPlan).filter(host => rejoiningWorkers.includes(host))
}
