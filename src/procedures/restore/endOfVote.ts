import type { Context } from '../../compile/product.ts'
import { findUnlistedVoters } from '../../diagnosis/nodesToRemove.ts'
import { factKey } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'

/** A restore demotes a lost manager through the backup's host. Tells the forecast that this ends its vote, whoever counts the votes. */
export function noteEndOfVote({ topology, facts }: Context, step: Step): Step {
  if (step.kind !== 'ucp.demote' && step.kind !== 'swarm.demote') return step
  const afterwards = findUnlistedVoters(topology, facts)
    .filter(({ member }) =>
      step.goal.some(check => factKey({ ...check, host: member.host }) === factKey(member)),
    )
    .map(({ member }) => ({ ...member, is: { manager: false } }))
  return { ...step, afterwards }
}
