import type { Check, Precondition, Op } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { buildUcpHealthyCheck, buildNodeByNameCheck, buildAdminSchedulingCheck } from '../../ucp/cluster.ts'
import { pullImageScript } from '../scripts.ts'
import { askHelper } from '../questions.ts'
import type { DtrContext } from './converge.ts'

/** Heading of the registry's steps in the printed plan. */
export const DTR_SECTION = 'Registry'
/** Name of the group of steps that must run one at a time, because the installer's helper container has a fixed name. */
export const BOOTSTRAPPER_LANE = 'dtr-bootstrapper'

/** How long to wait for another installer run to end. A run usually takes three minutes. */
const HELPER_WAIT_SECONDS = 900

/** Preconditions of DTR's installer: a healthy manager, scheduling allowed for admins, and no other run. */
export function listInstallerPreconditions({ ucp, installer }: DtrContext): readonly Precondition[] {
  return [
    buildUcpHealthyCheck(ucp, installer.manager),
    buildAdminSchedulingCheck(ucp, installer.manager),
    // Wait for a running helper container to exit or be removed by the operator.
    ...installer.dtr.replicas.map(replica => ({
      ...askHelper(replica),
      is: { running: false },
      withinSeconds: HELPER_WAIT_SECONDS,
    })),
  ]
}

/** Builds the operation that pulls the installer image unless the host already has it. */
export function buildPullInstallerImageOp({ dtr }: DtrContext): Op {
  return {
    exec: { argv: ['sh', '-c', pullImageScript, 'runbook-dtr-image', dtr.image] },
    timeoutSeconds: 1200,
  }
}

/** Returns a check that the replica's host is a ready swarm node with the role from the playbook. */
export function buildNodeReadyCheck({ installer, ucp }: DtrContext, { host }: ReplicaSpec): Check {
  const role = ucp.managers.includes(host) ? 'manager' : 'worker'
  return buildNodeByNameCheck(installer.manager, host, { role, state: 'ready' })
}
