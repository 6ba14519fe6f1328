import type { Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { installCommand, RUN_LIMIT_SECONDS } from '../commands.ts'
import { askReplica, clusterIsWhole, replicaIsUp } from '../questions.ts'
import { type Making, replicaGoal } from './converge.ts'
import { haveImage, isReadyNode, lane, readyForBootstrapper, section } from './ready.ts'

/** Builds the step that installs the first replica. DTR may not refuse a second install, so the step checks. */
export function first(context: Making, needs: readonly StepId[]): Step {
  const { donor, others, run, dtr } = context
  return {
    id: `dtr.install@${donor.host}`,
    kind: 'dtr.install',
    title: `Install DTR ${dtr.version} on ${donor.host}, replica ${donor.id}`,
    section,
    host: donor.host,
    needs,
    requires: [
      ...readyForBootstrapper(context),
      isReadyNode(context, donor),
      ...others.map(replica => ({ ...askReplica(replica), is: null })),
    ],
    during: [],
    run: [
      haveImage(context),
      { exec: installCommand(run, donor), timeoutSeconds: RUN_LIMIT_SECONDS, failsOn: FATAL_LINE },
      { await: [...replicaIsUp(context, donor), clusterIsWhole(context, donor)], withinSeconds: 600 },
    ],
    goal: replicaGoal(context, donor),
    withinSeconds: 300,
    risk: 'none',
    // Safe to repeat: the script only cleans up after an interrupted run for the same replica id.
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 140, p90Seconds: 300 },
  }
}
