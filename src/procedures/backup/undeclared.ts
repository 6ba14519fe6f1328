// The notes in a set that a restore onto other machines needs, since it goes without the raft log.
import { allServicesQuery, networksQuery } from '../../products/stacks/allServices.ts'
import { type BackupSet, listObjectsOnlyInRaftLog } from '../../products/backupSets/backupSet.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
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

/** Lists the services that no stack of the playbook has, and the objects that its stacks only expect to find. */
export function listUndeclaredObjects(
  topology: Topology,
  facts: Facts,
  manager: HostName,
): readonly string[] {
  const { stacks = [], ucp, swarm } = topology
  const services = (lookUpAnswer(allServicesQuery(manager), facts) ?? []).filter(
    ({ name, stack }) =>
      !stacks.some(declared => declared.name === stack) && !(ucp && name.startsWith('ucp-')),
  )
  const networks = Object.keys(swarm?.networks ?? {}).map(name => `network ${name}`)
  const external = stacks.flatMap(stack => readDeclaredStack(topology, stack).external)
  const names = services.map(({ name, stack }) => (stack === '' ? `service ${name}` : `stack ${stack}`))
  return [...new Set([...names, ...external])].filter(object => !networks.includes(object))
}

/** Reads the settings of the undeclared overlay networks, without which a new swarm would refuse the stacks. */
export function readUndeclaredNetworks(
  undeclared: readonly string[],
  facts: Facts,
  manager: HostName,
): Pick<BackupSet['swarm'], 'networks'> {
  const networks = Object.entries(lookUpAnswer(networksQuery(manager), facts) ?? {})
    .filter(([name]) => undeclared.includes(`network ${name}`))
    .map(([name, { attachable, internal, driver_opts: options, ipam }]) => {
      const [subnet] = ipam
      return [name, { attachable, internal, options, ...(subnet && { subnet }) }] as const
    })
  return networks.length > 0 ? { networks: Object.fromEntries(networks) } : {}
}

export function warnOfUndeclaredObjects(backupSet: BackupSet): readonly Finding[] {
  const undeclared = listObjectsOnlyInRaftLog(backupSet)
  if (undeclared.length === 0) return []
  const message = `on machines with other addresses, a restore would not bring back ${undeclared.join(', ')}`
  return [createFinding('RB0592', ['backup'], message, 'declare that in the playbook, or accept RB0592')]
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
