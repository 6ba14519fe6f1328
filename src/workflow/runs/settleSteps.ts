/** Finds out how the custom steps of an interrupted run ended. Queries the hosts' existing jobs, and starts no new ones. */
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { Unreachable } from '../../hosts/session.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { mayHaveTakenEffect } from '../../plan/httpRequest.ts'
import { isTemplate } from '../../plan/itemValues.ts'
import type { Step, StepId } from '../../plan/step.ts'
import type { Run, StepRun } from '../../run/fold.ts'
import { listStepsUpToIrreversible } from '../../run/keptSteps.ts'
import { readLeases } from '../../run/leaseState.ts'
import { withoutUnreachedSteps } from '../../run/recall.ts'
import type { Sessions } from '../../run/runtime.ts'
import { hasFinishedRequest } from '../../run/sentRequests.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { requireReachable } from '../observe/readHosts.ts'
import { type Assumptions, formatAssumptions } from './inDoubt.ts'
import { hasHolderExited, HostLocked } from './lock.ts'
import { getStepNameOfJobOnHost, mayHaveFinishedUnseen, replayJournal } from './openCommands.ts'
import { getRunAddress } from './outdated.ts'
import { listRequestsToDecide } from './requestQuestions.ts'
import type { StoredRun } from './runFolder.ts'
import { listHostsToLock } from './runLocked.ts'
import { requireNoRunningCommands, requireUnknownStepOutcome } from './runningCommands.ts'

type Ending = 'finished' | 'unfinished' | 'unknown'

/**
 * Waits for the commands of an interrupted run to end on the hosts.
 * Returns the run's state, in which the steps that finished after the interruption are marked as done.
 * @throws CommandError if the run is still in progress, or if the hosts cannot tell whether a step has finished
 */
export async function settleOpenSteps(
  run: StoredRun,
  assumed: Assumptions,
  sessions: Sessions,
  io: Io,
): Promise<Run> {
  const requests = new Set(listRequestsToDecide(run).map(({ id }) => id))
  for (const id of assumed.keys()) if (!requests.has(id)) requireUnknownStepOutcome(run, id)
  await requireRunStopped(run, sessions)
  const journal = await withoutUnreachedSteps(run.plan, run.past.events, replayJournal(run), sessions)
  await requireNoRunningCommands(run, sessions, { announceWait: io.err })
  // If the run was killed, a journal fetched from a host may lack the events of the last few seconds.
  const mayLackEvents = run.origin.fetched !== undefined && journal.outcome === undefined
  const steps = new Map(journal.steps)
  const unknown: Step[] = []
  const passed = new Set<StepId>()
  const haveNeedsEnded = ({ needs }: Step): boolean =>
    needs.every(id => steps.get(id)?.state === 'done' || passed.has(id))
  for (const step of run.plan.steps) {
    const progress = steps.get(step.id)
    if (!progress || progress.state === 'done') continue
    if (progress.kept ?? (requests.has(step.id) && assumed.get(step.id))) {
      steps.set(step.id, { ...progress, state: 'done', how: 'changed' })
      continue
    }
    const isAsked = mayHaveFinishedUnseen(progress) || (mayLackEvents && haveNeedsEnded(step))
    if (!isAsked) continue
    if (isTemplate(step)) throw createUnknownItemsError(run, step, io)
    // There is no need to ask the host how a built-in or repeatable step ended.
    // The new plan either detects that the step is already done, or can safely repeat it.
    if (!isPlaybookAction(step) || step.inDoubt === 'repeat') passed.add(step.id)
    else {
      const ending = assumed.has(step.id) ? undefined : await askHowStepEnded(run, step, progress, sessions)
      if (ending === 'unknown') unknown.push(step)
      if (ending === 'finished' || assumed.get(step.id))
        steps.set(step.id, { ...progress, state: 'done', how: 'changed' })
    }
  }
  if (unknown.length > 0) throw createDoubtError(run, unknown, assumed, io)
  // A resume restarts a failed group of steps from its beginning, but keeps the steps that are unsafe to repeat.
  // These are sent HTTP requests, and everything up to an irreversible step. `--assume` can override this.
  const settled = { ...journal, steps }
  const finished = [
    ...run.plan.steps.filter(step => hasFinishedRequest(step, settled)),
    ...listStepsUpToIrreversible(run.plan, settled, assumed),
  ]
  const kept = new Set(finished.map(({ id }) => id).filter(id => assumed.get(id) !== false))
  const { cleanup } = journal
  return {
    ...settled,
    ...(cleanup && { cleanup: { ...cleanup, repeat: cleanup.repeat.filter(id => !kept.has(id)) } }),
  }
}

/** Throws if the run is still in progress, because its journal would be outdated before the new plan starts. */
async function requireRunStopped({ at, plan }: StoredRun, sessions: Sessions): Promise<void> {
  const { leases } = await readLeases(listHostsToLock(plan), sessions)
  const alive = leases.find(
    ({ state, holder }) => state === 'held' && holder?.run === at.id && !hasHolderExited(holder),
  )
  if (alive) throw new HostLocked(alive)
}

async function askHowStepEnded(
  run: StoredRun,
  step: Step,
  progress: StepRun,
  sessions: Sessions,
): Promise<Ending> {
  const attempt = progress.state === 'waiting' ? { ...progress, sent: true as const } : progress
  let hasBegun = progress.touched || progress.sent === true
  let isComplete = true
  for (const [index, op] of step.run.entries()) {
    if (progress.ended.includes(index)) continue
    isComplete = false
    if (!('exec' in op || 'request' in op)) continue
    const host = op.on ?? step.host
    const job = getStepNameOfJobOnHost(run, step, index, attempt)
    const options = {
      job,
      timeoutMs: op.timeoutSeconds * 1000,
      onLine: () => undefined,
      attachOnly: true,
    } as const
    const exit = await sessions
      .to(host)
      .then(session => session.exec({ argv: ['true'], env: {} }, options))
      .catch((error: unknown) => {
        if (error instanceof Unreachable) requireReachable({ unreachable: new Map([[host, error]]) })
        throw error
      })
    if (exit.code === undefined) return hasBegun ? 'unknown' : 'unfinished'
    // An HTTP request is sent from this machine, so the host's job shows only that it was about to be sent, and not its result.
    if ('request' in op || mayHaveTakenEffect(op, exit.code)) return 'unknown'
    if (exit.code !== 0) return 'unfinished'
    hasBegun = true
    isComplete = true
  }
  if (isComplete) return 'finished'
  return hasBegun ? 'unknown' : 'unfinished'
}

/**
 * Builds the error for a loop whose progress is missing from the host's copy of the journal.
 * A new plan could repeat finished items. A plain resume is safe, because the host remembers which commands it has run.
 */
function createUnknownItemsError(run: StoredRun, { title }: Step, io: Io): CommandError {
  const { id, runsDir } = getRunAddress(run, io.cwd)
  const resume = formatCommand({ verb: 'resume', subject: id, flags: { runsDir } })
  return new CommandError(
    'refused',
    sanitizeOutput(`the host's copy of run ${id} does not say which items of '${title}' have run`),
    `nothing was changed. First resume with the unedited playbook; that repeats no command\nnext: ${resume}`,
  )
}

function createDoubtError(
  run: StoredRun,
  unknown: readonly Step[],
  assumed: Assumptions,
  io: Io,
): CommandError {
  const { id, runsDir } = getRunAddress(run, io.cwd)
  const formatResume = (isDone: boolean): string => {
    const assume = formatAssumptions(assumed, unknown, isDone)
    return formatCommand({ verb: 'resume', subject: id, flags: { runsDir, edited: true, assume } })
  }
  const titles = unknown.map(({ title }) => `'${title}'`).join(', ')
  return new CommandError(
    'inDoubt',
    sanitizeOutput(`run ${id} was interrupted, and the hosts cannot tell whether ${titles} finished`),
    `nothing was changed. Look at the hosts, and say for each step whether it is done or has to run again:\n  ${formatResume(true)}\n  ${formatResume(false)}`,
  )
}
