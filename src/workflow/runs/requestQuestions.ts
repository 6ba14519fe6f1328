/** Makes `runbook resume` ask before it repeats a POST, a PATCH or an irreversible step. */
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Step } from '../../plan/step.ts'
import { isIrreversibleInGroup, listStepsNeedingDecision } from '../../run/keptSteps.ts'
import { hasFailedRequest } from '../../run/sentRequests.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { describeFailure } from '../../views/failure.ts'
import { type Assumptions, formatAssumptions } from './inDoubt.ts'
import { isCleanupCutOff, replayJournal } from './openCommands.ts'
import { getRunAddress } from './outdated.ts'
import type { StoredRun } from './runFolder.ts'

/**
 * Lists the steps that a resume may repeat only if the user says so with `--assume`.
 * These are failed HTTP requests, plus the HTTP requests and irreversible steps of a group that would be restarted.
 */
export function listRequestsToDecide(run: StoredRun): readonly Step[] {
  const journal = replayJournal(run)
  if (isCleanupCutOff(run.plan, journal)) return []
  const reopened = new Set(journal.cleanup?.repeat)
  const open = new Set(listStepsNeedingDecision(run.plan, journal))
  return run.plan.steps.filter(
    step => hasFailedRequest(step, journal) || (reopened.has(step.id) && open.has(step)),
  )
}

/** Throws if a resume would repeat an HTTP request or an irreversible step that the user has not covered with `--assume`. */
export function requireRequestsDecided(
  run: StoredRun,
  assumed: Assumptions,
  { edited, startAt }: { readonly edited?: boolean; readonly startAt?: string | undefined },
  io: Io,
): void {
  const undecided = listRequestsToDecide(run).filter(({ id }) => !assumed.has(id))
  if (undecided.length === 0) return
  const journal = replayJournal(run)
  const { steps } = journal
  const isIrreversible = (step: Step): boolean =>
    isIrreversibleInGroup(step) && !hasFailedRequest(step, journal)
  const isHalfDone = (step: Step): boolean => isIrreversible(step) && steps.get(step.id)?.state !== 'done'
  const { id, runsDir } = getRunAddress(run, io.cwd)
  const describe = (step: Step): string => {
    if (isHalfDone(step))
      return sanitizeOutput(`  ${step.title}: it is irreversible and may have done part of its work`)
    const { failure } = steps.get(step.id) ?? {}
    const problem = failure && ('detail' in failure ? failure.detail : describeFailure(failure))
    const what = isIrreversibleInGroup(step) ? 'it is irreversible and has finished' : 'it was sent'
    return sanitizeOutput(
      `  ${step.title}: ${problem ?? `${what}, and its group begins again after the cleanup`}`,
    )
  }
  const formatResume = (isDone: boolean): string => {
    const assume = formatAssumptions(assumed, undecided, isDone)
    return `  ${formatCommand({ verb: 'resume', subject: id, flags: { runsDir, edited, startAt, assume } })}`
  }
  if (undecided.some(isIrreversible))
    throw new CommandError(
      'inDoubt',
      [
        `run ${id} would repeat an irreversible step, and the steps before it`,
        ...undecided.map(describe),
      ].join('\n'),
      [
        `decide for each step. To go on after it, first ${undecided.some(isHalfDone) ? 'finish its work by hand, and restore' : 'restore by hand'} what the cleanup has undone and the later steps need. Then run:`,
        formatResume(true),
        'To begin the group again, which may overwrite what its earlier steps have saved:',
        formatResume(false),
      ].join('\n'),
    )
  throw new CommandError(
    'inDoubt',
    [`run ${id} would repeat a request that is not safe to repeat`, ...undecided.map(describe)].join('\n'),
    [
      'decide for each step. To send its request again:',
      formatResume(false),
      'To go on without sending it again:',
      formatResume(true),
    ].join('\n'),
  )
}

/**
 * Asks the user to decide with `--assume` about an HTTP request that a cleanup step has just sent.
 * The resume has stopped after the cleanup, because restarting the group of steps would send that request again.
 */
export function requireRequestsOfCleanupDecided(before: StoredRun, after: StoredRun, io: Io): void {
  const events = after.past.events.slice(before.past.events.length)
  const isHeldBack = replayJournal(before).cleanup && !events.some(({ kind }) => kind === 'steps-reopened')
  if (isHeldBack) requireRequestsDecided(after, new Map(), {}, io)
}
