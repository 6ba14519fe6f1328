import type { Step, StepId } from '../../../plan/step.ts'
import { buildInstallCommand, installerOpDefaults } from '../commands.ts'
import { dtrReplicaQuery, buildClusterHealthyCheck, buildReplicaUpChecks } from '../queries.ts'
import { type DtrContext, buildReplicaGoalChecks } from './converge.ts'
import {
  buildPullInstallerImageOp,
  buildNodeReadyCheck,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/** Installs the first DTR replica. The installer may not refuse a second installation, so the step checks for one. */
export function buildInstallFirstReplicaStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { donor, otherReplicas, installer, dtr } = context
  return {
    id: `dtr.install@${donor.host}`,
    kind: 'dtr.install',
    title: `Install DTR ${dtr.version} on ${donor.host}, replica ${donor.id}`,
    section: DTR_SECTION,
    host: donor.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      buildNodeReadyCheck(context, donor),
      ...otherReplicas.map(replica => ({ ...dtrReplicaQuery(replica), is: null })),
    ],
    during: [],
    run: [
      buildPullInstallerImageOp(context),
      { exec: buildInstallCommand(installer, donor), ...installerOpDefaults },
      {
        await: [...buildReplicaUpChecks(context, donor), buildClusterHealthyCheck(context, donor)],
        withinSeconds: 600,
      },
    ],
    goal: buildReplicaGoalChecks(context, donor),
    withinSeconds: 300,
    risk: 'none',
    // Repeating a DTR install is safe: it deletes only what an interrupted install of the same replica left behind.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 140, p90Seconds: 300 },
  }
}
