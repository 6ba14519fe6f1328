// Decides which volumes a restore brings back, and onto which nodes.
import { isActiveNode, isEngineStopped } from '../../diagnosis/hosts.ts'
import {
  CLOCK_SKEW_SECONDS,
  continuesCopy,
  findCopy,
  listHostsWithData,
  locateVolumes,
  readVolumeUses,
} from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { StoredDataPart } from '../../products/backupSets/set.ts'
import { nodesQuery } from '../../products/stacks/nodes.ts'
import { findDumpingUser, getVolumePath, nameVolumeData } from '../../products/volumes/declared.ts'
import { nameMount } from '../../products/volumes/folders.ts'
import { listServicesToHold } from '../../products/volumes/ops.ts'
import { listPlannedNodes } from '../apply/stacks/placement.ts'
import { pickStackManager } from '../apply/stacks/survey.ts'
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

/** Chooses the volumes that `--volume` names, or else those that are lost. */
export function chooseVolumeTargets(topology: Topology, facts: Facts, source: RestoreSource) {
  const { set, data = [], only } = source
  const targets: VolumeTarget[] = []
  const findings: Finding[] = []
  const volumes = locateVolumes(topology, facts)
  for (const located of volumes) {
    const { volume } = located
    const part = data.find(({ name }) => name === nameVolumeData(volume))
    const newHome = part && findHomeSinceBackup(topology, facts, located, part, source)
    if (newHome) {
      targets.push({ located, volume, part, host: newHome, hasMovedHere: true })
      continue
    }
    if (only ? !only.volumes.includes(volume.name) : !part || !isMissing(topology, facts, located, part))
      continue
    const refuse = (why: string, help: string) =>
      findings.push(
        createFinding(
          'RB1446',
          getVolumePath(volume),
          `volume ${volume.name} cannot be restored: ${why}`,
          help,
        ),
      )
    const places = listPlaces(topology, facts, located, source)
    const preferred = only?.to
      ? [only.to]
      : ['host' in located ? located.host : '', ...located.runsOn, part?.host, ...places]
    const host =
      preferred.find(name => places.includes(name ?? '')) ??
      (isBeforeFirstQuery(facts) ? topology.docker.hosts[0] : undefined)
    const left = volumes.find(
      other =>
        other.is === 'home' &&
        other.copy?.isFilled &&
        other.host !== host &&
        only?.volumes.includes(other.volume.name) === false &&
        other.volume.users.some(({ spec }) => volume.users.some(user => user.spec.Name === spec.Name)),
    )
    const deployed = readVolumeUses(topology, facts)?.services
    const dumper = findDumpingUser(volume)?.spec.Name ?? ''
    if (!part) refuse(`set ${set.set} does not have it`, '`runbook backup list FILE` shows the sets that do')
    else if (!only && located.is === 'none' && isEngineStopped(facts, part.host))
      refuse(
        `${part.host} may still have newer data, which its stopped engine does not show`,
        `run \`systemctl start docker\` on ${part.host}, then run the restore again`,
      )
    else if (!only && located.is === 'none' && isCopyUnread(topology, facts, volume, part.host))
      refuse(
        `${part.host} may still have newer data, but its engine does not list its volumes`,
        `make \`docker volume inspect ${volume.name}\` answer on ${part.host}, then run the restore again`,
      )
    else if (!canFill(volume, part)) refuse(describeUnloadableDump(volume, part), WRITE_LOAD)
    else if (part.how === 'dump' && only && deployed && !deployed[dumper])
      refuse(
        `service ${dumper}, which loads its dump, is not deployed`,
        '`runbook status FILE` says how to bring it back',
      )
    else if (host === undefined)
      refuse(
        `${only?.to ? `${only.to} is not an` : 'there is no'} active node that answers and meets the constraints of its services`,
        places.length > 0
          ? `choose one of ${places.join(', ')}, or change the constraints in the Compose file`
          : (adviseOtherNode(topology, facts, volume) ??
              'change the constraints in the Compose file, or bring a node that meets them'),
      )
    else if (left)
      refuse(
        `on ${host} its service would lack the data of volume ${left.volume.name}`,
        `restore both, with --volume ${[...(only?.volumes ?? []), left.volume.name].join()}, or declare ${left.volume.key} \`disposable\``,
      )
    else targets.push({ located, volume, part, host })
  }
  findings.push(
    ...checkServicesCanStop(topology, facts, listServicesToHold(targets)),
    ...targets.flatMap(checkInnerMounts),
  )
  return { targets, findings }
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

/** True if the host answers, but not about the volume, as when its engine hangs. */
function isCopyUnread(topology: Topology, facts: Facts, volume: Located['volume'], host: HostName): boolean {
  const isAsked = topology.docker.hosts.includes(host) && listAnsweringHosts(facts).has(host)
  return isAsked && findCopy(topology, facts, volume, host) === undefined
}

/** Finds the node to which a restore has moved the volume after the backup. A swarm from that backup knows only the old one. */
function findHomeSinceBackup(
  topology: Topology,
  facts: Facts,
  located: Located,
  { host: oldHome, born = 0 }: StoredDataPart,
  source: RestoreSource,
): HostName | undefined {
  const isSwarmLost = readVolumeUses(topology, facts) === null
  if (!isSwarmLost || source.only || source.keptAt === undefined) return undefined
  const backedUpAt = Math.max(born, Date.parse(source.keptAt) / 1000 - CLOCK_SKEW_SECONDS)
  const restoredSince = listHostsWithData(topology, facts, located.volume).flatMap(host => {
    const copy = findCopy(topology, facts, located.volume, host)
    return copy?.isRestored && !copy.isUncounted && copy.born > backedUpAt ? { host, born: copy.born } : []
  })
  const [newest] = restoredSince.toSorted((a, b) => b.born - a.born)
  if (!newest || newest.host === oldHome) return undefined
  return listPlaces(topology, facts, located, source).find(place => place === newest.host)
}

function isMissing(
  topology: Topology,
  facts: Facts,
  located: Located,
  { host, born }: StoredDataPart,
): boolean {
  if (located.is !== 'none') return located.is === 'lost' || isBeforeFirstQuery(facts)
  // A worker may outlive its managers, and its data is newer than the backup's.
  const copy = readVolumeUses(topology, facts) === null && findCopy(topology, facts, located.volume, host)
  return !copy || !copy.isFilled || born === undefined || !continuesCopy(copy, born)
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
