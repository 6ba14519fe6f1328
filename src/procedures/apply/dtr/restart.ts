import { execOp } from '../../../os/steps.ts'
import type { Step } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { buildPingHealthyCheck } from '../../../products/dtr/queries.ts'
import { restartScript } from '../../../products/dtr/scripts.ts'
import { BOOTSTRAPPER_LANE, DTR_SECTION } from './preconditions.ts'

/** Restarts a DTR replica that stays unhealthy after a storage outage. */
export function buildRestartReplicaStep(replica: ReplicaSpec): Step {
  const healthyCheck = buildPingHealthyCheck(replica)
  return {
    id: `dtr.restart@${replica.host}`,
    kind: 'dtr.restart',
    title: `Restart the DTR replica on ${replica.host}, unless it has recovered`,
    section: DTR_SECTION,
    host: replica.host,
    needs: [],
    requires: [],
    during: [],
    run: [execOp(['sh', '-c', restartScript, 'runbook-dtr-restart', replica.id], 600)],
    goal: [healthyCheck],
    withinSeconds: 600,
    risk: 'interrupts',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 60, p90Seconds: 300 },
    mayFollow: { checks: [healthyCheck], hosts: [replica.host] },
  }
}
