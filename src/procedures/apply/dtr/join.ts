import { stepDefaults } from '../../../os/steps.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../../products/balancer/drain.ts'
import {
  buildJoinCommand,
  buildRemoveCommand,
  buildWipeReplicaOp,
  installerOpDefaults,
} from '../../../products/dtr/commands.ts'
import {
  interruptedRunQuery,
  dtrMemberQuery,
  dtrReplicaQuery,
  buildClusterHealthyCheck,
  buildReplicaHealthyOrAbsentCheck,
  buildReplicaUpChecks,
  buildMemberHealthyCheck,
  HEALTHY_MEMBER,
} from '../../../products/dtr/queries.ts'
import { removeFailedJoinScript, removeIfMemberScript } from '../../../products/dtr/scripts.ts'
import { buildBackInLoadBalancerChecks } from '../../upgrade/inService.ts'
import { type DtrContext, buildReplicaUpChecksAllowingUpgrade, hasId } from './context.ts'
import {
  buildPullInstallerImageOp,
  buildNodeReadyCheck,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
  wrapCommandInScriptWithAdminLogin,
} from './preconditions.ts'

/** Adds a DTR replica through an existing one, and waits until both report a healthy cluster. */
export function buildJoinReplicaStep(
  context: DtrContext,
  replica: ReplicaSpec,
  needs: readonly StepId[],
  /** True if the DTR replica replaces one that was just removed. */
  isReplacement = false,
  /** True to delete the replica's old containers and volumes, once DTR's database no longer lists it. */
  wipeLeftovers = false,
): Step {
  const { contactReplica, installer } = context
  const rejoinChecks: readonly Check[] = isReplacement
    ? [{ ...dtrMemberQuery(context, contactReplica, replica.id), is: { ...HEALTHY_MEMBER, copies: true } }]
    : []
  const { leftovers, unreadableHosts, reportingReplica } = context.changes.membership
  const mayHaveLeftovers =
    hasId(leftovers, replica.id) || (reportingReplica && unreadableHosts.includes(replica.host))
  const interruptedJoinMarker = { fact: interruptedRunQuery(replica), pick: 'left' } as const
  const port = String(contactReplica.httpsPort)
  const guard = [removeFailedJoinScript, 'runbook-dtr-anew', interruptedJoinMarker, port, replica.id]
  // This removal does not count as deleting data: an interrupted join has only copied data that the other replicas still have.
  const { deletes: _, ...remove } = buildRemoveCommand(installer, contactReplica, [replica.id])
  const removeFailedJoin = wrapCommandInScriptWithAdminLogin(context, guard, remove)
  const isHostEmpty = lookUpAnswer(dtrReplicaQuery(replica), context.facts) === null
  return {
    id: `dtr.join@${replica.host}`,
    kind: 'dtr.join',
    title: `Add a DTR replica on ${replica.host}`,
    section: DTR_SECTION,
    host: replica.host,
    needs,
    // DTR refuses a join while any replica is unhealthy. That includes replicas that the plan removes later, so require each of
    // those to be healthy or already removed.
    requires: [
      ...listInstallerPreconditions(context),
      buildNodeReadyCheck(context, replica),
      ...context.changes.healthyToRemove.map(member =>
        buildReplicaHealthyOrAbsentCheck(context, contactReplica, member.id),
      ),
    ],
    during: [],
    run: [
      { await: [buildMemberHealthyCheck(context, contactReplica, contactReplica.id)], withinSeconds: 600 },
      buildPullInstallerImageOp(context),
      // Remove the database entry of an interrupted join, because DTR refuses joins while any replica is unhealthy.
      { exec: removeFailedJoin, on: contactReplica.host, ...installerOpDefaults },
      { await: [buildClusterHealthyCheck(context, contactReplica)], withinSeconds: 600 },
      ...(wipeLeftovers && !isHostEmpty ? [buildWipeReplicaOp(replica)] : []),
      { exec: buildJoinCommand(installer, replica, contactReplica), ...installerOpDefaults },
      {
        await: [
          ...buildReplicaUpChecks(context, replica),
          buildClusterHealthyCheck(context, replica),
          buildClusterHealthyCheck(context, contactReplica),
        ],
        withinSeconds: 600,
      },
    ],
    goal: [...buildReplicaUpChecksAllowingUpgrade(context, replica), ...rejoinChecks],
    ...(mayHaveLeftovers && {
      afterwards: [{ ...dtrMemberQuery(context, contactReplica, replica.id), is: {} }],
    }),
    withinSeconds: 300,
    risk: 'none',
    // Repeating a DTR join is safe, because the step first cleans up after an interrupted attempt.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 150, p90Seconds: 300 },
    undo: buildJoinRollback(context, replica),
  }
}

/**
 * Puts a host back into the load balancers, from which it was drained when its former replica was removed.
 * This is separate from the join step, because a failed step is retried from its start, and a replica cannot join twice.
 */
export function planUndrainInBalancers(
  { topology, facts }: Pick<DtrContext, 'topology' | 'facts'>,
  host: HostName,
  needs: readonly StepId[],
): readonly Step[] {
  const run = putBackIntoBalancers(topology, facts, host)
  const inService = buildBackInLoadBalancerChecks(topology, facts, host, ['dtr'])
  const step: Step = {
    ...stepDefaults,
    id: `dtr.putBack@${host}`,
    kind: 'dtr.putBack',
    title: `Enable the replica on ${host} in the load balancers`,
    section: DTR_SECTION,
    host,
    needs,
    run: [...run, ...(inService.length === 0 ? [] : [{ await: inService, withinSeconds: 120 }])],
    // This step has no check for "already done".
    // At planning time the host may not be drained yet, so such a check would pass, and the step would be skipped.
    goal: [],
    withinSeconds: 0,
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
  return run.length === 0 ? [] : [step]
}

/** Removes the replica from DTR's database if it is listed, then cleans its host. */
function buildJoinRollback(context: DtrContext, replica: ReplicaSpec): Change {
  const { contactReplica, installer, topology, facts } = context
  const notMemberCheck: Check = { ...dtrMemberQuery(context, contactReplica, replica.id), is: null }
  const guard = [removeIfMemberScript, 'runbook-dtr-leave', String(contactReplica.httpsPort), replica.id]
  const removeIfMember = wrapCommandInScriptWithAdminLogin(
    context,
    guard,
    buildRemoveCommand(installer, contactReplica, [replica.id]),
  )
  return {
    goal: [notMemberCheck, { ...dtrReplicaQuery(replica), is: null }],
    run: [
      { await: [buildMemberHealthyCheck(context, contactReplica, contactReplica.id)], withinSeconds: 120 },
      ...takeOutOfBalancers(topology, facts, replica.host),
      { ...buildPullInstallerImageOp(context), on: contactReplica.host },
      { exec: removeIfMember, on: contactReplica.host, ...installerOpDefaults },
      { await: [notMemberCheck], withinSeconds: 300 },
      buildWipeReplicaOp(replica),
    ],
    withinSeconds: 120,
  }
}
