// Decides whether a stopped run can be resumed, needs a new plan, or should be abandoned.
// `runbook status`, `runbook resume` and the advice after a failed run all use this decision.
import { isDeepStrictEqual } from 'node:util'
import type { Io } from '../../adapters/terminal/io.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import {
  explainChangedTarget,
  explainWhyRunShouldNotResume,
  findNextLoss,
} from '../../diagnosis/restOfRun.ts'
import { judgeRun, type RunEvidence, type RunState } from '../../diagnosis/run.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { StepId } from '../../plan/step.ts'
import { disconnectAfter } from '../observe/hostSessions.ts'
import { isAbandoned } from '../runs/abandoned.ts'
import { listLeasesInSnapshot } from '../runs/lock.ts'
import { explainLostData, type ObservedPlaybook } from '../runs/lostData.ts'
import { getUnfinishedWork, replayJournal } from '../runs/openCommands.ts'
import { explainRepeatedFailure, findRepeatedEnding, hasPlaybookChanged } from '../runs/outdated.ts'
import { connectToContinueRun, type RunConnection } from '../runs/reconnect.ts'
import {
  explainChangedFile,
  explainEditedSteps,
  explainNewDisk,
  readFolderEvidence,
  readHostEvidence,
} from '../runs/runEvidence.ts'
import type { StoredRun } from '../runs/runFolder.ts'

export type DiagnosedCluster = ObservedPlaybook & { readonly diagnosis: Diagnosis }

/**
 * The input for judging a stopped run. `runbook status` passes the diagnosed cluster, to learn the best next action.
 * `runbook resume` passes a connection to the hosts, to learn whether resuming would do harm.
 */
export type RunQuestion =
  | { readonly cluster: DiagnosedCluster; readonly isOldPlanUnwanted?: boolean }
  | {
      readonly connection: RunConnection
      readonly assumedDone?: StepId | undefined
      readonly takesEdit?: true
    }

export interface RunJudgment {
  /** Whether the run can be resumed with its original plan. */
  readonly ofOldPlan: RunState
  /** The state on which the user's advice is based. It also considers whether a new plan would be accepted. */
  readonly state: RunState
  readonly evidence: RunEvidence
}

export async function judgeStoppedRun(
  run: StoredRun,
  question: RunQuestion,
  givenIo: Io,
): Promise<RunJudgment> {
  const io = { ...givenIo, err: () => undefined }
  const cluster = 'cluster' in question ? question.cluster : undefined
  const { assumedDone, takesEdit } = 'connection' in question ? question : {}
  const isEdited = !takesEdit && (await hasPlaybookChanged(run, io))
  const signs: RunEvidence = {
    ...('cluster' in question
      ? await readSignsForAdvice(run, question.cluster, isEdited, io)
      : await readHostEvidence(run, question.connection)),
    ...readFolderEvidence(run),
    edited: isEdited ? await explainEditedSteps(run, io, assumedDone) : undefined,
    // `runbook resume --edited` makes a new plan, and planning detects lost data anyway, so skip the check in that case.
    lostData: takesEdit ? undefined : await explainLostData(run, io, cluster),
  }
  const needsNoNewPlan = 'isOldPlanUnwanted' in question && question.isOldPlanUnwanted
  const evidence = needsNoNewPlan ? signs : await addSignsOfNewPlan(signs, run, cluster, io)
  const ofOldPlan = judgeRun({ ...evidence, isNewPlanAccepted: undefined })
  return { ofOldPlan, state: judgeRun(evidence), evidence }
}

/**
 * Collects the evidence that `runbook status` needs to advise on a stopped run.
 * This includes whether the run was abandoned or would fail again, neither of which blocks `runbook resume`.
 */
async function readSignsForAdvice(
  run: StoredRun,
  { playbook, observation }: DiagnosedCluster,
  isEdited: boolean,
  io: Io,
): Promise<RunEvidence> {
  const silentHosts = [...observation.unreachable.keys()]
  const connection = await connectToContinueRun(run.origin, run.plan, io, { silentHosts })
  const knownFacts = run.origin.fetched && { knownFacts: observation.facts }
  const ofHosts = await disconnectAfter(connection, () =>
    readHostEvidence(run, { ...connection, ...knownFacts }),
  )
  const gone = ofHosts.silentHosts?.find(host => !lockableHosts(playbook.topology).includes(host))
  const journal = replayJournal(run)
  const wasResumed = run.past.events.filter(({ kind }) => kind === 'run-started').length > 1
  // An interrupted step may mean that a local file has changed before its upload.
  // So check the files even without a playbook edit.
  const wasInterrupted = [...journal.steps.values()].some(({ failure }) => failure?.why === 'interrupted')
  return {
    ...ofHosts,
    blocked: explainNewDisk(run, listLeasesInSnapshot(observation.before)),
    givenUp: isAbandoned(run.at)
      ? 'it was abandoned, but still locks a host that was unreachable at that time'
      : gone && `the run needs ${gone}, which does not answer and has left the playbook`,
    futile:
      findRepeatedEnding(run, journal, wasResumed)?.why ??
      (wasResumed ? explainRepeatedFailure(journal) : undefined) ??
      (isEdited || wasInterrupted ? explainChangedFile(run, connection.runtime) : undefined),
  }
}

/**
 * Plans the run's command again from the hosts' current state.
 * Adds to `signs` whether the new plan would be accepted, and whether it conflicts with the remaining steps of the old plan.
 */
async function addSignsOfNewPlan(
  signs: RunEvidence,
  run: StoredRun,
  cluster: DiagnosedCluster | undefined,
  io: Io,
): Promise<RunEvidence> {
  const { plan, origin } = run
  const state = judgeRun(signs)
  const isOutdated = state.is === 'outdated'
  const abandonIfOutdated = (consequence: string): RunEvidence =>
    isOutdated && cluster ? { ...signs, givenUp: `${state.why}${consequence}` } : signs
  // Never suggest a new plan for a rollback, because it would redo the changes that the rollback undoes.
  if (plan.steps.some(isUndo)) return abandonIfOutdated(', so the rollback cannot be finished')
  // Never suggest a new plan for `runbook reset`. A user who just follows our advice must not end up deleting a cluster.
  if (origin.by?.verb === 'reset') return abandonIfOutdated('; run the reset again if you still want it')
  const rest = getUnfinishedWork(run, replayJournal(run))
  // Compare the old and new plans only if they use the same `--set` values. Other values would cause false differences.
  const canCompare = cluster
    ? isDeepStrictEqual(origin.set ?? [], cluster.playbook.set) && !signs.namedRestore?.isDataBack
    : findNextLoss(plan, rest) !== undefined
  if (!isOutdated && !(state.is === 'resumable' && canCompare)) return signs
  const { isAccepted, newPlan } = await (await import('./planAgain.ts')).planRunAgain(run, io)
  const blocked =
    signs.blocked ??
    explainChangedTarget(plan, rest, newPlan) ??
    (cluster && explainWhyRunShouldNotResume(rest, newPlan, cluster.diagnosis))
  return { ...signs, blocked, isNewPlanAccepted: isAccepted }
}
