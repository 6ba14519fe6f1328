import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { checkHolds } from '../../../plan/check.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import type { DtrTopology } from '../../../products/dtr/queries.ts'

export function hostsWithStoppedEngine({ topology }: DtrTopology, facts: Facts): readonly HostName[] {
  return topology.docker.hosts.filter(host => isEngineStopped(facts, host)).sort()
}

/** Marks a step as possibly unnecessary, because its DTR replica may come back by itself once Docker is started. */
export function withSkipIfReplicaComesUpByItself(step: Step, dtrTopology: DtrTopology, facts: Facts): Step {
  if (!['dtr.install', 'dtr.join', 'dtr.start'].includes(step.kind)) return step
  const isUpNow = step.goal.every(check => checkHolds(check, facts))
  const mayReturnWithItsEngine = isUpNow || hostsWithStoppedEngine(dtrTopology, facts).includes(step.host)
  if (!mayReturnWithItsEngine) return step
  const replicaHosts = dtrTopology.dtr.replicas.map(replica => replica.host)
  const hostsThatDtrDependsOn = [...new Set([...replicaHosts, ...dtrTopology.ucp.managers])].sort()
  return withSkipOnceGoalHolds(step, hostsThatDtrDependsOn)
}

export function withSkipOnceGoalHolds(step: Step, afterStepsOn: readonly HostName[]): Step {
  return { ...step, mayFollow: { checks: step.goal, hosts: afterStepsOn } }
}
