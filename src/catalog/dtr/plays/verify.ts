import type { Step, StepId } from '../../../plan/step.ts'
import { clusterIsWhole } from '../questions.ts'
import type { Making } from './converge.ts'
import { section } from './ready.ts'

/** Builds the final step, which waits until exactly the playbook's replicas are healthy members. */
export function whole(context: Making, needs: readonly StepId[]): Step {
  const { donor, dtr } = context
  const goal = [
    clusterIsWhole(
      context,
      donor,
      dtr.replicas.map(replica => replica.id),
    ),
  ]
  return {
    id: `dtr.whole@${donor.host}`,
    kind: 'dtr.whole',
    title: `Wait until ${dtr.replicas.length === 1 ? 'the replica is' : `all ${dtr.replicas.length} replicas are`} healthy`,
    section,
    host: donor.host,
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
