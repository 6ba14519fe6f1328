import type { Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { repairCommand, RUN_LIMIT_SECONDS } from '../commands.ts'
import { askMajority, askWorks } from '../lossFacts.ts'
import { askReplica, clusterIsWhole, replicaIsUp } from '../questions.ts'
import { type Making, replicaGoal } from './converge.ts'
import { moveLoginsIfFailing } from './login.ts'
import { haveImage, lane, readyForBootstrapper, section } from './ready.ts'

/** Builds the step that rebuilds the registry from one survivor. The step refuses if the registry works again. */
export function repair(context: Making, needs: readonly StepId[]): Step {
  const { donor: survivor, run } = context
  return {
    id: `dtr.repair@${survivor.host}`,
    kind: 'dtr.repair',
    title: `Rebuild the registry from replica ${survivor.id} on ${survivor.host}, and drop all other members`,
    section,
    host: survivor.host,
    needs,
    requires: [
      ...readyForBootstrapper(context),
      { ...askReplica(survivor), is: { [survivor.id]: {} } },
      { ...askWorks(context, survivor), is: { works: false } },
      // Check the quorum separately, because a failing login causes the same server error as a lost quorum.
      ...run.dtr.replicas.map(replica => ({ ...askMajority(replica), is: { seen: false } })),
    ],
    during: [],
    run: [
      haveImage(context),
      { exec: repairCommand(run, survivor), timeoutSeconds: RUN_LIMIT_SECONDS, failsOn: FATAL_LINE },
      // The UCP manager that verifies DTR's logins may have been lost too.
      { await: [{ ...askMajority(survivor), is: { seen: true } }], withinSeconds: 600 },
      moveLoginsIfFailing(context, survivor),
      { await: [...replicaIsUp(context, survivor), clusterIsWhole(context, survivor)], withinSeconds: 600 },
    ],
    goal: [...replicaGoal(context, survivor), { ...askWorks(context, survivor), is: { works: true } }],
    withinSeconds: 300,
    risk: 'irreversible',
    // Safe to repeat: the preconditions are rechecked, and a second repair drops no more data.
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 90, p90Seconds: 600 },
  }
}
