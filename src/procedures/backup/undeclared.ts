// The notes in a set that a restore onto other machines needs, since it goes without the raft log.
import { allServicesQuery, networksQuery } from '../../products/stacks/allServices.ts'
import { type BackupSet, listObjectsOnlyInRaftLog } from '../../products/backupSets/backupSet.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findPresentRelease, releasesQuery } from '../../products/stacks/releases.ts'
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
  return stacks.flatMap(({ name, keep }) => (keep?.variables ? releasesQuery(name, manager) : []))
}

export function readKeptValues(
  { stacks = [] }: Topology,
  facts: Facts,
  manager: HostName,
): Pick<BackupSet, 'variables'> {
  const byStack = stacks.flatMap(({ name, keep }) => {
    const { variables = {} } = findPresentRelease(lookUpAnswer(releasesQuery(name, manager), facts)) ?? {}
    const kept = Object.entries(variables).filter(
      ([key, value]) => keep?.variables?.includes(key) && /^\w[\w.-]*$/.test(value),
    )
    return kept.length > 0 ? [[name, Object.fromEntries(kept)] as const] : []
  })
  return byStack.length > 0 ? { variables: Object.fromEntries(byStack) } : {}
}
