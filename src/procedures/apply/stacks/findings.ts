import { findManagersWithQuorum } from '../../../diagnosis/hosts.ts'
import { areManagersEmpty } from '../../../diagnosis/swarm.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { allServicesQuery } from '../../../products/stacks/allServices.ts'
import { absentQuery } from '../../../products/stacks/external.ts'
import { formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import type { Release } from '../../../products/stacks/releases.ts'
import { checkClient } from './client.ts'
import { describeRiskOfRepeatedFailure } from './notes.ts'
import { checkRevertedOverrides, noteReleasedValues } from './preservedValues.ts'
import {
  checkHostPorts,
  checkIgnoredChanges,
  checkPorts,
  checkRemovedNetworks,
  checkRoomForStartFirstUpdates,
} from './obstacles.ts'
import { checkPlacement } from './placement.ts'
import { checkRollbacks, listServicesAfterPlan } from './returning.ts'
import { fingerprintSpecs } from './rollout.ts'
import { pickStackManager, type StackObservation, observeStacks } from './observation.ts'
import { listTemporaryConstraints } from '../../../products/stacks/pin.ts'
import { COMMAND_SERVICE } from '../../../products/stacks/scripts.ts'
import { checkSkippedCommands } from './beforeRelease.ts'

/** Warns that `--only STACK` skips the user's own steps, if the playbook orders such steps before or after a stack or volume. */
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
    return [createFinding('RB1332', ['stacks'], message, 'run `runbook status FILE` for the next step')]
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
    ...former.flatMap(name =>
      reportLeftover(['stacks'], `stack ${name} is no longer in the playbook, but is still deployed`),
    ),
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
            reportLeftover(
              path,
              `service ${name} of stack ${spec.name} is in no Compose file, but is still deployed`,
            ),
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

/**
 * Compares a deployment with the stack's earlier releases, and reports two mistakes:
 * - reverting a variable that was set with `--set`, for example by a CI pipeline
 * - deploying the same service specs as a release that failed
 */
function checkAgainstEarlierReleases(stack: StackObservation): readonly Finding[] {
  const { spec, written, declared, releases, services } = stack
  const changed = services.filter(({ difference }) => difference && difference.changes.length > 0)
  if (changed.length === 0) return []
  const revertedOverrides = checkRevertedOverrides(written, declared, releases)
  const failed = findIdenticalFailedRelease(stack)
  if (!failed) return revertedOverrides
  const outcome = failed.reason ? `failed (${failed.reason})` : 'failed to start'
  const risks = changed.map(describeRiskOfRepeatedFailure).join('')
  const message = `release ${failed.number} of stack ${spec.name} had the same specs, and ${outcome}${risks}`
  const help = 'continue only if the cause is fixed'
  return [...revertedOverrides, createFinding('RB1330', ['stacks', spec.name], message, help)]
}

function findIdenticalFailedRelease({ live, releases, services }: StackObservation): Release | undefined {
  const withSameSpecs = releases?.find(({ fingerprint }) => fingerprint === fingerprintSpecs(services))
  // The fingerprint of the service specs does not cover the content of secrets, so check separately that no secret has changed.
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
  const message = `the secrets of stack ${name} could not be read, so runbook cannot tell whether they changed`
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
  // Trust the answer only if the host is a manager (`live` is set), because a worker does not know all of the swarm's networks.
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
  if (kind === 'secret') return "define the secret under the stack's 'secrets'"
  const words = kind === 'network' ? `--driver overlay ${name}` : `${name} FILE`
  return `create it first: docker ${kind} create ${words}`
}
