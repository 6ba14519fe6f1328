import { existsSync } from 'node:fs'
import { resolve as resolvePath } from 'node:path'
import { exits, Quit, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import { describeVersion, packageVersion } from '../../adapters/terminal/package.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { readLeases } from '../../run/leaseState.ts'
import { loadToolsToRun } from '../../steps/language/interpreters.ts'
import { concludeRun, suggestCommandInSummary } from '../../workflow/runs/conclude.ts'
import type { DisplayFlags } from '../../workflow/runs/display.ts'
import { listEditedUnfinishedSteps } from '../../workflow/runs/editedSteps.ts'
import { fetchRun } from '../../workflow/runs/fetchRun.ts'
import { releaseRun } from '../../workflow/runs/lock.ts'
import { requireImagesNotLost } from '../../workflow/runs/lostImages.ts'
import {
  findReplacingRun,
  requireNewestCopy,
  requireNoLaterRun,
  requireRunNotReplacedByLaterRun,
  requireSameMinorRunbookVersion,
  requireWritableJournal,
} from '../../workflow/runs/mayResume.ts'
import { mayHaveStepsStillRunning } from '../../workflow/runs/openCommands.ts'
import {
  formatApplyCommand,
  findMovedBranches,
  hasPlaybookChanged,
  createNextCommandSuggesterForFailedRun,
} from '../../workflow/runs/outdated.ts'
import { requireNoRebuiltHost } from '../../workflow/runs/rebuiltHosts.ts'
import { connectToContinueRun } from '../../workflow/runs/reconnect.ts'
import { rollBackIfRequested } from '../../workflow/runs/rollback.ts'
import { type StoredRun, loadRun, formatRunArgument } from '../../workflow/runs/runFolder.ts'
import { runLocked, listHostsToLock } from '../../workflow/runs/runLocked.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/survey/onlyFlag.ts'

export interface ResumeArgs extends DisplayFlags {
  /** Id of the run to resume. With `--from-host`, a playbook path instead. With `--assume`, it may be a step id. */
  readonly run?: string
  readonly step?: string
  /** Outcome to assume for an interrupted step: 'done' or 'not-done', optionally prefixed with 'STEP='. */
  readonly assume?: string
  readonly fromHost?: string
  readonly parallel: number
  readonly runsDir: string
  readonly lockTimeout?: string
  readonly despiteFreeze?: string
  /** Finishes the run with a new plan based on the hosts' current state. */
  readonly replan?: boolean
  readonly yes?: boolean
  readonly onFailure?: OnFailure
}

/** Resumes a run from its journal. Finished steps are skipped, and interrupted steps are checked first. */
export async function resume(args: ResumeArgs, io: Io): Promise<number> {
  const runsDir = resolvePath(io.cwd, args.runsDir)
  const { storedRun, assume } = await selectRunToResume(args, runsDir, io)
  const { at, plan, origin, past } = storedRun
  rememberSetValues(origin.playbook, origin.named, origin.set)
  if (args.replan === true) return replanRun(args, storedRun, io)
  if (!existsSync(at.journal)) {
    // The run was killed before its first step, so there is nothing to resume. Make a new plan instead.
    io.err(`run ${at.id} never began, so nothing was changed; making a new plan from the current state\n`)
    return replanRun(args, storedRun, io)
  }
  requireWritableJournal(at)
  // The replacing run has taken over only the hosts of its own plan. Once it has begun, nothing needs the other locks.
  const successor = findReplacingRun(at)
  if (successor !== undefined && existsSync(loadRun(runsDir, successor).at.journal))
    await releaseRun(storedRun, 'replaced', io)
  requireRunNotReplacedByLaterRun(storedRun)
  requireSameMinorRunbookVersion(storedRun, packageVersion())
  if (past.note !== undefined) io.err(`${at.journal}: ${past.note}\n`)
  const last = past.events.at(-1)
  if (last?.kind === 'run-ended' && last.outcome === 'done') {
    // The run is finished, but hosts that were unreachable when it ended are still locked. Unlock them now.
    const { freed, untold: unreachable } = await releaseRun(storedRun, 'ok', io)
    const print = args.output === 'json' ? io.err : io.out
    print(`${at.id} is done already${freed === 0 ? '' : `; hosts that it still held are free: ${freed}`}\n`)
    for (const failure of unreachable) io.err(`could not reach ${failure.host} to release its lock\n`)
    await concludeRun(origin, plan, io)
    if (suggestCommandInSummary(origin) !== '') io.err(`next: ${suggestCommandInSummary(origin)}\n`)
    return exits.ok
  }
  const isEdited = await hasPlaybookChanged(storedRun, io)
  const hasFailed =
    last?.kind === 'run-ended' && last.outcome === 'failed' && !mayHaveStepsStillRunning(storedRun)
  // Only a failed `apply` can be refused for an edit. Other commands, such as `recover`, may be impossible to plan again once
  // they are half done. Another build of runbook may compile the same playbook differently, so its runs cannot be compared.
  if (isEdited && hasFailed && origin.by === undefined && origin.build === describeVersion())
    await requireUnfinishedStepsUnedited(storedRun, io)
  await requireImagesNotLost(storedRun, io)
  await loadToolsToRun(plan)
  const { world, sessions, refs } = await connectToContinueRun(origin, plan, io)
  try {
    await requireNewestCopy(storedRun, sessions)
    const { seen: leases } = await readLeases(listHostsToLock(plan), sessions)
    await requireNoLaterRun(storedRun, leases, sessions, io.cwd)
    await requireNoRebuiltHost(storedRun, leases, world, sessions, io.cwd)
    const changes = [
      ...(isEdited ? [describeEdit(storedRun)] : []),
      ...(await findMovedBranches(storedRun, world, sessions)),
    ]
    for (const change of changes) io.err(`${change}; the resumed run still follows its original plan\n`)
    const code = await runLocked({
      plan,
      at,
      past,
      ...(assume && { assume }),
      observed: { facts: new Map(), refs },
      world,
      sessions,
      output: args.output,
      verbose: args.verbose === true,
      parallel: args.parallel,
      next: {
        done:
          changes.length > 0 && origin.by === undefined
            ? formatApplyCommand(storedRun, io.cwd)
            : suggestCommandInSummary(origin),
        resume: `runbook resume ${formatRunArgument(at, io.cwd)}`,
        failed: createNextCommandSuggesterForFailedRun(storedRun, io.cwd, changes.length > 0),
      },
      io,
      lockedHosts: listHostsToLock(plan),
      ...(origin.winds && { continues: origin.winds }),
      lockTimeout: args.lockTimeout,
      despiteFreeze: args.despiteFreeze,
      ...(args.onFailure && { onFailure: args.onFailure }),
    })
    if (code === exits.ok) await concludeRun(origin, plan, io)
    return await rollBackIfRequested(code, args.onFailure, at.id, { ...args, runsDir }, io)
  } catch (error) {
    throw withPlaybookPath(error, origin.named)
  } finally {
    await sessions.closeAll()
  }
}

function describeEdit({ origin, at }: StoredRun): string {
  return `${origin.named}, or a file that it names, has changed since run ${at.id} began`
}

/** Refuses to resume a failed run if an edit has changed one of its unfinished steps, because the old plan would ignore that. */
async function requireUnfinishedStepsUnedited(storedRun: StoredRun, io: Io): Promise<void> {
  const [step, ...others] = await listEditedUnfinishedSteps(storedRun, io)
  if (step === undefined) return
  // Release any host locks that the failed run still holds, because they would block the next `apply`.
  await releaseRun(storedRun, 'failed', io)
  const applyCommand = formatApplyCommand(storedRun, io.cwd)
  throw new Quit(
    'stale',
    `${describeEdit(storedRun)}, and a resume would repeat the old plan for ${step.id}${others.length === 0 ? '' : ` and ${others.length} more`}`,
    `nothing was changed. To resume the old plan, undo the edit. To apply the edited playbook:\nnext: ${applyCommand}`,
  )
}

/** Replaces the rest of a run with a new plan, by rerunning the command that started the run. */
async function replanRun(args: ResumeArgs, { at, plan, origin }: StoredRun, io: Io): Promise<number> {
  const isInOriginalFolder = resolvePath(io.cwd, origin.named) === origin.playbook
  const { by } = origin
  const yes = args.yes === true
  // The new plan needs confirmation. Without a terminal to ask on, stop and tell the user to run `resume --yes`.
  if (!yes && !io.interactive && by?.verb !== 'backup')
    throw new Quit(
      'usage',
      'nobody is there to say yes: stdin or stderr is no terminal, or CI is set',
      `runbook resume ${formatRunArgument(at, io.cwd)}${args.replan === true ? ' --replan' : ''} --yes`,
    )
  const common = {
    file: isInOriginalFolder ? origin.named : origin.playbook,
    dryRun: false,
    output: args.output,
    verbose: args.verbose === true,
    commands: args.commands === true,
    parallel: args.parallel,
    runsDir: args.runsDir,
    continues: [at.id, ...(origin.winds ?? [])],
    ...(args.lockTimeout !== undefined && { lockTimeout: args.lockTimeout }),
    ...(args.despiteFreeze !== undefined && { despiteFreeze: args.despiteFreeze }),
    ...(args.onFailure !== undefined && { onFailure: args.onFailure }),
  }
  const scopeFlags = getWithoutAndOnlyFlagValues(plan)
  // With `--yes`, do not ask the user to type the cluster's name again: they confirmed it when the run started.
  const confirmation = yes && { yesName: plan.name }
  // If a half-finished run cannot be planned again, advise abandoning the run to unlock its hosts.
  const adviseAbandon = (verb: string) => (error: unknown) => {
    if (!(error instanceof Quit) || error.exit !== 'refused') throw error
    const next = `runbook abandon ${at.id}, then ${formatCommand({ verb, file: common.file })} says what is left to do\nnext: runbook abandon ${at.id}`
    throw new Quit('refused', error.message, next)
  }
  switch (by?.verb) {
    case undefined: {
      const { apply } = await import('./apply.ts')
      const mayFail = origin.mayFail !== undefined && { mayFail: origin.mayFail }
      return apply({ ...common, yes, prune: origin.prune === true, ...mayFail, ...scopeFlags }, io).catch(
        adviseAbandon('status'),
      )
    }
    case 'recover': {
      const { recover } = await import('./recover.ts')
      return recover({ ...common, scenario: by.recipe, yes, ...scopeFlags }, io).catch(
        adviseAbandon('recover'),
      )
    }
    case 'reset':
      return (await import('./reset.ts')).reset({ ...common, ...confirmation }, io)
    case 'collect':
      return (await import('./collect.ts')).collect({ ...common, yes }, io).catch(adviseAbandon('status'))
    case 'migrate':
      return (await import('./migrate.ts')).migrate(
        {
          ...common,
          yes,
          json: false,
          to: by.to,
          cutover: by.way === 'cutover',
          back: by.way === 'back',
          ...(by.except !== undefined && { except: by.except }),
          ...by.options,
        },
        io,
      )
    case 'restore':
      return (await import('./restore.ts'))
        .restore({ ...common, set: by.set, ...confirmation }, io)
        .catch(adviseAbandon('status'))
    case 'backup':
      return (await import('./backup.ts'))
        .backup({ ...common, what: 'create', set: by.set, yes, json: false }, io)
        .catch(adviseAbandon('status'))
  }
}

async function selectRunToResume(
  { run, step, assume, fromHost }: ResumeArgs,
  runsDir: string,
  io: Io,
): Promise<{
  readonly storedRun: StoredRun
  readonly assume?: { readonly step: string; readonly done: boolean }
}> {
  if (fromHost !== undefined) {
    if (run === undefined)
      throw new Quit('usage', '--from-host needs the playbook', 'runbook resume --from-host HOST FILE')
    return { storedRun: loadRun(runsDir, await fetchRun(fromHost, run, runsDir, io)) }
  }
  if (assume === undefined) return { storedRun: loadRun(runsDir, run) }
  const [, stepInFlag, ending] = /^(?:(.+)=)?(done|not-done)$/.exec(assume) ?? []
  if (ending === undefined)
    throw new Quit('usage', `--assume cannot be '${assume}'`, '--assume STEP=done or --assume STEP=not-done')
  const [id, stepId] =
    stepInFlag !== undefined ? [run, stepInFlag] : step === undefined ? [undefined, run] : [run, step]
  const storedRun = loadRun(runsDir, id)
  if (stepId === undefined || !storedRun.plan.steps.some(candidate => candidate.id === stepId))
    throw new Quit(
      'usage',
      `--assume needs a step of run ${storedRun.at.id}${stepId === undefined ? '' : `, and '${stepId}' is none`}`,
      `runbook resume ${formatRunArgument(storedRun.at, io.cwd)} --assume STEP=${ending}`,
    )
  return { storedRun, assume: { step: stepId, done: ending === 'done' } }
}
