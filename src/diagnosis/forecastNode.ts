import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { swarmQuery } from '../products/docker/swarmFacts.ts'

/**
 * Reads a host's swarm state from the predicted state of the hosts, which is computed from the postconditions of planned steps.
 * `diagnoseHost` cannot be used here, because the prediction has only the fields that those postconditions mention.
 */
export function diagnoseForecastNode(expected: Facts, host: HostName) {
  const swarm = lookUpAnswer(swarmQuery(host), expected)
  return { hasJoined: swarm?.state === 'active', seesLeader: swarm?.quorum === true }
}
