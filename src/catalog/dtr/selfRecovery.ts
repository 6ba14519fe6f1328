import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { isEngineStopped } from './members.ts'
import type { DtrTopology } from './questions.ts'

/** Returns the hosts whose Docker Engine is stopped, so their replicas cannot be listed. */
export function hostsWithStoppedEngine({ topology }: DtrTopology, facts: Facts): readonly HostName[] {
  return topology.docker.hosts.filter(host => isEngineStopped(topology, facts, host)).sort()
}

/**
 * Marks an install, join or start step as possibly unnecessary if the replica may come back by itself once Docker
 * is running.
 */
export function allowReplicaToRecoverByItself(step: Step, dtrTopology: DtrTopology, facts: Facts): Step {
  if (!['dtr.install', 'dtr.join', 'dtr.start'].includes(step.kind)) return step
  const goalHolds = step.goal.every(check => checkHolds(check, facts))
  if (!goalHolds && !hostsWithStoppedEngine(dtrTopology, facts).includes(step.host)) return step
  const hosts = [
    ...new Set([...dtrTopology.dtr.replicas.map(replica => replica.host), ...dtrTopology.ucp.managers]),
  ].sort()
  return { ...step, mayFollow: { checks: step.goal, hosts } }
}
