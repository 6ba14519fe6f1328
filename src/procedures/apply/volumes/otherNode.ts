// Helpers for a volume whose node is gone. They find where the data was, and how its services could run on another node.
import { isActiveNode } from '../../../diagnosis/hosts.ts'
import { findCopy, listNodeHosts, locateVolumes } from '../../../diagnosis/volumes.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { meetsConstraints } from '../../../products/stacks/compose/placement.ts'
import { nodesQuery } from '../../../products/stacks/nodes.ts'
import { findDumpingService, type Volume } from '../../../products/volumes/declared.ts'
import { listPlannedNodes, takesTasks } from '../stacks/placement.ts'
import { pickStackManager } from '../stacks/observation.ts'
import { findHostWithData, fitsNode, sortWorkersFirst } from './placement.ts'

/**
 * Lists the volumes whose data is on one of `hosts`. If no manager answers, a volume's location is inferred from the placement
 * constraints of its services, provided that they allow just one node.
 */
export function listVolumesOnHosts(topology: Topology, facts: Facts, hosts: readonly HostName[]) {
  const findOnlyFittingNode = ({ users }: Volume): HostName | undefined => {
    const nodes = listNodeHosts(topology).filter(name => users.every(user => fitsNode(user, { name })))
    return nodes.length === 1 ? nodes[0] : undefined
  }
  return locateVolumes(topology, facts).flatMap(located => {
    const { volume } = located
    const hasNoManagerAnswered = located.is === 'unknown'
    const host = hasNoManagerAnswered ? findOnlyFittingNode(volume) : findHostWithData(located)
    return host !== undefined && hosts.includes(host) ? { volume, host } : []
  })
}

/**
 * Chooses the node for a volume's test restore. Prefers `volumeHost`, and falls back to another node if it is unreachable.
 * There is no fallback for a database that has further mounts, because a good backup might fail the test without them.
 */
export function chooseTrialNode(
  topology: Topology,
  facts: Facts,
  volume: Volume,
  volumeHost: HostName,
): HostName {
  const isAnswering = (host: HostName): boolean => findCopy(topology, facts, volume, host) !== undefined
  const loader = volume.decision?.copy ? undefined : findDumpingService(volume)
  const mounts = loader?.spec.TaskTemplate.ContainerSpec.Mounts?.filter(({ Source }) => Source) ?? []
  if (isAnswering(volumeHost) || mounts.length > 1) return volumeHost
  const nodes = lookUpAnswer(nodesQuery(pickStackManager(topology, facts)), facts) ?? []
  const active = nodes.filter(
    ({ hostname, availability }) => availability === 'active' && isAnswering(hostname),
  )
  const fitting = active.find(node =>
    volume.users.every(user => fitsNode(user, { ...node, name: node.hostname })),
  )
  return fitting?.hostname ?? volumeHost
}

/** Lists the nodes that answer and take tasks, the workers first. */
export function listWorkingNodes(topology: Topology, facts: Facts) {
  const nodes = listPlannedNodes(topology, facts, pickStackManager(topology, facts)) ?? []
  return sortWorkersFirst(nodes.filter(one => takesTasks(one) && isActiveNode(facts, one.name)))
}

/**
 * Tells the user which placement constraint to change, so that a volume's services can run on a node that is up.
 * Returns undefined if they can already run on such a node, or if no node is up.
 */
export function adviseConstraintForWorkingNode(
  topology: Topology,
  facts: Facts,
  volume: Volume,
): string | undefined {
  const { users: services } = volume
  const workingNodes = listWorkingNodes(topology, facts)
  const [node] = workingNodes
  const needsNoEdit = workingNodes.some(one => services.every(service => fitsNode(service, one)))
  if (!node || needsNoEdit) return undefined
  const hostname = node.hostname ?? node.name
  const blockingConstraints = services.flatMap(({ key, spec, stack }) => {
    const unmet = (spec.TaskTemplate.Placement?.Constraints ?? []).filter(
      constraint => meetsConstraints({ ...node, hostname }, [constraint]) === false,
    )
    const files = stack.files.map(({ path }) => path).join(' or ')
    return unmet.length > 0 ? `\`${unmet.join(', ')}\` of service ${key} in ${files}` : []
  })
  return `change the constraint ${blockingConstraints.join(' and ')} to \`node.hostname == ${hostname}\``
}
