import type { Check, Op, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { buildReconfigureCommand, buildRemoveCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { dtrClusterQuery, dtrPingQuery, getReplicaRunState } from '../queries.ts'
import { ignoreFailureScript, unlessLoginWorksScript } from '../scripts.ts'
import type { DtrContext } from './converge.ts'
import {
  buildPullInstallerImageOp,
  listInstallerPreconditions,
  wrapCommandInScriptWithAdminLogin,
} from './preconditions.ts'
import { reconfigureStepDefaults, buildReconfigureOp } from './reconfigure.ts'

/** Builds the step that points DTR at a healthy UCP manager. DTR verifies all logins with a single manager. */
export function buildMoveLoginsStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, installer, ucp } = context
  const runningReplicas = installer.dtr.replicas.filter(
    replica => getReplicaRunState(replica, context.facts) === 'running',
  )
  const goal: readonly Check[] = [
    { ...dtrClusterQuery(context, contactReplica), is: { writable: true } },
    ...runningReplicas.map(replica => ({
      ...dtrPingQuery(withCurrentPort(context, replica)),
      is: { database: true },
    })),
  ]
  const hasFailingManagers = context.changes.membership.failingManagers.length > 0
  const deadIds = listAbsentReplicaIdsNotRunning(context)
  const removal = deadIds.length === 0 ? '' : `Remove replica ${deadIds.join(', ')} for good, then make`
  return {
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.login@${contactReplica.host}`,
    kind: 'dtr.login',
    title: `${removal || 'Make'} the registry check logins with UCP on ${installer.manager}`,
    requires: [
      ...listInstallerPreconditions(context),
      { ...dtrPingQuery(contactReplica), is: { database: true } },
    ],
    run: [
      buildPullInstallerImageOp(context),
      ...deadIds.map(id => buildBestEffortRemoveOp(context, id)),
      buildReconfigureIfLoginFailsOp(context, contactReplica),
    ],
    goal,
    // Wait up to two minutes for DTR's logins to work, because the UCP manager may have just been started.
    withinSeconds: 120,
    ...(deadIds.length > 0 && { risk: 'irreversible' }),
    ...(deadIds.length === 0 && hasFailingManagers && { mayFollow: { checks: goal, hosts: ucp.managers } }),
  }
}

function withCurrentPort({ changes }: DtrContext, replica: ReplicaSpec): ReplicaSpec {
  const { httpsPort = replica.httpsPort } =
    changes.membership.installed.find(({ id }) => id === replica.id) ?? {}
  return { ...replica, httpsPort }
}

/** Points DTR at the healthy UCP manager, unless the replica already accepts the administrator's login. */
export function buildReconfigureIfLoginFailsOp(context: DtrContext, replica: ReplicaSpec): Op {
  const guard = [unlessLoginWorksScript, 'runbook-dtr-login', String(replica.httpsPort)]
  const command = buildReconfigureCommand(context.installer, replica, [])
  return buildReconfigureOp(context.installer, wrapCommandInScriptWithAdminLogin(context, guard, command))
}

/**
 * Returns the ids of the DTR replicas that are down and that the playbook wants removed.
 * DTR's `reconfigure` command fails while such a replica is still in the cluster.
 */
function listAbsentReplicaIdsNotRunning({ topology, changes }: DtrContext): readonly string[] {
  const isRunning = (id: string): boolean =>
    changes.membership.installed.some(replica => replica.id === id && replica.running)
  return (topology.absent?.replicas ?? []).filter(id => !isRunning(id))
}

/**
 * Removes a DTR replica and ignores errors, because the replica may have been removed already.
 * runbook cannot check that first: listing the replicas needs a login, and DTR's logins are failing at this point.
 */
function buildBestEffortRemoveOp({ installer, contactReplica }: DtrContext, id: string): Op {
  const command = buildRemoveCommand(installer, contactReplica, id)
  return {
    exec: { ...command, argv: ['sh', '-c', ignoreFailureScript, 'runbook-dtr-try', ...command.argv] },
    timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
  }
}
