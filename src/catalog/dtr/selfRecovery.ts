import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { isEngineStopped } from './members.ts'
import type { DtrTopology } from './queries.ts'

export function hostsWithStoppedEngine({ topology }: DtrTopology, facts: Facts): readonly HostName[] {
  return topology.docker.hosts.filter(host => isEngineStopped(topology, facts, host)).sort()
}

/** Marks a step as possibly unnecessary if its DTR replica may come back by itself once Docker is running. */
export function allowReplicaToRecoverByItself(step: Step, dtrTopology: DtrTopology, facts: Facts): Step {
  if (!['dtr.install', 'dtr.join', 'dtr.start'].includes(step.kind)) return step
  const isAlreadyUp = step.goal.every(check => checkHolds(check, facts))
  if (!isAlreadyUp && !hostsWithStoppedEngine(dtrTopology, facts).includes(step.host)) return step
  const replicaHosts = dtrTopology.dtr.replicas.map(replica => replica.host)
  const hosts = [...new Set([...replicaHosts, ...dtrTopology.ucp.managers])].sort()
  return { ...step, mayFollow: { checks: step.goal, hosts } }
}
