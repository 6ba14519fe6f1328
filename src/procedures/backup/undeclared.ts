// A restore onto machines with other addresses cannot use the swarm's Raft log.
// This file collects the information that such a restore needs instead, for the backup's manifest.
import { COMMAND_SERVICE } from '../../products/stacks/scripts.ts'
import { splitObject, swarmObjectsQuery } from '../../products/swarmObjects/listing.ts'
import { type BackupSet, isOfSwarm, listObjectsOnlyInRaftLog } from '../../products/backupSets/backupSet.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  findOverriddenValue,
  findPresentRelease,
  judgeReleasedValue,
  releasesQuery,
} from '../../products/stacks/releases.ts'
import type { Texts } from '../../products/stacks/compose/spec.ts'
import { selectUnkeptVariables } from '../../products/stacks/variables.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'

/** The names under which UCP and DTR make their own objects. */
const OF_DOCKER_ENTERPRISE = /^\w+ (ucp-|dtr-|com\.docker\.)/

/**
 * Leaves out the objects that the playbook creates. The secrets of its stacks get generated names, so they are matched by prefix.
 */
export function withoutDeclaredObjects(topology: Topology, objects: readonly string[]): readonly string[] {
  const { stacks = [], swarm } = topology
  const declared = [
    ...Object.keys(swarm?.networks ?? {}).map(name => `network ${name}`),
    ...stacks.flatMap(stack => [
      `stack ${stack.name}`,
      `service ${stack.name}_${COMMAND_SERVICE}`,
      ...readDeclaredStack(topology, stack).services.map(({ spec }) => `service ${spec.Name}`),
    ]),
  ]
  const external = stacks.flatMap(stack => readDeclaredStack(topology, stack).external)
  const isSecretOfStack = (object: string): boolean =>
    stacks.some(({ name }) => object.startsWith(`secret ${name}_`)) && !external.includes(object)
  return objects.filter(object => !declared.includes(object) && !isSecretOfStack(object))
}

/** Lists the services, networks, configs and secrets that the playbook does not create. */
export function readUndeclaredObjects(
  topology: Topology,
  facts: Facts,
  manager: HostName,
): Pick<BackupSet['swarm'], 'undeclared' | 'services'> {
  const { stacks = [], ucp } = topology
  const objects = lookUpAnswer(swarmObjectsQuery(manager), facts) ?? {}
  const candidates = Object.entries(objects)
    .filter(([, { stack, needs }]) => needs !== undefined || !stacks.some(({ name }) => name === stack))
    .map(([object]) => object)
    .filter(object => !(ucp && OF_DOCKER_ENTERPRISE.test(object)))
  const undeclared = withoutDeclaredObjects(topology, candidates)
  const services = undeclared.flatMap(object => {
    const { needs } = objects[object] ?? {}
    return needs ? [[splitObject(object).name, needs] as const] : []
  })
  return undeclared.length > 0 ? { undeclared, services: Object.fromEntries(services) } : {}
}

export function warnOfUndeclaredObjects(
  backupSet: BackupSet,
  facts: Facts,
  manager: HostName,
): readonly Finding[] {
  if (
    isOfSwarm(backupSet) &&
    !isBeforeFirstQuery(facts) &&
    lookUpAnswer(swarmObjectsQuery(manager), facts) === undefined
  ) {
    const message = `${manager} could not list the swarm's objects, so a restore into a new swarm would miss all manually created objects`
    return [{ ...createFinding('RB0592', ['backup'], message, 'make another backup'), isRisk: true }]
  }
  const undeclared = listObjectsOnlyInRaftLog(backupSet)
  if (undeclared.length === 0) return []
  const message = `on machines with other addresses, a restore would not bring back ${undeclared.join(', ')}`
  return [
    createFinding('RB0592', ['backup'], message, 'declare these objects in the playbook, or accept RB0592'),
  ]
}

export function listKeptValueQueries({ stacks = [] }: Topology, manager: HostName) {
  const withVariables = stacks.filter(({ variables }) => Object.keys(variables).length > 0)
  return withVariables.map(({ name }) => releasesQuery(name, manager))
}

const isSingleWord = (value: string): boolean => /^\w[\w.-]*$/.test(value)

export function readKeptValues(
  { stacks = [] }: Topology,
  facts: Facts,
  manager: HostName,
): Pick<BackupSet, 'variables' | 'overridden'> {
  const variables: { [stack: string]: Texts } = {}
  const overridden: { [stack: string]: Texts } = {}
  for (const stack of stacks) {
    const releases = lookUpAnswer(releasesQuery(stack.name, manager), facts)
    const present = findPresentRelease(releases)
    const released = Object.entries(selectUnkeptVariables(stack)).flatMap(([name, ownValue]) => {
      const verdict = judgeReleasedValue(releases, name, ownValue)
      const before = verdict === 'stays' ? ownValue : (findOverriddenValue(present, name) ?? '')
      return verdict === 'none' ? [] : [[name, isSingleWord(before) ? before : ''] as const]
    })
    const names = [...(stack.keep?.variables ?? []), ...released.map(([name]) => name)]
    const kept = Object.entries(present?.variables ?? {}).filter(
      ([name, value]) => names.includes(name) && isSingleWord(value),
    )
    if (kept.length > 0) variables[stack.name] = Object.fromEntries(kept)
    if (released.length > 0) overridden[stack.name] = Object.fromEntries(released)
  }
  return {
    ...(Object.keys(variables).length > 0 && { variables }),
    ...(Object.keys(overridden).length > 0 && { overridden }),
  }
}
