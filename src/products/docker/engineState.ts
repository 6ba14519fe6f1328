import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineFact } from './facts.ts'
import { swarmQuery, type Swarm } from './swarmFacts.ts'

export function listDockerPreflightQueries(topology: Topology): readonly FactRef[] {
  return topology.docker.hosts.flatMap(host => [engineQuery(topology, host), swarmQuery(host)])
}

export function engineQuery({ docker }: Pick<Topology, 'docker'>, host: HostName) {
  return factQuery(engineFact, host, { wanted: docker.version })
}

/**
 * Returns an id, address or setting of the host's swarm node.
 * To get the node's state, use the code in src/diagnosis, which is the only place that should interpret it.
 */
export function getSwarmField<
  Name extends 'nodeId' | 'nodeAddr' | 'clusterId' | 'origin' | 'autolock' | 'error',
>(facts: Facts, host: HostName, name: Name): Swarm[Name] | undefined {
  return lookUpAnswer(swarmQuery(host), facts)?.[name]
}
