import { holds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { engineIsOff } from './members.ts'
import type { Wanted } from './questions.ts'

/** Returns the hosts whose Docker Engine is stopped, so their replicas cannot be listed. */
export function untoldHosts({ topology }: Wanted, facts: Facts): readonly HostName[] {
  return topology.docker.hosts.filter(host => engineIsOff(topology, facts, host)).sort()
}

/** Marks an install, join or start as possibly unnecessary, if the replica may recover once Docker is running. */
export function returning(step: Step, wanted: Wanted, facts: Facts): Step {
  if (!['dtr.install', 'dtr.join', 'dtr.start'].includes(step.kind)) return step
  const goalHolds = step.goal.every(check => holds(check, facts))
  if (!goalHolds && !untoldHosts(wanted, facts).includes(step.host)) return step
  const hosts = [
    ...new Set([...wanted.dtr.replicas.map(replica => replica.host), ...wanted.ucp.managers]),
  ].sort()
  return { ...step, mayFollow: { checks: step.goal, hosts } }
}
