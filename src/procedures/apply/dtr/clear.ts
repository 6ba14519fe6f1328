import type { Op, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { dtrHelperContainerQuery } from '../../../products/dtr/queries.ts'
import { removeHelperScript } from '../../../products/dtr/scripts.ts'
import { BOOTSTRAPPER_LANE, DTR_SECTION } from './preconditions.ts'

export const removeHelperOp: Op = {
  exec: { argv: ['sh', '-c', removeHelperScript, 'runbook-dtr-clear'] },
  timeoutSeconds: 60,
}

/** Removes the stopped helper container of DTR's installer, whose name would block the installer's next run. */
export function buildRemoveHelperStep(replica: Pick<ReplicaSpec, 'host'>, needs: readonly StepId[]): Step {
  return {
    id: `dtr.clear@${replica.host}`,
    kind: 'dtr.clear',
    title: `Remove an interrupted DTR installer's container on ${replica.host}`,
    section: DTR_SECTION,
    host: replica.host,
    needs,
    requires: [{ ...dtrHelperContainerQuery(replica), is: { running: false } }],
    during: [],
    run: [removeHelperOp],
    goal: [{ ...dtrHelperContainerQuery(replica), is: { running: false, left: false } }],
    withinSeconds: 10,
    risk: 'none',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}
