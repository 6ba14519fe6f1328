import type { Op, Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { repairCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { askMajority, askDatabaseWorks } from '../lossFacts.ts'
import { askReplica, clusterHealthyCheck, replicaUpChecks } from '../questions.ts'
import { type DtrContext, replicaGoal } from './converge.ts'
import { moveLoginsIfFailing, moveLoginsStep } from './login.ts'
import {
  pullImageIfMissing,
  BOOTSTRAPPER_LANE,
  bootstrapperPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/**
 * Builds the repair as two steps, for a registry whose logins may depend on a lost manager. A repaired survivor has a majority, so a single
 * step could not be repeated after moving the logins has failed.
 */
export function repairThenMoveLogins(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const { donor: survivor, run } = context
  const whole = emergencyRepairStep(context, needs)
  const repair: Step = {
    ...whole,
    run: repairOps(context),
    goal: run.dtr.replicas.map(replica => ({
      ...askMajority(replica),
      is: { seen: replica.id === survivor.id },
    })),
  }
  const { mayFollow: _, ...login } = moveLoginsStep(context, [repair.id])
  return [repair, { ...login, run: loginOps(context), goal: whole.goal, withinSeconds: whole.withinSeconds }]
}

/** Builds the step that rebuilds the registry from one survivor. The step refuses if the registry works again. */
export function emergencyRepairStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { donor: survivor, run } = context
  return {
    id: `dtr.repair@${survivor.host}`,
    kind: 'dtr.repair',
    title: `Rebuild the registry from replica ${survivor.id} on ${survivor.host}, and drop all other members`,
    section: DTR_SECTION,
    host: survivor.host,
    needs,
    requires: [
      ...bootstrapperPreconditions(context),
      { ...askReplica(survivor), is: { [survivor.id]: {} } },
      { ...askDatabaseWorks(context, survivor), is: { works: false } },
      // Check the quorum separately, because a failing login causes the same server error as a lost quorum.
      ...run.dtr.replicas.map(replica => ({ ...askMajority(replica), is: { seen: false } })),
    ],
    during: [],
    run: [...repairOps(context), ...loginOps(context)],
    goal: [
      ...replicaGoal(context, survivor),
      { ...askDatabaseWorks(context, survivor), is: { works: true } },
    ],
    withinSeconds: 300,
    risk: 'irreversible',
    // Safe to repeat: the preconditions are rechecked, and a second repair drops no more data.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 90, p90Seconds: 600 },
  }
}

function repairOps(context: DtrContext): readonly Op[] {
  const { donor: survivor, run } = context
  return [
    pullImageIfMissing(context),
    {
      exec: repairCommand(run, survivor),
      timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
      failsOn: FATAL_LINE,
    },
    { await: [{ ...askMajority(survivor), is: { seen: true } }], withinSeconds: 600 },
  ]
}

/** The UCP manager that verifies DTR's logins may have been lost too. */
function loginOps(context: DtrContext): readonly Op[] {
  const { donor: survivor } = context
  return [
    moveLoginsIfFailing(context, survivor),
    {
      await: [...replicaUpChecks(context, survivor), clusterHealthyCheck(context, survivor)],
      withinSeconds: 600,
    },
  ]
}
