import type { Context } from '../../compile/product.ts'
import { listSwarmManagersNotInPlaybook } from '../../diagnosis/nodesToRemove.ts'
import { factKey } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'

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
