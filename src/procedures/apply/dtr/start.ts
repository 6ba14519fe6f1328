import { execOp } from '../../../os/steps.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { dtrReplicaQuery } from '../../../products/dtr/queries.ts'
import { startScript } from '../../../products/dtr/scripts.ts'
import { type DtrContext, buildReplicaUpChecksAllowingUpgrade } from './context.ts'
import { BOOTSTRAPPER_LANE, DTR_SECTION } from './preconditions.ts'

export function buildStartReplicaStep(
  context: DtrContext,
  replica: ReplicaSpec,
  needs: readonly StepId[],
  /**
   * The DTR replicas that this step waits for until they are healthy. No replica becomes healthy before a majority is running.
   */
  awaitedReplicas: readonly ReplicaSpec[] = [replica],
): Step {
  const step = buildStartContainersStep(replica, needs)
  const goal = awaitedReplicas.flatMap(replica => buildReplicaUpChecksAllowingUpgrade(context, replica))
  return goal.length === 0 ? step : { ...step, run: [...step.run, { await: goal, withinSeconds: 600 }], goal }
}

export function buildStartContainersStep(
  replica: Pick<ReplicaSpec, 'id' | 'host'>,
  needs: readonly StepId[],
): Step {
  return {
    id: `dtr.start@${replica.host}`,
    kind: 'dtr.start',
    title: `Start the DTR replica on ${replica.host}`,
    section: DTR_SECTION,
    host: replica.host,
    needs,
    requires: [],
    during: [],
    run: [execOp(['sh', '-c', startScript, 'runbook-dtr-start', replica.id], 300)],
    goal: [{ ...dtrReplicaQuery(replica), is: { [replica.id]: { running: true } } }],
    // If a run is interrupted during this step, the resumed run waits this long for the replica before it repeats the start.
    // Keep this short, because starting the replica again is faster than waiting.
    withinSeconds: 45,
    risk: 'none',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}
