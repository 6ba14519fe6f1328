import { refuseOnlyApply } from '../../../compile/accept.ts'
import { findManagersWithQuorum } from '../../../diagnosis/hosts.ts'
import { areManagersEmpty } from '../../../diagnosis/swarm.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import {
  allServicesQuery,
  listPublishedPorts,
  type SwarmService,
} from '../../../products/stacks/allServices.ts'
import { listNetworkDifferences, readNetworkSettings } from '../../../products/stacks/compose/network.ts'
import { lacksSparePlace, listFittingNodes } from '../../../products/stacks/compose/placement.ts'
import { absentQuery } from '../../../products/stacks/external.ts'
import { formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import type { Release } from '../../../products/stacks/releases.ts'
import { checkClient } from './client.ts'
import { describeRiskOfRepeatedFailure } from './notes.ts'
import { checkRevertedOverrides, noteReleasedValues } from './preservedValues.ts'
import { checkPlacement, takesTasks } from './placement.ts'
import { checkRollbacks, listServicesAfterPlan } from './returning.ts'
import { fingerprintSpecs } from './rollout.ts'
import { pickStackManager, type StackObservation, observeStacks } from './observation.ts'
import { listTemporaryConstraints } from '../../../products/stacks/pin.ts'
import { COMMAND_SERVICE } from '../../../products/stacks/scripts.ts'
import { checkSkippedCommands } from './beforeRelease.ts'

/** Names the playbook's steps that stand before or after the deployment, which `--only` with a stack does not run. */
export function warnOfUnselectedSteps({ only, steps = [] }: Topology): readonly Finding[] {
  if (!only?.stacks) return []
  return steps.flatMap((step, index) => {
    const key = (['before', 'after'] as const).find(side => /^(stack|volume)(s$|\.)/.test(step[side] ?? ''))
    if (key === undefined) return []
    const message = `'${step.name}' (${key}: ${step[key] ?? ''}) is left out, because only stacks are selected`
    const help = "to run it too, apply without --only; a migration belongs under the stack's 'beforeRelease'"
    return createFinding('RB1339', ['steps', index, key], message, help)
  })
}

export function listStackFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const manager = pickStackManager(topology, facts)
  const { only } = topology
  if (only?.stacks && findManagersWithQuorum(only.hosts, facts).length === 0) {
    const message = `none of ${only.hosts.join(', ')} is a manager that sees a leader`
    return [createFinding('RB1332', ['stacks'], message, '`runbook status FILE` says what to do')]
  }
  const former = only?.stacks ? [] : (lookUpAnswer(formerStacksQuery(topology, manager), facts) ?? [])
  const reportLeftover = (path: Finding['path'], message: string): readonly Finding[] =>
    topology.prune ? [] : [createFinding('RB1311', path, message, '`runbook apply FILE --prune` removes it')]
  const stacks = observeStacks(topology, facts)
  const removedStacks = topology.prune ? former : []
  const removedServices = stacks.flatMap(({ spec, live }) =>
    topology.prune ? (live?.extra ?? []).map(name => `${spec.name}_${name}`) : [],
  )
  const others = (lookUpAnswer(allServicesQuery(manager), facts) ?? []).filter(
    ({ stack }) => !removedStacks.includes(stack),
  )
  return [
    ...former.flatMap(name => reportLeftover(['stacks'], `stack ${name} has left the playbook, and stays`)),
    ...checkPlacement(
      topology,
      facts,
      manager,
      stack => listServicesAfterPlan(topology, facts, stack),
      stacks.map(({ spec }) => spec),
    ),
    ...checkRollbacks(topology, facts),
    ...checkRemovedNetworks(removedStacks, others),
    ...checkPorts(
      stacks,
      others.filter(({ name }) => !removedServices.includes(name)),
    ),
    ...checkHostPorts(stacks),
    ...stacks.flatMap(stack => [
      ...checkClient(topology, facts, manager, stack.written),
      ...checkIgnoredChanges(topology, stack),
      ...checkRoomForStartFirstUpdates(stack),
      ...checkAgainstEarlierReleases(stack),
      ...noteReleasedValues(stack.written, stack.releases),
      ...noteUnreadSecrets(stack),
      ...checkTemporaryConstraints(stack),
      ...checkSkippedCommands(topology, stack),
      ...checkExternalObjects(topology, facts, stack),
    ]),
    ...stacks.flatMap(({ spec, live, images, services }) => {
      const path = ['stacks', spec.name]
      return [
        ...((!spec.selected && live?.extra) || [])
          .filter(name => name !== COMMAND_SERVICE)
          .flatMap(name =>
            reportLeftover(path, `service ${name} of stack ${spec.name} is in no Compose file, and stays`),
          ),
        ...Object.entries(images?.problems ?? {}).map(([image, why]) => {
          const help = "check the name, the registry, and the stack's 'logins'"
          return createFinding('RB1312', path, `${image} cannot be looked up: ${why}`, help)
        }),
        ...services.flatMap(({ name, difference }) => {
          const help = `rename the service, or remove it first: docker service rm ${spec.name}_${name}`
          return difference?.refusal
            ? createFinding('RB1313', path, `service ${name}: ${difference.refusal}`, help)
            : []
        }),
      ]
    }),
  ]
}

/** Reports a deployment that takes a pipeline's value back, or that repeats a release which did not come up. */
function checkAgainstEarlierReleases(stack: StackObservation): readonly Finding[] {
  const { spec, written, declared, releases, services } = stack
  const changed = services.filter(({ difference }) => difference && difference.changes.length > 0)
  if (changed.length === 0) return []
  const revertedOverrides = checkRevertedOverrides(written, declared, releases)
  const failed = findIdenticalFailedRelease(stack)
  if (!failed) return revertedOverrides
  const outcome = failed.reason ? `failed (${failed.reason})` : 'did not come up'
  const risks = changed.map(describeRiskOfRepeatedFailure).join('')
  const message = `release ${failed.number} of stack ${spec.name} had the same specs, and ${outcome}${risks}`
  const help = 'continue only if the cause is fixed'
  return [...revertedOverrides, createFinding('RB1330', ['stacks', spec.name], message, help)]
}

function findIdenticalFailedRelease({ live, releases, services }: StackObservation): Release | undefined {
  const withSameSpecs = releases?.find(({ fingerprint }) => fingerprint === fingerprintSpecs(services))
  // A new content of a secret shows in no fingerprint.
  const areSecretsAndConfigsUnchanged = live?.missing.length === 0
  if (!withSameSpecs || !areSecretsAndConfigsUnchanged) return undefined
  return didServicesFailToComeUp(withSameSpecs) ? withSameSpecs : undefined
}

function didServicesFailToComeUp({ commands = [], objects: savedOnSuccess }: Release): boolean {
  const gotAsFarAsDeploying = commands.every(({ hasSucceeded }) => hasSucceeded)
  return gotAsFarAsDeploying && savedOnSuccess === undefined
}

export function checkTemporaryConstraints({ spec: { name }, live }: StackObservation): readonly Finding[] {
  const constrained = Object.values(live?.services ?? {}).flatMap(({ spec }) =>
    listTemporaryConstraints(spec).map(constraint => `${spec.Name} with ${constraint}`),
  )
  const message = `an unfinished reboot or restart has left ${constrained.join(', ')}`
  const help = 'once the node is back, resume that run, or apply the playbook'
  return constrained.length === 0 ? [] : [createFinding('RB1254', ['stacks', name], message, help)]
}

function noteUnreadSecrets({ spec: { name, lacksSecrets } }: StackObservation): readonly Finding[] {
  const message = `the secrets of stack ${name} could not be read, so a change of them is not seen`
  return lacksSecrets ? [createFinding('RB1335', ['stacks', name], message)] : []
}

/** Reports the external networks, secrets and configs that the swarm lacks, and that the plan does not create. */
function checkExternalObjects(
  topology: Topology,
  facts: Facts,
  { spec, manager, declared, live }: StackObservation,
): readonly Finding[] {
  const { swarm, only } = topology
  const query = absentQuery(topology, manager)
  // Only a manager knows all networks.
  const absent = (live && query && lookUpAnswer(query, facts)) ?? []
  const isNewSwarm = areManagersEmpty(topology, facts)
  const plannedNetworks = only?.stacks ? {} : (swarm?.networks ?? {})
  return declared.external.flatMap(object => {
    const [kind = '', name = ''] = object.split(' ')
    const isNetwork = kind === 'network'
    if (topology.restoredObjects?.includes(object)) return []
    if (isNetwork && Object.hasOwn(plannedNetworks, name)) return []
    const canBeDeclared = isNetwork && swarm !== undefined && !only?.stacks
    const isAbsent = isNewSwarm || absent.includes(object)
    if (!isAbsent && !(canBeDeclared && isBeforeFirstQuery(facts))) return []
    const problem = isAbsent
      ? 'could not be found, so the deployment will fail'
      : 'nothing in the playbook creates it'
    const message = `${kind} "${name}" is declared as external, but ${problem}`
    const help = canBeDeclared
      ? `add it under swarm: networks: { ${name}: {} }`
      : describeCreation(kind, name)
    return createFinding('RB1314', ['stacks', spec.name], message, help)
  })
}

function describeCreation(kind: string, name: string): string {
  if (kind === 'secret') return "give its content under the stack's 'secrets'"
  const words = kind === 'network' ? `--driver overlay ${name}` : `${name} FILE`
  return `create it first: docker ${kind} create ${words}`
}

// The rest of this file forecasts what Docker will refuse or ignore, although the Compose files are valid.

/** Reports the changes of networks and volumes, which a deployment passes over. */
function checkIgnoredChanges(
  topology: Topology,
  { spec, declared, live }: StackObservation,
): readonly Finding[] {
  const path = ['stacks', spec.name]
  return [
    ...declared.networks.flatMap(({ key, name, wanted }) => {
      const existing = getOwn(live?.networks ?? {}, name)
      const keys = existing ? listNetworkDifferences(existing, readNetworkSettings(wanted)) : []
      const message = `network ${name} differs in ${keys.join(', ')}, and Docker changes no existing network`
      const help = `give networks.${key} a new \`name\`; its services then restart in the new network`
      return keys.length > 0 ? createFinding('RB1324', path, message, help) : []
    }),
    ...Object.entries(declared.volumes).flatMap(([name, driverHash]) => {
      const message = `volume ${name} gets another driver or other driver_opts, but a node that has the volume keeps the old ones`
      const help = 'give the volume a new `name`, and copy its data if the new one lies elsewhere'
      const liveDriverHash = getOwn(live?.volumes ?? {}, name) ?? driverHash
      return liveDriverHash === driverHash
        ? []
        : refuseOnlyApply(topology, createFinding('RB1325', path, message, help))
    }),
  ]
}

function checkRoomForStartFirstUpdates(stack: StackObservation): readonly Finding[] {
  const nodes = stack.nodes.filter(takesTasks)
  return stack.services.flatMap(({ name, declaredSpec, difference }) => {
    const changesWithoutRestart = difference?.restarts === false
    if (nodes.length === 0 || changesWithoutRestart || !lacksSparePlace(declaredSpec, nodes)) return []
    const message = `${difference ? 'this update' : 'the next update'} of service ${name} of stack ${stack.spec.name} will find no place: with start-first, the old tasks still use their host port or max_replicas_per_node`
    const help = `use \`order: stop-first\`${declaredSpec.Mode.Global ? '' : ', or add a node that fits'}`
    return createFinding('RB1326', ['stacks', stack.spec.name], message, help)
  })
}

/**
 * Reports the ports that a service wants while another has them. The swarm refuses that, unless both are ports of the host.
 * @param running the swarm's services that are not removed before the stacks are deployed
 */
function checkPorts(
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
        const message = `service ${declaredSpec.Name} publishes port ${wanted.port}, which service ${rival} has`
        const help = `choose another port, or free it first in a release of its own`
        findings.push(createFinding('RB1327', ['stacks', stack.spec.name], message, help))
      }
    }
  return findings
}

/** Reports the services that share a port of the host, and together have more tasks than there are nodes for them. */
function checkHostPorts(stacks: readonly StackObservation[]): readonly Finding[] {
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
    const message = `services ${group.map(({ name }) => name).join(', ')} need port ${port} of the host for ${tasks} tasks, but fit only on ${[...nodes].join(', ')}`
    const help = 'choose another port for one of them'
    return createFinding('RB1327', ['stacks', group.at(-1)?.stack ?? ''], message, help)
  })
}

/** Reports the networks that cannot be removed with their stacks. @param staying the services of all other stacks */
function checkRemovedNetworks(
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
