// Decides which volumes a restore brings back, and onto which nodes.
import { diagnoseHost, isActiveNode, isEngineStopped } from '../../diagnosis/hosts.ts'
import {
  CLOCK_SKEW_SECONDS,
  continuesCopy,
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
import { findDumpingUser, getVolumePath, nameVolumeData } from '../../products/volumes/declared.ts'
import { nameMount } from '../../products/volumes/folders.ts'
import { listServicesToHold } from '../../products/volumes/ops.ts'
import { listPlannedNodes } from '../apply/stacks/placement.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { checkServicesCanStop } from '../backup/anonymousVolumes.ts'
import { adviseOtherNode } from '../apply/volumes/otherNode.ts'
import { fitsNode } from '../apply/volumes/placement.ts'
import { canFill, describeUnloadableDump, WRITE_LOAD } from './fillVolume.ts'
import { listWorkersToRejoin } from './rejoinWorkers.ts'
import type { RestoreSource } from './steps.ts'

type Located = ReturnType<typeof locateVolumes>[number]

export interface VolumeTarget {
  readonly located: Located
  readonly volume: Located['volume']
  readonly part: StoredDataPart
  readonly host: HostName
  /** True if the data has moved to this host since the backup. It stays, and the restored swarm is told of it. */
  readonly hasMovedHere?: true
}

/** The reason for which a volume cannot be restored, and the way out. */
interface Obstacle {
  readonly why: string
  readonly help: string
}

/** Chooses the volumes that `--volume` names, or else those that are lost. */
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
      : {
          why: `set ${backupSet.set} does not have it`,
          help: '`runbook backup list FILE` shows the sets that do',
        }
    if (choice === undefined) continue
    if ('why' in choice) {
      const message = `volume ${volume.name} cannot be restored: ${choice.why}`
      findings.push(createFinding('RB1446', getVolumePath(volume), message, choice.help))
    } else targets.push(choice)
  }
  findings.push(
    ...checkServicesCanStop(topology, facts, listServicesToHold(targets)),
    ...targets.flatMap(checkInnerMounts),
  )
  return { targets, findings }
}

/** Returns undefined if the volume needs no step: its node has outlived the swarm. */
function chooseTarget(
  topology: Topology,
  facts: Facts,
  located: Located,
  part: StoredDataPart,
  source: RestoreSource,
): VolumeTarget | Obstacle | undefined {
  const { volume } = located
  const { only } = source
  const places = listPlaces(topology, facts, located, source)
  const unread =
    !only && located.is === 'none' && findHostWithUnreadCopy(topology, facts, located, part, places)
  if (unread) return describeUnreadCopy(facts, located, unread)
  const survivor = findSurvivingHost(topology, facts, located, part, source)
  if (survivor === part.host && listNodeHosts(topology).includes(survivor)) return undefined
  if (survivor && places.includes(survivor))
    return { located, volume, part, host: survivor, hasMovedHere: true }
  if (survivor)
    return {
      why: `${survivor} has newer data, but is no active node that meets the constraints of its services`,
      help: `make ${survivor} such a node until the restore is done. To go on without that data, remove the volume there`,
    }
  if (!canFill(volume, part)) return { why: describeUnloadableDump(volume, part), help: WRITE_LOAD }
  const deployed = readVolumeUses(topology, facts)?.services
  const dumper = findDumpingUser(volume)?.spec.Name ?? ''
  if (part.how === 'dump' && only && deployed && !deployed[dumper])
    return {
      why: `service ${dumper}, which loads its dump, is not deployed`,
      help: '`runbook status FILE` says how to bring it back',
    }
  const volumeHost = 'host' in located ? [located.host] : []
  const preferred = only?.to ? [only.to] : [...volumeHost, ...located.runsOn, part.host, ...places]
  const assumed = isBeforeFirstQuery(facts) ? topology.docker.hosts[0] : undefined
  const host = preferred.find(name => places.includes(name)) ?? assumed
  if (host === undefined) return describeLackOfNode(topology, facts, located, places, only?.to)
  const target = { located, volume, part, host }
  return (only && findPartingOfVolumes(topology, facts, target, only.volumes)) ?? target
}

function describeUnreadCopy(facts: Facts, { volume }: Located, host: HostName): Obstacle {
  if (isEngineStopped(facts, host))
    return {
      why: `${host} may still have newer data, which its stopped engine does not show`,
      help: `run \`systemctl start docker\` on ${host}, then run the restore again`,
    }
  return {
    why: `${host} may still have newer data, but its engine does not list its volumes`,
    help: `make \`docker volume inspect ${volume.name}\` answer on ${host}, then run the restore again`,
  }
}

function describeLackOfNode(
  topology: Topology,
  facts: Facts,
  { volume }: Located,
  places: readonly HostName[],
  wantedHost: HostName | undefined,
): Obstacle {
  const subject = wantedHost ? `${wantedHost} is not an` : 'there is no'
  const why = `${subject} active node that answers and meets the constraints of its services`
  if (places.length > 0)
    return { why, help: `choose one of ${places.join(', ')}, or change the constraints in the Compose file` }
  const generalHelp = 'change the constraints in the Compose file, or bring a node that meets them'
  return { why, help: adviseOtherNode(topology, facts, volume) ?? generalHelp }
}

/** Refuses to take a service to a host that lacks another of its volumes. */
function findPartingOfVolumes(
  topology: Topology,
  facts: Facts,
  { volume, host }: VolumeTarget,
  restoredNames: readonly string[],
): Obstacle | undefined {
  const services = volume.users.map(({ spec }) => spec.Name)
  const others = locateVolumes(topology, facts).filter(other => !restoredNames.includes(other.volume.name))
  const elsewhere = others.filter(other => other.is === 'home' && other.copy?.isFilled && other.host !== host)
  const left = elsewhere.find(other => other.volume.users.some(({ spec }) => services.includes(spec.Name)))
  if (!left) return undefined
  return {
    why: `on ${host} its service would lack the data of volume ${left.volume.name}`,
    help: `restore both, with --volume ${[...restoredNames, left.volume.name].join()}, or declare ${left.volume.key} \`disposable\``,
  }
}

/** Refuses to load a dump through a mount inside of its volume's folder. The loading copy of the service may only read that mount. */
function checkInnerMounts({ volume, part }: VolumeTarget): readonly Finding[] {
  if (part.how !== 'dump') return []
  const mounts = findDumpingUser(volume)?.spec.TaskTemplate.ContainerSpec.Mounts ?? []
  const folder = mounts.find(mount => nameMount(mount) === volume.name)?.Target?.replace(/\/?$/, '/')
  const shared = mounts.filter(mount => ![volume.name, ''].includes(nameMount(mount)) && !mount.ReadOnly)
  const inner = shared.filter(({ Target }) => folder && Target?.startsWith(folder))
  return inner.map(({ Source = '', Target = '' }) =>
    createFinding(
      'RB1451',
      getVolumePath(volume),
      `the load of volume ${volume.name} may have to write to ${Source}, which is mounted inside of it at ${Target} and is read-only meanwhile`,
      `if the load does not write to ${Target}, accept RB1451`,
    ),
  )
}

/** Finds a host that may have the volume and answers, but not about that: its engine is stopped, or hangs. */
function findHostWithUnreadCopy(
  topology: Topology,
  facts: Facts,
  { volume }: Located,
  { host: oldHome }: StoredDataPart,
  places: readonly HostName[],
): HostName | undefined {
  const isSwarmLost = readVolumeUses(topology, facts) === null
  const laterHosts = isSwarmLost ? places.filter(host => diagnoseHost(facts, host).is !== 'empty') : []
  const answering = listAnsweringHosts(facts)
  const asked = [oldHome, ...laterHosts].filter(
    host => topology.docker.hosts.includes(host) && answering.has(host),
  )
  return asked.find(
    host => isEngineStopped(facts, host) || findCopy(topology, facts, volume, host) === undefined,
  )
}

/** Finds the host that has outlived the swarm with newer data than the backup set: the volume's host then, or where it has moved since. */
function findSurvivingHost(
  topology: Topology,
  facts: Facts,
  { volume }: Located,
  { host, born }: StoredDataPart,
  { only, keptAt }: RestoreSource,
): HostName | undefined {
  if (only || readVolumeUses(topology, facts) !== null) return undefined
  const uploadedAtSeconds = keptAt === undefined ? Infinity : Date.parse(keptAt) / 1000
  const backedUpAt = Math.max(born ?? 0, uploadedAtSeconds - CLOCK_SKEW_SECONDS)
  const moved = findCopyRestoredSince(topology, facts, volume, backedUpAt)
  if (moved) return moved.host
  const copy = findCopy(topology, facts, volume, host)
  return copy?.isFilled && born !== undefined && continuesCopy(copy, born) ? host : undefined
}

/** Lists the hosts that can take the volume. A restore of volumes alone lets a wiped worker join only if no present node can. */
function listPlaces(topology: Topology, facts: Facts, { volume }: Located, source: RestoreSource) {
  const manager = pickStackManager(topology, facts)
  const planned = (listPlannedNodes(topology, facts, manager) ?? []).filter(({ closed }) => !closed)
  const listFitting = (nodes: readonly Parameters<typeof fitsNode>[1][]): readonly HostName[] => {
    const fitting = nodes.filter(node => volume.users.every(user => fitsNode(user, node)))
    return fitting.map(node => node.name).filter(host => topology.docker.hosts.includes(host))
  }
  if (!source.only) return listFitting(planned)
  const active = (lookUpAnswer(nodesQuery(manager), facts) ?? [])
    .filter(({ hostname, availability }) => availability === 'active' && isActiveNode(facts, hostname))
    .map(node => ({ ...node, name: node.hostname }))
  const present = listFitting(active)
  const wiped = listWorkersToRejoin(topology, facts, source)
  return present.length > 0 ? present : listFitting(planned).filter(host => wiped.includes(host))
}
