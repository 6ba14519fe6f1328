import type { Step, StepId } from '../../../plan/step.ts'
import { buildClusterHealthyCheck } from '../../../products/dtr/queries.ts'
import type { DtrContext } from './context.ts'
import { DTR_SECTION } from './preconditions.ts'

/** Builds DTR's last step, which waits until the cluster has exactly the playbook's replicas and all are healthy. */
export function buildVerifyClusterStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, dtr, changes } = context
  // A recovery does not remove the replicas that are no longer in the playbook, so expect them in the cluster too.
  const unlisted = changes.membership.members.filter(member => changes.unlistedReplicas.includes(member))
  const goal = [buildClusterHealthyCheck(context, contactReplica, [...dtr.replicas, ...unlisted])]
  return {
    id: `dtr.whole@${contactReplica.host}`,
    kind: 'dtr.whole',
    title: `Wait until ${dtr.replicas.length === 1 ? 'the replica is' : `all ${dtr.replicas.length} replicas are`} healthy`,
    section: DTR_SECTION,
    host: contactReplica.host,
    needs,
    requires: [],
    during: [],
    run: [{ await: goal, withinSeconds: 600 }],
    goal,
    withinSeconds: 10,
    risk: 'none',
    inDoubt: 'repeat',
    takes: { p50Seconds: 5, p90Seconds: 120 },
  }
}
