import type { Check, Need, Op } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { isHealthy, nodeIs, schedulingIsOn } from '../../ucp/cluster.ts'
import { imageScript } from '../scripts.ts'
import { askHelper } from '../questions.ts'
import type { Making } from './converge.ts'

/** Heading of the registry's steps in the printed plan. */
export const section = 'Registry'
/** Steps in this lane run one at a time, because the installer's helper container has a fixed name. */
export const lane = 'dtr-bootstrapper'

/** How long to wait for another installer run to end. A run usually takes three minutes. */
const HELPER_SECONDS = 900

/** Preconditions of DTR's installer: a healthy manager, scheduling allowed for admins, and no other run. */
export function readyForBootstrapper({ ucp, run }: Making): readonly Need[] {
  return [
    isHealthy(ucp, run.manager),
    schedulingIsOn(ucp, run.manager),
    // Wait for a running helper container to exit or be removed by the operator.
    ...run.dtr.replicas.map(replica => ({
      ...askHelper(replica),
      is: { running: false },
      withinSeconds: HELPER_SECONDS,
    })),
  ]
}

/** Builds the operation that pulls the installer image unless the host already has it. */
export function haveImage({ dtr }: Making): Op {
  return { exec: { argv: ['sh', '-c', imageScript, 'runbook-dtr-image', dtr.image] }, timeoutSeconds: 1200 }
}

/** Returns a check that the replica's host is a ready swarm node with the role from the playbook. */
export function isReadyNode({ run, ucp }: Making, { host }: ReplicaSpec): Check {
  const role = ucp.managers.includes(host) ? 'manager' : 'worker'
  return nodeIs(run.manager, host, { role, state: 'ready' })
}
