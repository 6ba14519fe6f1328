import type { Context } from '../../compile/product.ts'
import { findUnlistedVoters } from '../../diagnosis/nodesToRemove.ts'
import { factKey } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'

/** A restore demotes a lost manager through the backup's host. Tells the forecast that this ends its vote, whoever counts the votes. */
export function forecastVoteLossOfDemotedManager({ topology, facts }: Context, step: Step): Step {
  if (step.kind !== 'ucp.demote' && step.kind !== 'swarm.demote') return step
  const isSameQueryOnAnyHost = (a: Check, b: Check) => factKey({ ...a, host: b.host }) === factKey(b)
  const managerChecks = findUnlistedVoters(topology, facts).map(voter => voter.member)
  const assumedAfterStep = managerChecks
    .filter(managerCheck => step.goal.some(demotionGoal => isSameQueryOnAnyHost(demotionGoal, managerCheck)))
    .map(checkOfDemotedNode => ({ ...checkOfDemotedNode, is: { manager: false } }))
  return { ...step, afterwards: assumedAfterStep }
}
