import { execOp } from '../../../os/steps.ts'
import type { Check, Precondition, Op, Command, Value } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { curlLoginConfig } from '../../../products/curlLogin.ts'
import { dtrHelperContainerQuery } from '../../../products/dtr/queries.ts'
import { pullImageScript } from '../../../products/dtr/scripts.ts'
import { buildNodeByNameCheck } from '../../../products/swarm/checks.ts'
import { buildUcpHealthyCheck, buildAdminSchedulingCheck } from '../../../products/ucp/cluster.ts'
import type { DtrContext } from './context.ts'

export const DTR_SECTION = 'Registry'
/** Name of the queue ("lane") that runs DTR's installer steps one at a time, since they all use the same container name. */
export const BOOTSTRAPPER_LANE = 'dtr-bootstrapper'

/** How long to wait for another run of DTR's installer to end. A run usually takes three minutes. */
const HELPER_WAIT_SECONDS = 900

export function listInstallerPreconditions({ ucp, installer }: DtrContext): readonly Precondition[] {
  return [
    buildUcpHealthyCheck(ucp, installer.manager),
    buildAdminSchedulingCheck(ucp, installer.manager),
    // If DTR's installer is already running on a host, wait until its helper container is gone.
    ...installer.dtr.replicas.map(replica => ({
      ...dtrHelperContainerQuery(replica),
      is: { running: false },
      withinSeconds: HELPER_WAIT_SECONDS,
    })),
  ]
}

export function buildPullInstallerImageOp({ dtr }: DtrContext): Op {
  return execOp(['sh', '-c', pullImageScript, 'runbook-dtr-image', dtr.image], 1200)
}

export function buildNodeReadyCheck({ installer, ucp }: DtrContext, { host }: ReplicaSpec): Check {
  const role = ucp.managers.includes(host) ? 'manager' : 'worker'
  return buildNodeByNameCheck(installer.manager, host, { role, state: 'ready' })
}

/** Wraps a command in a shell script that first queries DTR's API as the administrator, to decide whether to run the command. */
export function wrapCommandInScriptWithAdminLogin(
  { ucp }: DtrContext,
  scriptAndArgs: readonly Value[],
  command: Command,
): Command {
  const stdin = curlLoginConfig(ucp.adminUsername, ucp.adminPassword)
  return { ...command, argv: ['sh', '-c', ...scriptAndArgs, ...command.argv], stdin }
}
