import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { namePeer } from '../products/docker/peers.ts'
import { stoppedEngineQuery } from '../products/docker/stoppedEngine.ts'
import { swarmQuery } from '../products/docker/swarmFacts.ts'

/** True if the host is known to have no copy of a swarm's state, which only managers keep. */
export function holdsNoSwarmState(topology: Topology, facts: Facts, host: HostName): boolean {
  const node = lookUpAnswer(swarmQuery(host), facts)
  if (!node) {
    const isStopped = lookUpAnswer(engineQuery(topology, host), facts)?.running === false
    const dataFolder = lookUpAnswer(stoppedEngineQuery(host), facts)
    return isStopped && dataFolder?.readable === true && !dataFolder.manager
  }
  if (node.state !== 'pending') return node.state === 'inactive' || node.worker
  // A manager that is still starting is pending too, but lists itself among the managers.
  const managers = node.managers.map(peer => namePeer(topology, peer))
  return !node.manager && managers.length > 0 && !managers.includes(host)
}

/** True if the host is still a node of a swarm whose managers have all lost their state. */
export function isOrphanedNode(topology: Topology, facts: Facts, host: HostName): boolean {
  const managers = lookUpAnswer(swarmQuery(host), facts)?.managers.map(peer => namePeer(topology, peer)) ?? []
  return managers.length > 0 && [host, ...managers].every(name => holdsNoSwarmState(topology, facts, name))
}
