import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Context, StepPlanner } from '../../compile/product.ts'
import { listSwarmManagersNotInPlaybook } from '../../diagnosis/nodesToRemove.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { type Facts, factKey } from '../../plan/fact.ts'
import type { HostName, Step, Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Returns the playbook's workers whose engines are off, and whose disks have them as workers of a swarm. */
export function findStoppedWorkers(topology: Topology, facts: Facts): readonly HostName[] {
  const { asleep: stoppedNodes } = diagnoseSwarm(topology, facts)
  const workersByDiskState = stoppedNodes.filter(({ readable, manager }) => readable && !manager)
  return workersByDiskState
    .map(({ host }) => host)
    .filter(host => getClusterSpec(topology)?.workers.includes(host))
}

/** While a worker's engine starts, it waits 20 s for a manager for each container on an overlay network. */
export function planWithoutWaitingForStoppedWorkers(context: Context, plan: StepPlanner): readonly Step[] {
  const { topology, facts, after: prerequisites } = context
  const engineStartOf = (host: HostName) => `docker.engine@${host}`
  const workerStarts = findStoppedWorkers(topology, facts).map(engineStartOf)
  const slowPrerequisites = prerequisites.filter(id => workerStarts.includes(id))
  const otherPrerequisites = prerequisites.filter(id => !workerStarts.includes(id))
  const waitOnlyForStartOfOwnHost = (step: Step): Step => {
    const start = engineStartOf(step.host)
    return slowPrerequisites.includes(start) ? { ...step, needs: [...step.needs, start] } : step
  }
  return plan({ ...context, after: otherPrerequisites }).map(waitOnlyForStartOfOwnHost)
}

/** The step may ask another manager about the node than the quorum does. */
const isSameQueryOnAnyHost = (a: Check, b: Check): boolean => factKey({ ...a, host: b.host }) === factKey(b)

/** A restore demotes a lost manager through the backup's host. Tells the forecast that this ends its vote, whoever counts the votes. */
export function forecastVoteLossOfDemotedManager({ topology, facts }: Context, step: Step): Step {
  if (step.kind !== 'ucp.demote' && step.kind !== 'swarm.demote') return step
  const roleChecks = listSwarmManagersNotInPlaybook(topology, facts).map(({ member }) => member)
  const isAboutDemotedNode = (check: Check) => step.goal.some(goal => isSameQueryOnAnyHost(goal, check))
  const forecast = roleChecks.filter(isAboutDemotedNode).map(check => ({ ...check, is: { manager: false } }))
  return { ...step, afterwards: forecast }
}
