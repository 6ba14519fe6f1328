import type { Context } from '../../compile/product.ts'
import { listSwarmManagersNotInPlaybook } from '../../diagnosis/nodesToRemove.ts'
import { factKey } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'

/** True if two checks run the same query, even if on different hosts. Any manager can be asked about a swarm node. */
const isSameQueryOnAnyHost = (a: Check, b: Check): boolean => factKey({ ...a, host: b.host }) === factKey(b)

/**
 * Tells the planner that a lost manager no longer counts towards the quorum once it is demoted.
 * The planner could miss this, because the quorum check and the demotion step may query different managers.
 */
export function forecastVoteLossOfDemotedManager({ topology, facts }: Context, step: Step): Step {
  if (step.kind !== 'ucp.demote' && step.kind !== 'swarm.demote') return step
  const roleChecks = listSwarmManagersNotInPlaybook(topology, facts).map(({ member }) => member)
  const isAboutDemotedNode = (check: Check) => step.goal.some(goal => isSameQueryOnAnyHost(goal, check))
  const forecast = roleChecks.filter(isAboutDemotedNode).map(check => ({ ...check, is: { manager: false } }))
  return { ...step, afterwards: forecast }
}
