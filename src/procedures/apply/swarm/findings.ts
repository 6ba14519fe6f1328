import { listDroppedNodeQueries } from '../../../diagnosis/droppedNodes.ts'
import { findHostsToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { SwarmSpec, Topology } from '../../../playbook/topology.ts'
import { swarmNodesQuery, swarmQuery, swarmMembersFact } from '../../../products/docker/swarmFacts.ts'
import { swarmSettingsQuery } from '../../../products/swarm/facts.ts'
import { checkForeignSwarms } from './foreign.ts'
import { checkRenamedHosts, checkDuplicateNodeNames, checkManagerAddresses } from './identity.ts'
import { checkJoinKeepsQuorum } from './joinQuorum.ts'
import { checkNetworkSettings } from './networks.ts'
import {
  checkDrainedNodes,
  checkSwarmOutages,
  checkOneManagerRemains,
  checkQuorumCanReturn,
} from './nodeFindings.ts'

export function listSwarmPreflightQueries(topology: Topology, facts?: Facts): readonly FactRef[] {
  const { swarm } = topology
  if (!swarm) return []
  return [
    ...findHostsToRemove(topology, swarm).map(swarmQuery),
    ...listDroppedNodeQueries(topology, facts),
    ...swarm.managers.flatMap(host => [
      swarmNodesQuery(host),
      factQuery(swarmMembersFact, host),
      swarmSettingsQuery(host),
    ]),
  ]
}

/** Compares the swarm found on the hosts with the playbook: membership, node identity and fixed settings. */
export function checkSwarm(topology: Topology, facts: Facts): readonly Finding[] {
  const { swarm } = topology
  if (!swarm) return []
  const primary = pickPrimaryManager(swarm, facts)
  const lastManagerFindings = checkOneManagerRemains(topology, swarm, facts)
  return [
    ...checkSwarmOutages(topology, facts),
    ...checkQuorumCanReturn(topology, swarm, facts),
    ...lastManagerFindings,
    // We can tell our swarm from a foreign swarm only after one of the playbook's managers has joined it.
    ...(lastManagerFindings.length > 0 ? [] : checkForeignSwarms(topology, swarm, primary, facts)),
    ...checkRenamedHosts(swarm, facts),
    ...checkDuplicateNodeNames(topology, swarm, primary, facts),
    ...checkManagerAddresses(topology, swarm, facts),
    ...checkDrainedNodes(topology, facts),
    ...checkJoinKeepsQuorum(topology, swarm, facts),
    ...checkImmutableSettings(swarm, primary, facts),
    ...checkNetworkSettings(swarm, primary, facts),
  ]
}

function checkImmutableSettings(swarm: SwarmSpec, primary: HostName, facts: Facts): readonly Finding[] {
  const actual = lookUpAnswer(swarmSettingsQuery(primary), facts)
  if (!actual) return []
  const formatRanges = (ranges: readonly string[]): string => `[${[...ranges].sort().join(', ')}]`
  const { defaultAddrPool: pools, defaultAddrPoolMaskLength: length, dataPathPort: port } = swarm
  const settings = [
    ['defaultAddrPool', formatRanges(actual.pools), pools && formatRanges(pools)],
    ['defaultAddrPoolMaskLength', String(actual.subnetSize), length?.toString()],
    ['dataPathPort', String(actual.dataPathPort), port?.toString()],
  ] as const
  return settings
    .filter(([, current, wanted]) => wanted !== undefined && wanted !== current)
    .map(([key, current, wanted = '']) => {
      const message = `the swarm was created with the setting ${key} = ${current}, but the playbook says ${wanted}`
      const help = `change the setting back to ${current} in the playbook: it cannot be changed after the swarm is created`
      return createFinding('RB0813', ['swarm', key], message, help, primary)
    })
}
