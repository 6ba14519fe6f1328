// Finds changes that are valid in a Compose file, but that Docker would reject or ignore during the deployment.
import { refuseOnlyApply } from '../../../compile/accept.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { listPublishedPorts, type SwarmService } from '../../../products/stacks/allServices.ts'
import { listNetworkDifferences, readNetworkSettings } from '../../../products/stacks/compose/network.ts'
import { lacksSparePlace, listFittingNodes } from '../../../products/stacks/compose/placement.ts'
import type { StackObservation } from './observation.ts'
import { takesTasks } from './placement.ts'

/** Reports changes to existing networks and volumes, which Docker ignores when it deploys a stack. */
export function checkIgnoredChanges(
  topology: Topology,
  { spec, declared, live }: StackObservation,
): readonly Finding[] {
  const path = ['stacks', spec.name]
  return [
    ...declared.networks.flatMap(({ key, name, wanted }) => {
      const existing = getOwn(live?.networks ?? {}, name)
      const keys = existing ? listNetworkDifferences(existing, readNetworkSettings(wanted)) : []
      const message = `network ${name} differs in ${keys.join(', ')}, but Docker cannot change an existing network`
      const help = `give networks.${key} a new \`name\`; its services then restart in the new network`
      return keys.length > 0 ? createFinding('RB1324', path, message, help) : []
    }),
    ...Object.entries(declared.volumes).flatMap(([name, driverHash]) => {
      const message = `volume ${name} gets another driver or other driver_opts, but nodes that already have the volume keep the old settings`
      const help = 'give the volume a new `name`, and copy its data if the new volume is stored elsewhere'
      const liveDriverHash = getOwn(live?.volumes ?? {}, name) ?? driverHash
      return liveDriverHash === driverHash
        ? []
        : refuseOnlyApply(topology, createFinding('RB1325', path, message, help))
    }),
  ]
}

export function checkRoomForStartFirstUpdates(stack: StackObservation): readonly Finding[] {
  const nodes = stack.nodes.filter(takesTasks)
  return stack.services.flatMap(({ name, declaredSpec, difference }) => {
    const changesWithoutRestart = difference?.restarts === false
    if (nodes.length === 0 || changesWithoutRestart || !lacksSparePlace(declaredSpec, nodes)) return []
    const message = `${difference ? 'this update' : 'the next update'} of service ${name} of stack ${stack.spec.name} cannot schedule its tasks: with start-first, the old tasks still use their host port or max_replicas_per_node`
    const help = `use \`order: stop-first\`${declaredSpec.Mode.Global ? '' : ', or add a node that fits'}`
    return createFinding('RB1326', ['stacks', stack.spec.name], message, help)
  })
}

/**
 * Reports ports that a service wants to publish while another service uses them. Swarm allows that only if both use host mode.
 * @param running the swarm's services that are not removed before the stacks are deployed
 */
export function checkPorts(
  stacks: readonly StackObservation[],
  running: readonly SwarmService[],
): readonly Finding[] {
  const portsByService = new Map(running.map(({ name, ports }) => [name, ports]))
  const findRival = (service: string, { port, isOnHost }: SwarmService['ports'][number]) => {
    const collides = (other: SwarmService['ports'][number]) =>
      other.port === port && !(other.isOnHost && isOnHost)
    for (const [name, ports] of portsByService) if (name !== service && ports.some(collides)) return name
    return undefined
  }
  const findings: Finding[] = []
  for (const stack of stacks)
    for (const { declaredSpec } of stack.services) {
      const wantedPorts = listPublishedPorts(declaredSpec)
      portsByService.set(declaredSpec.Name, wantedPorts)
      for (const wanted of wantedPorts) {
        const rival = findRival(declaredSpec.Name, wanted)
        if (rival === undefined) continue
        const message = `service ${declaredSpec.Name} publishes port ${wanted.port}, which service ${rival} already uses`
        const help = 'choose another port, or free this port in a separate release first'
        findings.push(createFinding('RB1327', ['stacks', stack.spec.name], message, help))
      }
    }
  return findings
}

/**
 * Reports services that publish the same port in host mode and have too few nodes.
 * Each node can run just one task with that port.
 */
export function checkHostPorts(stacks: readonly StackObservation[]): readonly Finding[] {
  const users = stacks.flatMap(stack =>
    stack.services.flatMap(({ declaredSpec }) => {
      const nodes = listFittingNodes(declaredSpec, stack.nodes.filter(takesTasks)).map(({ name }) => name)
      const tasks = declaredSpec.Mode.Replicated?.Replicas ?? (declaredSpec.Mode.Global ? nodes.length : 0)
      const user = { stack: stack.spec.name, name: declaredSpec.Name, nodes, tasks }
      return listPublishedPorts(declaredSpec).flatMap(({ port, isOnHost }) =>
        isOnHost ? { ...user, port } : [],
      )
    }),
  )
  return [...Map.groupBy(users, ({ port }) => port)].flatMap(([port, group]) => {
    const nodes = new Set(group.flatMap(user => user.nodes))
    const tasks = group.reduce((sum, user) => sum + user.tasks, 0)
    if (group.length < 2 || nodes.size === 0 || tasks <= nodes.size) return []
    const message = `services ${group.map(({ name }) => name).join(', ')} need host port ${port} for ${tasks} tasks, but can only run on ${[...nodes].join(', ')}`
    const help = 'choose another port for one of them'
    return createFinding('RB1327', ['stacks', group.at(-1)?.stack ?? ''], message, help)
  })
}

/**
 * Reports stacks that cannot be removed, because a service of another stack still uses one of their networks.
 * @param staying the services of the stacks that are not removed
 */
export function checkRemovedNetworks(
  removed: readonly string[],
  staying: readonly SwarmService[],
): readonly Finding[] {
  return staying.flatMap(service =>
    service.networks
      .filter(({ stack }) => removed.includes(stack))
      .map(({ name, stack }) => {
        const message = `stack ${stack} cannot be removed while service ${service.name} uses its network ${name}`
        const help = `move ${service.name} to another network first, in an apply without --prune`
        return createFinding('RB1328', ['stacks'], message, help)
      }),
  )
}
