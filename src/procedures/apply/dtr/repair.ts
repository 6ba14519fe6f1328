import type { Op, Step, StepId, Check } from '../../../plan/step.ts'
import { getUcpBalancerAddress } from '../../../products/balancer/ucpRoute.ts'
import { buildEmergencyRepairCommand, installerOpDefaults } from '../../../products/dtr/commands.ts'
import { dtrMajorityQuery, databaseWorksQuery } from '../../../products/dtr/lossFacts.ts'
import { dtrReplicaQuery } from '../../../products/dtr/queries.ts'
import { type DtrContext, buildReplicaUpChecksAllowingUpgrade } from './context.ts'
import { buildAwaitContactReplicaOp } from './install.ts'
import { buildReconfigureIfLoginFailsOp, buildFixLoginsStep, withShortWaitForSelfRecovery } from './login.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'
import { withSkipOnceGoalHolds } from './selfRecovery.ts'

const REPAIRED_DTR_WAIT_SECONDS = 300
/**
 * How long to wait for logins to recover by themselves after the emergency repair. If DTR reaches UCP through a load balancer,
 * they usually do once DTR's database is back. The wait is short, because clients cannot log in meanwhile.
 */
const LOGIN_RECOVERY_SECONDS = 20

/**
 * Builds one step for DTR's emergency repair, and a second step that makes DTR's logins work again.
 * They are separate so that the second can be retried. The repair refuses to run again once DTR has a quorum.
 */
export function buildRepairAndLoginSteps(context: DtrContext): readonly Step[] {
  const repairStep = buildDatabaseRepairStep(context)
  return [repairStep, buildRestoreLoginsAfterRepairStep(context, [repairStep.id])]
}

function buildRestoreLoginsAfterRepairStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { mayFollow: _skipConditionOfApply, ...fixLogins } = buildFixLoginsStep(context, needs)
  const step: Step = {
    ...fixLogins,
    run: buildRestoreLoginOps(context),
    goal: listRepairedDtrWorksChecks(context),
    withinSeconds: REPAIRED_DTR_WAIT_SECONDS,
  }
  const canBalancerReachOtherManager = getUcpBalancerAddress(context.topology) !== undefined
  if (!canBalancerReachOtherManager) return step
  const skippable = withSkipOnceGoalHolds(step, [context.contactReplica.host])
  return withShortWaitForSelfRecovery(skippable, LOGIN_RECOVERY_SECONDS)
}

/**
 * Builds a step that runs DTR's emergency repair and waits until the database has a quorum. It does not wait for logins to work.
 */
export function buildDatabaseRepairStep(context: DtrContext): Step {
  const { contactReplica: survivor, installer } = context
  const onlySurvivorSeesMajority = installer.dtr.replicas.map(replica => ({
    ...dtrMajorityQuery(replica),
    is: { seen: replica.id === survivor.id },
  }))
  const run = buildEmergencyRepairOps(context)
  return { ...buildEmergencyRepairStep(context), run, goal: onlySurvivorSeesMajority }
}

/** Rebuilds DTR from one surviving replica. The step refuses to run if DTR works again. */
export function buildEmergencyRepairStep(context: DtrContext): Step {
  const { contactReplica: survivor, installer } = context
  return {
    id: `dtr.repair@${survivor.host}`,
    kind: 'dtr.repair',
    title: `Rebuild DTR from the replica on ${survivor.host}; drop all other replicas`,
    section: DTR_SECTION,
    host: survivor.host,
    needs: [],
    requires: [
      ...listInstallerPreconditions(context),
      { ...dtrReplicaQuery(survivor), is: { [survivor.id]: {} } },
      { ...databaseWorksQuery(context, survivor), is: { works: false } },
      // Confirm the loss of quorum: every DTR replica must report that it cannot reach a majority of the database servers.
      // An HTTP server error would not be proof enough, because failing logins cause such errors too.
      ...installer.dtr.replicas.map(replica => ({ ...dtrMajorityQuery(replica), is: { seen: false } })),
    ],
    during: [],
    run: [...buildEmergencyRepairOps(context), ...buildRestoreLoginOps(context)],
    goal: listRepairedDtrWorksChecks(context),
    withinSeconds: REPAIRED_DTR_WAIT_SECONDS,
    risk: 'irreversible',
    // Repeating the emergency repair is safe: its preconditions are checked again, and it drops no more data.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 90, p90Seconds: 600 },
  }
}

function listRepairedDtrWorksChecks(context: DtrContext): readonly Check[] {
  const databaseWorks = { ...databaseWorksQuery(context, context.contactReplica), is: { works: true } }
  return [...buildReplicaUpChecksAllowingUpgrade(context, context.contactReplica), databaseWorks]
}

function buildEmergencyRepairOps(context: DtrContext): readonly Op[] {
  const { contactReplica: survivor, installer } = context
  return [
    buildPullInstallerImageOp(context),
    { exec: buildEmergencyRepairCommand(installer, survivor), ...installerOpDefaults },
    { await: [{ ...dtrMajorityQuery(survivor), is: { seen: true } }], withinSeconds: 600 },
  ]
}

/** Restores DTR's logins after a repair, because the UCP manager that verifies them may have been lost too. */
function buildRestoreLoginOps(context: DtrContext): readonly Op[] {
  return [
    buildReconfigureIfLoginFailsOp(context, context.contactReplica),
    buildAwaitContactReplicaOp(context),
  ]
}
