import type { Context } from '../../compile/product.ts'
import { listSwarmManagersNotInPlaybook } from '../../diagnosis/nodesToRemove.ts'
import { factKey } from '../../plan/fact.ts'
import type { Step, Voter } from '../../plan/step.ts'

/** The step may ask another manager about the node than the quorum does. */
const isGoalAboutSameNode = ({ goal }: Step, { member: roleCheck }: Voter): boolean =>
  goal.some(check => factKey({ ...check, host: roleCheck.host }) === factKey(roleCheck))

/** A restore demotes a lost manager through the backup's host. Tells the forecast that this ends its vote, whoever counts the votes. */
export function forecastVoteLossOfDemotedManager({ topology, facts }: Context, step: Step): Step {
  if (step.kind !== 'ucp.demote' && step.kind !== 'swarm.demote') return step
  const demoted = listSwarmManagersNotInPlaybook(topology, facts).filter(manager =>
    isGoalAboutSameNode(step, manager),
  )
  const expectedRoles = demoted.map(({ member: roleCheck }) => ({ ...roleCheck, is: { manager: false } }))
  return { ...step, afterwards: expectedRoles }
}
