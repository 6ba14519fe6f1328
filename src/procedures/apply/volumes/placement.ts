// Predicts whether a plan could move a service away from the node that has the data of its volume.
import { isAccepted, refuseOnlyApply } from '../../../compile/accept.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import {
  listHostsWithData,
  listNodeHosts,
  locateVolumes,
  readVolumeUses,
} from '../../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { DATA_LOST } from '../../../findings/volumes.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { meetsConstraints, type PlacementNode } from '../../../products/stacks/compose/placement.ts'
import type { ServiceSpec } from '../../../products/stacks/compose/spec.ts'
import { namesNode } from '../../../products/stacks/pin.ts'
import {
  getVolumePlaybookPath,
  isBackedUp,
  type Volume,
  type VolumeUser,
} from '../../../products/volumes/declared.ts'
import { listPlannedNodes, type PlannedNode, takesTasks } from '../stacks/placement.ts'
import { pickStackManager } from '../stacks/observation.ts'

export type Located = ReturnType<typeof locateVolumes>[number]
type NamedNode = PlacementNode & { readonly name: string }
type Uses = ReturnType<typeof readVolumeUses>

interface VolumeForecast {
  readonly located: Located
  readonly finding: Finding | undefined
  /** The host that has the volume's data, on which the services that mount the volume must run after the plan. */
  readonly staysOn: HostName | undefined
  /** True if the playbook accepts the loss of the volume's data. */
  readonly isGivenUp: boolean
}

/** Only a service with a single replica is pinned. The user must place services with several replicas, and jobs. */
export function canBePinned(spec: ServiceSpec): boolean {
  return spec.Mode.Replicated !== undefined && (spec.Mode.Replicated.Replicas ?? 1) === 1 && !namesNode(spec)
}

const mayMeetConstraints = (node: NamedNode, constraints: readonly string[] | undefined): boolean =>
  meetsConstraints({ hostname: node.name, ...node }, constraints) !== false

export const fitsNode = ({ spec }: Pick<VolumeUser, 'spec'>, node: NamedNode): boolean =>
  mayMeetConstraints(node, spec.TaskTemplate.Placement?.Constraints)

export const findHostWithData = (located: Located): HostName | undefined =>
  'copy' in located ? located.host : undefined

export const isNewVolume = ({ is }: Pick<Located, 'is'>): boolean => is === 'none'

export const isWithItsService = (located: Located): located is Located & { readonly is: 'home' } =>
  located.is === 'home'

const findSilentHostWithData = (located: Located): HostName | undefined =>
  'copy' in located && !located.copy ? located.host : undefined

const hasBackups = ({ decision }: Volume): boolean => isBackedUp(decision)

const deploysOnlyStacks = ({ only }: Topology): boolean => only?.stacks !== undefined

/** Puts workers before managers, which are better kept free of data. */
export const sortWorkersFirst = (nodes: readonly PlannedNode[]): readonly PlannedNode[] =>
  nodes.toSorted((a, b) => Number(a.role === 'manager') - Number(b.role === 'manager'))

export function forecastVolumes(topology: Topology, facts: Facts): readonly VolumeForecast[] {
  const volumes = locateVolumes(topology, facts)
  if (volumes.length === 0) return []
  const nodes = listPlannedNodes(topology, facts, pickStackManager(topology, facts)) ?? []
  const upgraded =
    topology.docker.install && !topology.only?.stacks ? findOutdatedEngineHosts(topology, facts) : []
  const uses = readVolumeUses(topology, facts)
  return volumes.map(located => {
    const { volume } = located
    const volumeHost = findHostWithData(located)
    // A saved release is being deployed, not the Compose files. So the constraints in those files cannot move the service.
    if (volume.stack.release !== undefined) {
      const finding =
        reportVolumeOnSilentFormerNode(topology, located) ?? reportLostOrStrandedData(topology, located, true)
      return { located, finding, staysOn: volumeHost, isGivenUp: false }
    }
    const listPlaces = (user: VolumeUser) =>
      sortWorkersFirst(nodes).filter(node => takesTasks(node) && fitsNode(user, node))
    const getsPin = (user: VolumeUser): boolean =>
      canBePinned(user.spec) &&
      located.is !== 'stranded' &&
      // Do not pin the service to a node that the playbook drains. The service will move if the user accepts the data loss.
      topology.swarm?.nodes?.[volumeHost ?? '']?.availability !== 'drain' &&
      nodes.every(node => node.name !== volumeHost || fitsNode(user, node))
    const movable = volume.users.find(
      user =>
        !getsPin(user) &&
        listPlaces(user).filter(({ name }) => name !== volumeHost).length > (volumeHost ? 0 : 1),
    )
    const places = movable ? listPlaces(movable).map(({ name }) => name) : []
    const loss =
      reportVolumeOnSilentFormerNode(topology, located) ??
      reportLostOrStrandedData(topology, located, movable !== undefined) ??
      reportDataLeftBehind(located, movable, nodes, upgraded, uses)
    const finding =
      loss ??
      reportVolumeOnDrainedNode(topology, located) ??
      reportStoppedServiceWithUnseenVolume(located, uses) ??
      (movable && warnOfMove(located, movable, places, listHostsWithData(topology, facts, volume)))
    const isGivenUp = loss !== undefined && isAccepted(topology, loss.code, loss.data)
    const staysOn = isGivenUp || (located.is === 'stranded' && movable) ? undefined : volumeHost
    return { located, finding, staysOn, isGivenUp }
  })
}

/**
 * Creates the error that the plan would separate a service from its data.
 * The error names the volume and the host, so that the playbook can accept it for one volume or one host.
 */
export function reportDataOutOfReach(volume: Volume, host: HostName, message: string, help: string): Finding {
  const finding = createFinding('RB1442', getVolumePlaybookPath(volume), message, help)
  return { ...finding, data: { volume: volume.name, host } }
}

const adviseConstraint = (host: HostName): string =>
  `add \`node.hostname == ${host}\` to its deploy.placement.constraints`

/**
 * Reports a volume whose data is on an unreachable node that is no longer in the playbook.
 * The plan will not bring that node back.
 */
function reportVolumeOnSilentFormerNode(topology: Topology, located: Located): Finding | undefined {
  const { volume } = located
  const host = findSilentHostWithData(located)
  if (host === undefined || !hasBackups(volume)) return undefined
  if (deploysOnlyStacks(topology) || listNodeHosts(topology).includes(host)) return undefined
  // If the host was also deleted from the playbook's `hosts`, we never tried to reach it, so the message must not say that it is
  // down.
  const [why, help] = topology.hosts[host]
    ? [
        'whose Docker Engine does not answer',
        "If the node is gone for good, delete it from 'hosts'; `runbook status FILE` then names the backup",
      ]
    : [
        "is not under 'hosts'",
        'If the node is gone for good, wait until the swarm lists it as down; `runbook status FILE` then names the backup',
      ]
  const message = `volume ${volume.name} is on ${host}, which is no longer a manager or worker in the playbook, and ${why}`
  return reportDataOutOfReach(volume, host, message, `list ${host} as a node again. ${help}`)
}

/**
 * Reports a volume whose data is lost, or whose service runs on the wrong node.
 * A wrong node is not reported if the plan moves the service back.
 */
function reportLostOrStrandedData(
  topology: Topology,
  located: Located,
  mayMove: boolean,
): Finding | undefined {
  const { volume, runsOn } = located
  const path = getVolumePlaybookPath(volume)
  // Lost data is just a warning here.
  // Refusing the plan would help only if a backup has the data, and we do not read the backups here.
  if (located.is === 'lost') {
    const help = '`runbook status FILE` shows whether a backup has the volume, and how to continue otherwise'
    const loss = createFinding(DATA_LOST, path, `volume ${volume.name} ${located.why}`, help)
    return { ...loss, severity: 'warning' }
  }
  if (located.is !== 'stranded' || !mayMove) return undefined
  const message = `the data of volume ${volume.name} is on ${located.host}, but its service runs on ${runsOn.join(', ')}`
  const finding = createFinding('RB1444', path, message, adviseConstraint(located.host))
  if (!located.copy) return { ...finding, severity: 'warning' }
  return hasBackups(volume) ? finding : refuseOnlyApply(topology, finding)
}

/** Reports that the playbook drains a volume's node, which keeps the volume's service down. Accepting this error loses no data. */
function reportVolumeOnDrainedNode(topology: Topology, located: Located): Finding | undefined {
  const { volume } = located
  if (!isWithItsService(located) || !hasBackups(volume) || deploysOnlyStacks(topology)) return undefined
  const { host } = located
  if (topology.swarm?.nodes?.[host]?.availability !== 'drain') return undefined
  return reportDataOutOfReach(
    volume,
    host,
    `volume ${volume.name} is on ${host}, so its service is down for as long as that node is drained`,
    `keep ${host} active, or move the data to another node first. To drain ${host} anyway, accept RB1442 with \`host: ${host}\``,
  )
}

function reportStoppedServiceWithUnseenVolume(located: Located, uses: Uses): Finding | undefined {
  const { volume, runsOn: hostsMountingIt } = located
  const stoppedByBackupOrRestore = uses?.held ?? []
  const stoppedService = volume.users.find(({ spec }) => stoppedByBackupOrRestore.includes(spec.Name))
  const silentHost = isWithItsService(located) ? findSilentHostWithData(located) : undefined
  if (!stoppedService || silentHost === undefined || hostsMountingIt.length > 0) return undefined
  const message = `a backup or restore has stopped service ${stoppedService.key}, and this plan cannot see whether ${silentHost} has volume ${volume.name}`
  const help = '`runbook status FILE` shows how to continue'
  return createFinding('RB1449', getVolumePlaybookPath(volume), message, help)
}

function explainWhyNodeEvictsTasks(node: PlannedNode, upgraded: readonly HostName[]): string | undefined {
  if (upgraded.includes(node.name)) return 'is drained for its upgrade'
  return node.closed === 'is paused' ? undefined : node.closed
}

/**
 * Reports a volume whose service the plan would move off the node with the data, for example by draining or removing that node.
 * @param movable a service that mounts the volume and is free to run on another node
 */
function reportDataLeftBehind(
  located: Located,
  movable: VolumeUser | undefined,
  nodes: readonly PlannedNode[],
  upgraded: readonly HostName[],
  uses: Uses,
): Finding | undefined {
  if (!('copy' in located) || located.copy?.isFilled === false) return undefined
  const { volume, host, runsOn, copy } = located
  const node = nodes.find(({ name }) => name === host)
  const user = movable ?? volume.users[0]
  // Report nothing if the volume's host is unreachable and the service is already down. The plan cannot make that worse.
  if (!node || !user || (!copy && runsOn.length === 0)) return undefined
  const isLeaving = node.closed === 'is removed'
  const stillFits = fitsNode(user, node)
  const cause = stillFits ? explainWhyNodeEvictsTasks(node, upgraded) : 'no longer meets its constraints'
  const otherNodes = nodes.filter(other => other !== node && takesTasks(other))
  // Check the service's current placement constraints too. Nodes are drained before the new constraints are deployed.
  const mayMoveNow = ({ spec }: VolumeUser): boolean =>
    otherNodes.some(other => mayMeetConstraints(other, uses?.services?.[spec.Name]?.constraints))
  const untied =
    runsOn.length > 0 && volume.users.find(one => uses?.services?.[one.spec.Name] && mayMoveNow(one))
  // The error below suggests `--only STACK`, which pins the service to the host recorded for the volume.
  // That is bad advice if the data is on another host.
  const isStrandedByRecord = located.is === 'stranded' && located.record?.host !== host
  if (!isLeaving && !movable && cause && untied && stillFits && !isStrandedByRecord)
    return reportDataOutOfReach(
      volume,
      host,
      `service ${untied.key} would move away from volume ${volume.name}: ${host} ${cause} before the service is pinned to it`,
      `pin the service first: \`runbook apply FILE --only ${untied.stack.name}\``,
    )
  // A service whose constraints match no node may move too: Swarm starts it on whichever node is the first to match them.
  const mayMove = movable ?? !stillFits
  if (located.is === 'stranded' || (!isLeaving && !(mayMove && cause))) return undefined
  const target = otherNodes.find(other => fitsNode(user, other))?.name ?? 'HOST'
  const move = isBackedUp(volume.decision)
    ? `move the data first, while no client writes: \`runbook backup create FILE\`, then \`runbook restore FILE --volume ${volume.name} --to ${target}\``
    : `add the volume under stacks.${volume.stack.name}.volumes: with \`copy\` or \`dump\` it can be moved, with \`disposable\` it is left behind`
  return reportDataOutOfReach(
    volume,
    host,
    `service ${user.key} would lose the data of volume ${volume.name}, which is on ${host}: that node ${isLeaving ? 'is removed' : (cause ?? '')}`,
    isLeaving || !stillFits
      ? move
      : `to let the service wait for ${host}, ${adviseConstraint(host)}; or ${move}`,
  )
}

function warnOfMove(
  located: Located,
  { key }: VolumeUser,
  places: readonly HostName[],
  hostsWithData: readonly HostName[],
): Finding | undefined {
  if (located.is === 'spread' || located.is === 'unknown') return undefined
  const { volume, record } = located
  const volumeHost = 'host' in located ? located.host : undefined
  const others = record ? [] : hostsWithData.filter(host => host !== volumeHost)
  const otherCopies = others.length > 0 ? `, with another copy on ${others.join(', ')}` : ''
  const place = volumeHost ? `is on ${volumeHost}${otherCopies}` : 'will be on only one node'
  return createFinding(
    'RB1441',
    getVolumePlaybookPath(volume),
    `volume ${volume.name} ${place}, and any restart may put service ${key} on a node without its data`,
    `${adviseConstraint(volumeHost ?? places[0] ?? '')}${volumeHost ? ', since its data is there' : ''}; or declare the volume \`disposable\``,
  )
}
