/** `runbook resume --edited` continues a failed run with an edited playbook. This file decides which steps count as done. */
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { serializeWork } from '../../plan/pendingWork.ts'
import type { Continuation, Plan, Step } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { compileEditedPlaybook } from './editedSteps.ts'
import {
  isCleanupCutOff,
  listFinishedCustomSteps,
  replayJournal,
  listStepsFinishedBefore,
} from './openCommands.ts'
import { formatRunArgument, getVerb, readPlanningFacts, type StoredRun } from './runFolder.ts'
import { playbookFact } from '../../steps/language/playbookFacts.ts'
import { serializeAsData } from '../../plan/itemValues.ts'
import { getListKey, withoutListedItems } from '../../plan/listedItems.ts'
import { hasOpenRescue } from '../../run/rescue.ts'

const nameSteps = (steps: readonly Step[]): string =>
  sanitizeOutput(
    joinFirstNames(
      steps.map(({ title }) => `'${title}'`),
      3,
    ),
  )

/**
 * Returns what the new plan inherits from the failed run (finished steps and query results), and lines that describe the edit.
 * @param journal the failed run's state, after finding out how its interrupted steps ended
 */
export async function prepareContinuation(
  run: StoredRun,
  journal: Run,
  repeatsFrom: string | undefined,
  io: Io,
): Promise<{ readonly continuation: Continuation; readonly lines: readonly string[] }> {
  const { at, plan } = run
  const finished = listFinishedCustomSteps(plan, journal)
  const facts = readPlanningFacts(at)
  const answers = [...(facts ?? [])].filter(
    ([key, answer]) => key.startsWith(`${playbookFact.name}@`) && answer !== null,
  )
  const earlier = listStepsFinishedBefore(plan)
  const lists = listKeptLists(plan, journal)
  const continuation = {
    run: at.id,
    first: plan.continues?.first ?? at.id,
    finished: [...earlier, ...[...finished, ...listFinishedDrains(plan, journal)].map(({ id }) => id)],
    ...(repeatsFrom !== undefined && { repeatsFrom }),
    answers: { ...Object.fromEntries(answers), ...plan.continues?.answers },
    ...(lists.length > 0 && { lists: Object.fromEntries(lists) }),
  }
  const edited = await compileEditedPlaybook(run, io)
  const kept = repeatsFrom === undefined ? finished : await listStepsKept(run, finished, continuation, io)
  const count = continuation.finished.filter(id => id.startsWith('step.')).length
  const lines = [
    repeatsFrom === undefined
      ? `continuing run ${at.id}; ${count} finished ${count === 1 ? 'step is' : 'steps are'} not repeated`
      : `continuing run ${at.id} at '${repeatsFrom}', which is repeated together with the finished steps after it`,
    ...(facts
      ? []
      : ["  this copy of the run lacks the values of the playbook's facts, so they are read again"]),
    ...(edited ? describeEditedSteps(plan, edited, new Set(kept)) : []),
  ]
  return { continuation, lines }
}

/**
 * Lists the finished steps that come before the `--start-at` step on each host, and so are not repeated.
 * @throws CommandError if the flag does not name a step or group that the run has finished
 */
async function listStepsKept(
  run: StoredRun,
  finished: readonly Step[],
  continuation: Continuation,
  io: Io,
): Promise<readonly Step[]> {
  const plan = await compileEditedPlaybook(run, io, continuation)
  if (plan === undefined) return finished
  const planned = new Set(plan.steps.map(({ id }) => id))
  if (continuation.finished.some(id => planned.has(id)))
    return [...Map.groupBy(finished, ({ host }) => host).values()].flatMap(steps => {
      const firstRepeated = steps.findIndex(({ id }) => planned.has(id))
      return firstRepeated < 0 ? steps : steps.slice(0, firstRepeated)
    })
  throw new CommandError(
    'usage',
    `--start-at: run ${run.at.id} has finished no step or group called '${continuation.repeatsFrom}'`,
    'name a finished step to repeat it. To skip the failed step, remove it from the playbook',
  )
}

/**
 * Returns the item lists that loops have read at run time, so that the new plan loops over the same items.
 * Lists from earlier runs are included. A loop whose group of steps was cleaned up after a failure reads its list again.
 */
function listKeptLists(plan: Plan, { lists, cleanup }: Run): readonly (readonly [string, string])[] {
  const reopened = new Set(cleanup?.repeat)
  const templates = withoutListedItems(plan).steps.filter(({ id, loop }) => loop && !reopened.has(id))
  return templates.flatMap(step => {
    const [key, items] = [getListKey(step), lists?.get(step.id)]
    const earlier = step.loop?.repeats ? undefined : plan.continues?.lists?.[key]
    const json = items ? serializeAsData(items) : earlier
    return json === undefined ? [] : [[key, json] as const]
  })
}

/**
 * Lists the load balancer drains that need not be repeated, because their host is already back in service.
 * A drain does not count if its group of steps was cleaned up after a failure.
 */
function listFinishedDrains({ steps }: Plan, journal: Run): readonly Step[] {
  const isDone = (id: string): boolean =>
    journal.steps.get(id)?.state === 'done' && !journal.cleanup?.repeat.includes(id)
  return steps.filter(({ id, kind }) => kind === 'steps.drain' && isDone(id.replace(/-out$/, '-back')))
}

export function requireEditableRun(run: StoredRun, io: Io): void {
  const { at, plan, origin } = run
  const resume = `runbook resume ${formatRunArgument(at, io.cwd)}`
  // The rollback of an apply also has the verb 'apply', but can be recognized by its missing `inputs`.
  if (getVerb(origin) !== 'apply' || origin.inputs === undefined)
    throw new CommandError(
      'usage',
      `--edited only continues an \`apply\`, and run ${at.id} was begun by another command`,
      resume,
    )
  const journal = replayJournal(run)
  if (hasOpenRescue(journal))
    throw new CommandError(
      'refused',
      `run ${at.id} was interrupted while it rescued a failed step`,
      `nothing was changed. Finish the rescue with a plain resume of the unedited playbook\nnext: ${resume}`,
    )
  if (isCleanupCutOff(plan, journal))
    throw new CommandError(
      'refused',
      `run ${at.id} was interrupted while it cleaned up after a failure`,
      `nothing was changed. A plain resume finishes only that cleanup; add --edited afterwards\nnext: ${resume}`,
    )
}

/**
 * Returns lines that list which of the user's steps were edited, added or removed.
 * @throws CommandError if a finished step may have been renamed, since it would run a second time under its new name
 */
function describeEditedSteps(before: Plan, after: Plan, finished: ReadonlySet<Step>): readonly string[] {
  const [oldSteps, newSteps] = [before, after].map(({ steps }) =>
    steps.filter(step => isPlaybookAction(step) && !step.template),
  ) as [Step[], Step[]]
  const newById = new Map(newSteps.map(step => [step.id, step]))
  const oldIds = new Set(oldSteps.map(({ id }) => id))
  const added = newSteps.filter(({ id }) => !oldIds.has(id))
  const removed = oldSteps.filter(({ id }) => !newById.has(id))
  const changed = oldSteps.filter(step => {
    const now = newById.get(step.id)
    return now !== undefined && serializeWork(now, after) !== serializeWork(step, before)
  })
  const mayBeRenamed = removed.filter(
    step => finished.has(step) && added.some(({ host }) => host === step.host),
  )
  if (mayBeRenamed.length > 0)
    throw new CommandError(
      'refused',
      `the playbook no longer has the finished step ${nameSteps(mayBeRenamed)}, and has the new step ${nameSteps(added)}, which may be the same work`,
      'nothing was changed. Give the finished step its old name and action back, and try again. To run it a second time, add --start-at with an earlier step',
    )
  const lists = {
    edited: changed.filter(step => !finished.has(step)),
    added,
    removed: removed.filter(step => !finished.has(step)),
    'edited, but finished and not run again': changed.filter(step => finished.has(step)),
  }
  return Object.entries(lists).flatMap(([label, steps]) =>
    steps.length > 0 ? `  ${label}: ${nameSteps(steps)}` : [],
  )
}
