import type { Check, Op, Step, StepId } from '../../../plan/step.ts'
import { buildInstallCommand, installerOpDefaults } from '../../../products/dtr/commands.ts'
import {
  dtrReplicaQuery,
  interruptedRunQuery,
  buildClusterHealthyCheck,
  buildReplicaUpChecks,
} from '../../../products/dtr/queries.ts'
import { registrationQuery } from '../../../products/dtr/registration.ts'
import { type DtrContext, buildReplicaUpChecksAllowingUpgrade } from './context.ts'
import {
  buildPullInstallerImageOp,
  buildNodeReadyCheck,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/**
 * Installs the first DTR replica.
 * The step first checks that the other replicas' hosts have no DTR, because installing would then create a second registry.
 */
export function buildInstallFirstReplicaStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, otherReplicas, installer, dtr } = context
  return {
    id: `dtr.install@${contactReplica.host}`,
    kind: 'dtr.install',
    title: `Install DTR ${dtr.version} on ${contactReplica.host}`,
    section: DTR_SECTION,
    host: contactReplica.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      buildNodeReadyCheck(context, contactReplica),
      ...otherReplicas.map(replica => ({ ...dtrReplicaQuery(replica), is: null })),
    ],
    during: [],
    run: [
      buildPullInstallerImageOp(context),
      { exec: buildInstallCommand(installer, contactReplica), ...installerOpDefaults },
      buildAwaitContactReplicaOp(context),
    ],
    goal: buildReplicaUpChecksAllowingUpgrade(context, contactReplica),
    afterwards: listInstallerFinishedChecks(context),
    withinSeconds: 300,
    risk: 'none',
    // Repeating a DTR install is safe: it deletes only what an interrupted install of the same replica left behind.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 140, p90Seconds: 300 },
  }
}

export function buildAwaitContactReplicaOp(context: DtrContext): Op {
  const { contactReplica: replica } = context
  const checks = [...buildReplicaUpChecks(context, replica), buildClusterHealthyCheck(context, replica)]
  return { await: checks, withinSeconds: 600 }
}

/**
 * Lists the checks that DTR's installation has finished. It is not enough that UCP lists the registry, since that entry may be
 * from an earlier installation. So also check that the host has no marker of an unfinished installation.
 */
export function listInstallerFinishedChecks(context: DtrContext): readonly Check[] {
  const { contactReplica: firstReplica, installer } = context
  const ucpListsDtrCheck = { ...registrationQuery(context, installer.manager), is: { registered: true } }
  const noUnfinishedInstallCheck = { ...interruptedRunQuery(firstReplica), is: { ours: false } }
  return [ucpListsDtrCheck, noUnfinishedInstallCheck]
}
