import { resolve } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { packageVersion } from '../../adapters/terminal/package.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { CHANGED_INPUT_HELP } from '../../run/stepContext.ts'
import { BAD_ARCHIVE_HELP, UNREAD_ARCHIVE_HELP } from '../../run/transfer.ts'
import type { Sessions, World } from '../../run/world.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { loadValidPlaybook } from '../survey/load.ts'
import { getWithoutAndOnlyFlagValues } from '../survey/onlyFlag.ts'
import { mayHaveStepsStillRunning } from './openCommands.ts'
import { type StoredRun, type RunOrigin, type PlanInputs, formatRunArgument } from './runFolder.ts'

/** Lists the git branches that the plan uses, each with the commit that it pointed to at planning time. */
export function listPinnedBranches(refs: readonly FactRef[], facts: Facts): PlanInputs['branches'] {
  return refs.flatMap(ref => {
    const commit = ref.fact === 'step.branch' ? getBranchCommit(ref, facts) : undefined
    return commit === undefined ? [] : [{ ref, commit }]
  })
}

function getBranchCommit(ref: FactRef, facts: Facts): string | undefined {
  return (facts.get(factKey(ref)) as { readonly commit: string } | null | undefined)?.commit
}

/** True if the playbook or a file that it names has changed since planning. Warns if the playbook cannot be loaded. */
export async function hasPlaybookChanged({ origin }: StoredRun, io: Io): Promise<boolean> {
  // Another version of runbook may compute a different digest for the same playbook.
  if (origin.inputs === undefined || origin.tool !== packageVersion()) return false
  try {
    const current = await loadValidPlaybook(origin.playbook, { ...io, err: () => undefined })
    return current.digest !== origin.inputs.playbook
  } catch (error) {
    if (!(error instanceof Quit) || error.exit !== 'invalid') throw error
    io.err(
      `the playbook ${origin.named} is now missing or invalid; the run continues with its original plan\n`,
    )
    return false
  }
}

/** Returns one sentence for each pinned git branch that now points to a different commit. */
export async function findMovedBranches(
  { origin }: StoredRun,
  world: World,
  sessions: Sessions,
): Promise<readonly string[]> {
  const pinned = origin.inputs?.branches ?? []
  const queries = pinned.map(({ ref }) => ref)
  const { facts } = await readFactsFromHosts(queries, world, sessions)
  const sentences = pinned.flatMap(({ ref, commit }) => {
    const current = getBranchCommit(ref, facts)
    if (!current || current === commit) return []
    const { branch, url } = ref.args as { readonly branch: string; readonly url: string }
    return sanitizeOutput(
      `branch ${branch} of ${url} has moved from ${commit.slice(0, 12)} to ${current.slice(0, 12)}`,
    )
  })
  return [...new Set(sentences)]
}

/** True if a resume cannot help, because a backup archive is corrupt or was unreadable twice. */
function hasUnusableBackupArchive({ steps }: Pick<Run, 'steps'>): boolean {
  return [...steps.values()].some(
    ({ failure, attempt }) =>
      failure?.why === 'interrupted' &&
      (failure.help === BAD_ARCHIVE_HELP || (failure.help === UNREAD_ARCHIVE_HELP && attempt > 1)),
  )
}

type StartedRun = Pick<StoredRun, 'at' | 'plan' | 'origin'>

function choosePlaybookPath({ named, playbook }: RunOrigin, cwd: string): string {
  return resolve(cwd, named) === playbook ? named : playbook
}

/** Returns the command that replaces the rest of a failed run with a new plan. */
function formatReplanCommand(startedRun: StartedRun, cwd: string): string {
  const { by: command } = startedRun.origin
  // Normally, suggest repeating the `apply` or `backup create` command. Use `resume --replan` for all other commands. Also
  // use it if steps may still be running, because it takes over the host locks that the failed run kept.
  if (mayHaveStepsStillRunning(startedRun) || (command !== undefined && command.verb !== 'backup'))
    return `runbook resume ${formatRunArgument(startedRun.at, cwd)} --replan`
  return command === undefined
    ? formatApplyCommand(startedRun, cwd)
    : formatCommand({ verb: 'backup create', file: choosePlaybookPath(startedRun.origin, cwd) })
}

export function formatApplyCommand({ plan, origin }: StartedRun, cwd: string): string {
  const flags = { prune: origin.prune, ...getWithoutAndOnlyFlagValues(plan), mayFail: origin.mayFail }
  return formatCommand({ verb: 'apply', file: choosePlaybookPath(origin, cwd), flags })
}

function wasStoppedByChangedInput({ steps }: Pick<Run, 'steps'>): boolean {
  return [...steps.values()].some(
    ({ failure }) => failure?.why === 'interrupted' && failure.help === CHANGED_INPUT_HELP,
  )
}

/** True if a step's precondition failed before the run had changed anything. */
function hasDivergedBeforeAnyStepChanged({ steps }: Pick<Run, 'steps'>): boolean {
  const states = [...steps.values()]
  return (
    states.some(({ failure }) => failure?.why === 'diverged') && states.every(({ how }) => how !== 'changed')
  )
}

/** True if the run failed while waiting for a restarted swarm or DTR cluster to regain its quorum. */
function hasClusterFailedToStart({ steps }: Pick<Run, 'steps'>): boolean {
  return [...steps].some(([id, { failure }]) => failure !== undefined && /^(docker|dtr)\.awake@/.test(id))
}

/** Returns a function that suggests a better command than `runbook resume` for failures that resuming would only repeat. */
export function createNextCommandSuggesterForFailedRun(
  startedRun: StartedRun,
  cwd: string,
  isOutdated = false,
): (run: Run) => string | undefined {
  return run => {
    if (run.outcome === 'stopped') return formatReplanCommand(startedRun, cwd)
    if (run.outcome !== 'failed')
      return isOutdated && wasStoppedByChangedInput(run) ? formatReplanCommand(startedRun, cwd) : undefined
    if (isOutdated || hasUnusableBackupArchive(run)) return formatReplanCommand(startedRun, cwd)
    if (mayHaveStepsStillRunning(startedRun)) return undefined
    const file = choosePlaybookPath(startedRun.origin, cwd)
    if (hasClusterFailedToStart(run)) return formatCommand({ verb: 'recover', file })
    return startedRun.origin.winds && hasDivergedBeforeAnyStepChanged(run)
      ? formatCommand({ verb: 'status', file })
      : undefined
  }
}
