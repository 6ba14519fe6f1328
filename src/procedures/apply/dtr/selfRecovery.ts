import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { checkHolds } from '../../../plan/check.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import type { DtrTopology } from '../../../products/dtr/queries.ts'

export function hostsWithStoppedEngine({ topology }: DtrTopology, facts: Facts): readonly HostName[] {
  return topology.docker.hosts.filter(host => isEngineStopped(facts, host)).sort()
}

/**
 * Lets runbook skip a step that starts, installs or joins a DTR replica, if the replica has come up by itself in the meantime.
 * For example, a replica may come back as soon as an earlier step starts Docker Engine on its host.
 */
export function markStepOptionalIfReplicaMayRecover(
  step: Step,
  dtrTopology: DtrTopology,
  facts: Facts,
): Step {
  if (step.kind !== 'dtr.install' && step.kind !== 'dtr.join' && step.kind !== 'dtr.start') return step
  const isAlreadyUp = step.goal.every(check => checkHolds(check, facts))
  if (!isAlreadyUp && !hostsWithStoppedEngine(dtrTopology, facts).includes(step.host)) return step
  const replicaHosts = dtrTopology.dtr.replicas.map(replica => replica.host)
  const hosts = [...new Set([...replicaHosts, ...dtrTopology.ucp.managers])].sort()
  return { ...step, mayFollow: { checks: step.goal, hosts } }
}
