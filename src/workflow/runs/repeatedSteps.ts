/** Keeps a new `runbook apply` from repeating the steps that a failed run has finished. */
import { resolve } from 'node:path'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { PASSIVE_STEP_KINDS } from '../../plan/actionKinds.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { serializeWork } from '../../plan/pendingWork.ts'
import { getUndoId } from '../../plan/reversible.ts'
import type { Plan, Step, StepId } from '../../plan/step.ts'
import { isProcedure } from '../../procedures/customSteps/procedure.ts'
import { isIrreversibleInGroup } from '../../run/keptSteps.ts'
import type { Sessions } from '../../run/runtime.ts'
import { hasSentRequest, sendsOnce } from '../../run/sentRequests.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Observation } from '../observe/observation.ts'
import { listOpenApplies, type OpenApply } from './openApplies.ts'
import {
  listFinishedChanges,
  mayHaveFinishedUnseen,
  replayJournal,
  listStepsFinishedBefore,
  listStepsNotToBeginAgain,
} from './openCommands.ts'

interface NewApply {
  readonly runsDir: string
  /** Ids of the runs that `runbook resume --replan` replaces. */
  readonly continues?: readonly string[]
  /**
   * In a CI job, the commit being applied.
   * A new commit may repeat a failed run's steps, since its reviewers see a warning about that.
   */
  readonly mergedCommit?: string | undefined
}

const isDeclaredIrreversible = ({ risk, inferredRisk }: Step): boolean =>
  risk === 'irreversible' && !inferredRisk

/** Warns if the plan repeats user-defined steps that a failed run has finished. If that can do harm, the warning is an error. */
export async function checkRepeatedSteps(
  observation: Observation,
  playbook: ValidPlaybook,
  sessions: Sessions,
  args: NewApply,
  io: Io,
): Promise<Observation> {
  const { plan, facts } = observation
  // Skip the check for `runbook resume --edited`, whose plan already omits the finished steps.
  // A later `--replan` of that run does need the check, because it omits only the steps of the first run.
  const [replaced = plan.continues?.run] = args.continues ?? []
  if ((plan.continues && plan.continues.run === replaced) || !plan.steps.some(isPlaybookAction))
    return observation
  const forecasts = forecastPlan(plan, facts)
  const due = plan.steps.filter((step, i) => isCustomChange(step) && forecasts[i]?.will === 'run')
  if (due.length === 0) return observation
  const isOneOff = isProcedure(playbook.topology)
  const mayHarm =
    isOneOff ||
    due.some(isDeclaredIrreversible) ||
    due.some(sendsOnce) ||
    plan.steps.some(isIrreversibleInGroup)
  const runs = await listOpenApplies(playbook, resolve(io.cwd, args.runsDir), mayHarm ? sessions : undefined)
  const findings: Finding[] = []
  for (const open of runs) {
    const cleanedUp = listStepsNotToBeginAgain(open.run.plan, replayJournal(open.run))
    const final = new Set(cleanedUp.filter(step => !open.undoSteps.has(getUndoId(step))).map(({ id }) => id))
    const finished = listStepsNotToRepeat(open).union(final)
    const repeated = due.filter(({ id }) => finished.has(id))
    if (repeated.length === 0) continue
    const isHarmful = isOneOff
      ? wouldHarmProcedure(open, finished, plan)
      : repeated.some(isDeclaredIrreversible)
    const finding = describeRepetition(open, repeated, playbook.file, args.runsDir, io)
    const isReplanned = args.continues?.includes(open.run.at.id) === true
    const isRefused =
      !isCorrectedInReview(open, args) &&
      (repeated.some(step => sendsOnce(step) || final.has(step.id)) || (isHarmful && !isReplanned))
    // Do not suggest `runbook resume --edited` here. That command may have sent the user to `--replan` in the first place.
    const help = isReplanned && { help: 'continue only if it is safe to run these steps a second time' }
    findings.push(isRefused ? finding : { ...finding, ...help, severity: 'warning' })
  }
  return {
    ...observation,
    findings: [...observation.findings, ...downgradeAcceptedFindings(playbook.topology, findings)],
  }
}

const isCustomChange = (step: Step): boolean =>
  isPlaybookAction(step) && !PASSIVE_STEP_KINDS.includes(step.kind)

/**
 * Lists the steps of a failed run that a new plan should not repeat. Interrupted steps count, since they may have finished.
 * Cleanup steps may be repeated, unless they send a request such as a POST.
 */
function listStepsNotToRepeat({ run, undoSteps }: OpenApply): ReadonlySet<StepId> {
  const journal = replayJournal(run)
  const interrupted = run.plan.steps.filter(({ id, inDoubt }) => {
    const progress = journal.steps.get(id)
    return inDoubt === 'ask' && progress !== undefined && mayHaveFinishedUnseen(progress)
  })
  const changes = [...listFinishedChanges(run.plan, journal), ...interrupted]
  const requests = run.plan.steps.filter(step => hasSentRequest(step, journal))
  const remaining = [...changes, ...requests].filter(
    step => (!step.cleanup || sendsOnce(step)) && !undoSteps.has(getUndoId(step)),
  )
  return new Set([...listStepsFinishedBefore(run.plan), ...remaining.map(({ id }) => id)])
}

/**
 * True if it may be harmful to restart a one-off procedure from its first step.
 * A restart is fine if the user has corrected a finished step, for example to deploy a fixed release.
 * It is never fine after an irreversible step.
 */
function wouldHarmProcedure({ run }: OpenApply, finished: ReadonlySet<StepId>, plan: Plan): boolean {
  // The user has corrected nothing if the playbook is unchanged. Its steps may still differ, for example after a runbook upgrade.
  if (plan.from.playbook === run.plan.from.playbook) return true
  const stepsNow = new Map(plan.steps.map(step => [step.id, step]))
  const isOtherWorkNow = (step: Step): boolean => {
    const now = stepsNow.get(step.id)
    return now !== undefined && serializeWork(now, plan) !== serializeWork(step, run.plan)
  }
  const isIrreversible = ({ id, risk }: Step): boolean => finished.has(id) && risk === 'irreversible'
  if ([...run.plan.steps, ...plan.steps].some(isIrreversible)) return true
  return !run.plan.steps.some(step => finished.has(step.id) && isOtherWorkNow(step))
}

/** True if this CI job applies a new commit, which we take as a reviewed fix for the failed run. */
function isCorrectedInReview({ run }: OpenApply, { mergedCommit }: NewApply): boolean {
  const failedCommit = run.origin.reviewed?.commit
  return mergedCommit !== undefined && failedCommit !== undefined && mergedCommit !== failedCommit
}

function describeRepetition(
  { run, fromHost }: OpenApply,
  repeated: readonly Step[],
  file: string,
  folder: string,
  io: Io,
): Finding {
  const titles = joinFirstNames(
    repeated.map(({ title }) => `'${title}'`),
    3,
  )
  const runsDir = resolve(io.cwd, folder) === resolve(io.cwd, RUNS_DIR) ? undefined : folder
  const address = fromHost === undefined ? { subject: run.at.id } : { file }
  const resume = formatCommand({ verb: 'resume', ...address, flags: { fromHost, runsDir, edited: true } })
  const abandon = formatCommand({ verb: 'abandon', ...address, flags: { fromHost, runsDir } })
  const message = `this plan repeats ${titles}, which the failed run ${run.at.id} has finished`
  const help = `\`${resume}\` continues where that run stopped. To start again from the first step, run \`${abandon}\` first`
  return createFinding('RB0969', [], message, help)
}
