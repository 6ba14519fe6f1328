import type { Change, Check, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { buildBackInBalancerChecks } from '../../docker/inService.ts'
import { buildJoinCommand, buildRemoveCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { curlLoginConfig } from '../facts.ts'
import {
  askInterruptedRun,
  askMember,
  askReplica,
  buildClusterHealthyCheck,
  buildHealthyOrAbsentCheck,
  buildReplicaUpChecks,
} from '../questions.ts'
import { removeFailedJoinScript, removeIfMemberScript, wipeScript } from '../scripts.ts'
import { type DtrContext, buildReplicaGoalChecks } from './converge.ts'
import {
  buildPullInstallerImageOp,
  buildNodeReadyCheck,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/**
 * Builds the step that adds a replica through an existing one (the donor), and waits until both report a healthy
 * cluster.
 */
export function buildJoinReplicaStep(
  context: DtrContext,
  replica: ReplicaSpec,
  needs: readonly StepId[],
  /** True if the replica replaces a member just removed, so its host must return to the load balancer. */
  isReplacement = false,
  /** True to delete the replica's old containers and volumes once DTR confirms that the id is not a member. */
  wipeLeftovers = false,
): Step {
  const { donor, installer, ucp } = context
  const rejoinChecks: readonly Check[] = isReplacement
    ? [
        {
          ...askMember(context, donor, replica.id),
          is: { ok: true, fresh: true, present: true, copies: true },
        },
        ...buildBackInBalancerChecks(context.topology, context.facts, replica.host, ['dtr']),
      ]
    : []
  const removal = buildRemoveCommand(installer, donor, replica.id)
  const marker = { fact: askInterruptedRun(replica), pick: 'left' } as const
  const removeFailedJoin = {
    ...removal,
    argv: [
      ...[
        'sh',
        '-c',
        removeFailedJoinScript,
        'runbook-dtr-anew',
        marker,
        String(donor.httpsPort),
        replica.id,
      ],
      ...removal.argv,
    ],
    stdin: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
  }
  return {
    id: `dtr.join@${replica.host}`,
    kind: 'dtr.join',
    title: `Join replica ${replica.id} on ${replica.host}`,
    section: DTR_SECTION,
    host: replica.host,
    needs,
    // If a replica that is to be removed has died since planning, stop: a new plan must remove that replica
    // before this join.
    requires: [
      ...listInstallerPreconditions(context),
      buildNodeReadyCheck(context, replica),
      ...context.changes.healthyToRemove.map(member => buildHealthyOrAbsentCheck(context, donor, member.id)),
    ],
    during: [],
    run: [
      { await: [buildDonorHealthyCheck(context, donor)], withinSeconds: 600 },
      buildPullInstallerImageOp(context),
      // Remove the member left by an interrupted join, because an unhealthy member blocks all joins.
      {
        exec: removeFailedJoin,
        on: donor.host,
        timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      { await: [buildClusterHealthyCheck(context, donor)], withinSeconds: 600 },
      ...(wipeLeftovers
        ? [
            {
              exec: { argv: ['sh', '-c', wipeScript, 'runbook-dtr-wipe', replica.id] },
              timeoutSeconds: 300,
            },
          ]
        : []),
      {
        exec: buildJoinCommand(installer, replica, donor),
        timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      {
        await: [
          ...buildReplicaUpChecks(context, replica),
          buildClusterHealthyCheck(context, replica),
          buildClusterHealthyCheck(context, donor),
        ],
        withinSeconds: 600,
      },
      // The removal drained the host in the load balancer, so enable it again.
      ...(isReplacement ? putBackIntoBalancers(context.topology, context.facts, replica.host) : []),
    ],
    goal: [...buildReplicaGoalChecks(context, replica), ...rejoinChecks],
    withinSeconds: 300,
    risk: 'none',
    // Safe to repeat: the script cleans up after an interrupted join, and a running job is reattached.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 150, p90Seconds: 300 },
    undo: undoJoin(context, replica),
  }
}

/** Returns a check that the replica through which others join is healthy, regardless of the other members. */
function buildDonorHealthyCheck(context: DtrContext, donor: ReplicaSpec): Check {
  return { ...askMember(context, donor, donor.id), is: { ok: true, fresh: true, present: true } }
}

/** Builds the undo of a join: removes the replica from the database if it is a member, then cleans its host. */
function undoJoin(context: DtrContext, replica: ReplicaSpec): Change {
  const { donor, installer, ucp, topology, facts } = context
  const gone: Check = { ...askMember(context, donor, replica.id), is: null }
  const remove = buildRemoveCommand(installer, donor, replica.id)
  return {
    goal: [gone, { ...askReplica(replica), is: null }],
    run: [
      {
        await: [buildDonorHealthyCheck(context, donor)],
        withinSeconds: 120,
      },
      ...takeOutOfBalancers(topology, facts, replica.host),
      { ...buildPullInstallerImageOp(context), on: donor.host },
      {
        exec: {
          ...remove,
          argv: [
            ...['sh', '-c', removeIfMemberScript, 'runbook-dtr-leave', String(donor.httpsPort), replica.id],
            ...remove.argv,
          ],
          stdin: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
        },
        on: donor.host,
        timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      { await: [gone], withinSeconds: 300 },
      {
        exec: { argv: ['sh', '-c', wipeScript, 'runbook-dtr-wipe', replica.id] },
        timeoutSeconds: 300,
      },
    ],
    withinSeconds: 120,
  }
}
