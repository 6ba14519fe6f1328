import type { Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { installCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { askReplica, clusterHealthyCheck, replicaUpChecks } from '../questions.ts'
import { type DtrContext, replicaGoal } from './converge.ts'
import {
  pullImageIfMissing,
  nodeReadyCheck,
  BOOTSTRAPPER_LANE,
  bootstrapperPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/** Builds the step that installs the first replica. DTR may not refuse a second install, so the step checks. */
export function installFirstReplicaStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { donor, others, run, dtr } = context
  return {
    id: `dtr.install@${donor.host}`,
    kind: 'dtr.install',
    title: `Install DTR ${dtr.version} on ${donor.host}, replica ${donor.id}`,
    section: DTR_SECTION,
    host: donor.host,
    needs,
    requires: [
      ...bootstrapperPreconditions(context),
      nodeReadyCheck(context, donor),
      ...others.map(replica => ({ ...askReplica(replica), is: null })),
    ],
    during: [],
    run: [
      pullImageIfMissing(context),
      { exec: installCommand(run, donor), timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS, failsOn: FATAL_LINE },
      {
        await: [...replicaUpChecks(context, donor), clusterHealthyCheck(context, donor)],
        withinSeconds: 600,
      },
    ],
    goal: replicaGoal(context, donor),
    withinSeconds: 300,
    risk: 'none',
    // Safe to repeat: the script only cleans up after an interrupted run for the same replica id.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 140, p90Seconds: 300 },
  }
}
