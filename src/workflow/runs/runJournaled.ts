import { dirname } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import {
  describeSignal,
  noteChange,
  noteStopRequest,
  renderChanges,
} from '../../adapters/terminal/changeLog.ts'
import { listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { exitCodeOfRun, exits, CommandError } from '../../adapters/terminal/exit.ts'
import { exitNow, type Interrupt, emitSigint, handleInterrupts } from '../../adapters/terminal/signals.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { isAssertOrShow } from '../../plan/actionKinds.ts'
import { planDigest } from '../../plan/canonical.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { computeQuorumMargins } from '../../plan/quorum.ts'
import { uniqueQueries } from '../../plan/refs.ts'
import type { Plan, Step } from '../../plan/step.ts'
import { listUrlPasswords } from '../../plan/urlPasswords.ts'
import { printsResult } from '../../procedures/catalog/describeStep.ts'
import { findHintForFailedStep } from '../../products/errorHints.ts'
import type { Event } from '../../run/event.ts'
import { executePlan } from '../../run/execute.ts'
import { compareRunWithPlan } from '../../run/fidelity.ts'
import { createRunState, isStopFailure, type Run } from '../../run/fold.ts'
import {
  syncJournalBeforeHostChanges,
  syncJournalBeforeImageCopies,
  syncJournalBeforeUploads,
} from '../../run/intentFirst.ts'
import { type Journal, openJournal, JournalWriteError } from '../../run/journal.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { findWarningCode } from '../../run/outputLines.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { type Redact, withOutputWithheld } from '../../run/redact.ts'
import type { Runtime } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { plainStyle, pluralize } from '../../views/layout.ts'
import {
  buildFailureAnnotations,
  renderRunSummary,
  renderStageSummary,
  type RunReport,
} from '../../views/summary.ts'
import { describeCleanup } from './describeCleanup.ts'
import { type Display, openDisplay } from './display.ts'
import { formatInDoubtAdvice } from './inDoubt.ts'
import type { JournaledRun } from './job.ts'
import { nameOperator } from './lock.ts'
import { mayHaveStepsStillRunning } from './openCommands.ts'
import { formatRunArgument } from './runFolder.ts'
import { formatWaiverOffer, listWaivers, withWaivers } from './waivers.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { withStartTime } from '../../plan/startTime.ts'
import { getTemplateId, isTemplate } from '../../plan/itemValues.ts'
import { withListedItems } from '../../plan/listedItems.ts'

/** Host locks are renewed this often, which is frequent enough for a lock to survive one lost renewal. */
const HEARTBEAT_MS = 20_000

/**
 * Executes a plan with a journal, a progress display and a summary. Returns the exit code.
 * @throws CommandError 'inDoubt' if the journal becomes unwritable, because commands may still be running
 */
export async function runPlanWithJournal(job: JournaledRun): Promise<number> {
  try {
    return await executeJournaled(job)
  } catch (error) {
    if (!(error instanceof JournalWriteError)) throw error
    throw new CommandError('inDoubt', error.message, `free some disk space, then ${job.next.resume}`)
  }
}

async function executeJournaled(job: JournaledRun): Promise<number> {
  const { plan, at, past, runtime, io } = job
  const redact = await maskPlanSecrets(job)
  const journal = openJournal(at.journal, past, true)
  const display = await openDisplay(job)
  const startedMs = runtime.clock.now()
  const interrupt = handleSignals(job, journal, display)
  const heartbeat = startLockRenewal(job, display)
  const startedOps: Event[] = past?.events.filter(isStart) ?? []
  const printingSteps = new Set(plan.steps.filter(printsResult).map(({ id }) => id))
  const printShownText = createShownTextPrinter(job, display)
  const noteProgress = createProgressNoter(job)
  const results = new Map<string, string[]>()
  const recordForSummary = ({ step, stream, line }: Extract<Event, { kind: 'output' }>): void => {
    const isResult = stream === 'out' && printingSteps.has(step)
    if (!isResult && findWarningCode(line) === undefined) return
    const lines = results.getOrInsert(step, [])
    const text = runtime.redact.text(sanitizeOutput(line))
    if (isResult || !lines.includes(text)) lines.push(text)
  }
  const emit = (event: Event): void => {
    const record = journal.append(
      event.kind === 'run-started' ? { ...event, by: nameOperator(io.env) } : event,
    )
    if (isStart(event)) startedOps.push(event)
    if (event.kind === 'output') recordForSummary(event)
    job.guard?.replicateRecord(record, event.kind === 'op-started' || event.kind === 'sent-ahead')
    display.show(event)
    printShownText(event)
    noteProgress(event)
  }
  const waivers = listWaivers(job)
  let run: Run
  try {
    run = await executePlan(
      withWaivers(job),
      { ...wrapRuntime(job, journal, display, interrupt), redact },
      {
        runId: at.id,
        past: past?.events ?? [],
        observed: job.observed,
        width: job.parallel,
        onlyCleansUp: job.onlyCleansUp,
        ...(job.oneByOne && { oneByOne: true }),
        ...(job.continued && { continued: job.continued }),
        emit,
        signal: AbortSignal.any([interrupt.signal, heartbeat.leaseLost]),
        sessions: syncJournalBeforeHostChanges(job.sessions, () => journal.settled()),
        ...(job.assume && { assume: { ...job.assume, by: localUserName() } }),
        ...(job.requests && { requests: { decisions: job.requests, by: localUserName() } }),
        // Waivers change the plan, but the run must keep the digest of the plan that was approved.
        ...(waivers.length > 0 && { waivers, before: createRunState(at.id, plan, planDigest(plan)) }),
      },
    )
  } catch (error) {
    await display.close()
    io.err(
      `the run stopped unexpectedly; to continue it: ${job.nesting?.insteadOfResume ?? job.next.resume}\n`,
    )
    throw error
  } finally {
    display.stopTicking()
    heartbeat.stop()
    interrupt[Symbol.dispose]()
    journal.close()
  }
  const displayError = await display.close()
  if (displayError !== undefined)
    io.err(`progress could not be shown: ${stripVTControlCharacters(displayError)}\n`)
  const listed = { ...job, plan: withListedItems(plan, run.lists) }
  const code = chooseExitCode(listed, run, interrupt.stoppedBy(), heartbeat.leaseLost.aborted)
  if (job.onlyCleansUp) return code
  // The journal records a cancelled wait or prompt as a failure, but to the operator the run has only stopped.
  const wasStopped = run.outcome === 'failed' && code === exitCodeOfRun('stopped', interrupt.stoppedBy())
  await printSummary(
    listed,
    { run: wasStopped ? { ...run, outcome: 'stopped' } : run, results },
    startedOps,
    startedMs,
  )
  return code
}

/** Keeps the change log up to date with the steps that the run has started and completed. */
function createProgressNoter({ plan, at }: JournaledRun): (event: Event) => void {
  const changingSteps = plan.steps.filter(step => !isWaitOnlyStep(step) && !isAssertOrShow(step))
  const titles = new Map(changingSteps.map(({ id, title }) => [id, title]))
  const unfinished = new Set<string>()
  let changes = 0
  let lastChange = ''
  return event => {
    if (event.kind !== 'op-started' && event.kind !== 'step-done') return
    const title = titles.get(event.step) ?? titles.get(getTemplateId(event.step))
    if (title === undefined) return
    if (event.kind === 'op-started') unfinished.add(event.step)
    else {
      const wasStarted = unfinished.delete(event.step)
      if (event.how !== 'changed' && !wasStarted) return
      changes += 1
      lastChange = ` (the last: ${title})`
    }
    const rest = unfinished.size === 0 ? '' : `, and left ${pluralize(unfinished.size, 'step')} unfinished`
    noteChange(`run ${at.id} made ${pluralize(changes, 'change')}${lastChange}${rest}`, at.id)
  }
}

/** Prints the output of each `show` step when it has ended, so that it stays on the screen. */
function createShownTextPrinter({ plan, io }: JournaledRun, display: Display): (event: Event) => void {
  const texts = new Map(
    plan.steps.filter(({ kind }) => kind === 'step.show').map(({ id }) => [id, [] as string[]]),
  )
  return event => {
    const text = 'step' in event ? (texts.get(event.step) ?? texts.get(getTemplateId(event.step))) : undefined
    if (event.kind === 'output') text?.push(`${event.host}: ${sanitizeOutput(event.line)}\n`)
    const lines = event.kind === 'step-done' && text?.splice(0)
    if (!lines) return
    display.suspend()
    io.err(lines.join(''))
    display.resume()
  }
}

/** Stops the run gracefully on the first signal, and exits immediately on the second. */
function handleSignals(job: JournaledRun, journal: Journal, display: Display): Interrupt {
  const { io, next, plan, nesting } = job
  const hasCleanup = plan.steps.some(({ cleanup }) => cleanup)
  const work = hasCleanup ? 'the running steps and the cleanup' : 'the running steps'
  const announceStop = (signal: NodeJS.Signals): void => {
    noteStopRequest(signal)
    display.showNotice(`${describeSignal(signal)}: stops once ${work} end; repeat it to stop immediately`)
  }
  return handleInterrupts(announceStop, signal => {
    journal.close()
    display.suspend()
    io.err(
      `\nstopped now; commands already running on the hosts continue there\n${renderChanges()}next: ${nesting?.insteadOfResume ?? next.resume}\n`,
    )
    exitNow(signal === 'SIGTERM' ? exits.terminated : exits.interrupted)
  })
}

function startLockRenewal({ guard: leaseHooks }: JournaledRun, display: Display) {
  const leaseLost = new AbortController()
  const onResult = (lostHost: string | undefined): void => {
    if (lostHost === undefined || leaseLost.signal.aborted) return
    leaseLost.abort()
    display.showNotice(`someone else has taken the lock on ${lostHost}, so no further step will start`)
  }
  const renewLocks = (): void => void leaseHooks?.renewLocks().then(onResult, () => undefined)
  const timer = setInterval(renewLocks, HEARTBEAT_MS).unref()
  return { leaseLost: leaseLost.signal, stop: () => clearInterval(timer) }
}

/**
 * Wraps a run's access to the outside world (`Runtime`) to add four things:
 * - The name of the user who started the run is available to commands.
 * - Uploads, image copies and HTTP requests wait until the journal has been flushed to disk.
 * - The list of images that were already copied is stored in the runs folder.
 * - The progress display pauses while the user is prompted.
 */
function wrapRuntime(
  { runtime, at, io }: JournaledRun,
  journal: Journal,
  display: Display,
  interrupt: Interrupt,
): Runtime {
  const syncJournal = (): Promise<void> => journal.settled()
  const { openStore, copyImages, sendRequest } = runtime
  const ledger = { runsDir: dirname(at.folder), verified: new Map<string, string>() }
  return {
    ...runtime,
    operator: nameOperator(io.env),
    ...(openStore && {
      openStore: (...call) => syncJournalBeforeUploads(openStore(...call), syncJournal),
    }),
    ...(copyImages && {
      copyImages: syncJournalBeforeImageCopies(
        (request, options) => copyImages(request, { ...options, ledger }),
        syncJournal,
      ),
    }),
    ...(sendRequest && { sendRequest: request => syncJournal().then(() => sendRequest(request)) }),
    async ask(question, answer) {
      display.suspend()
      try {
        // A signal cancels an open prompt. But if the run is already stopping after Ctrl-C, the user is still at the terminal and
        // can answer the prompts of cleanup steps, so those prompts are not cancelled.
        const cancel = interrupt.stoppedBy() === 'SIGINT' ? undefined : interrupt.signal
        return await runtime.ask(question, answer, cancel)
      } catch (error) {
        // The prompt consumes Ctrl-C, so forward the signal to the run.
        const wasCtrlC = error instanceof CommandError && error.exit === 'interrupted'
        if (wasCtrlC && interrupt.stoppedBy() === undefined) emitSigint()
        throw error
      } finally {
        display.resume()
      }
    },
  }
}

async function printSummary(
  job: JournaledRun,
  { run, results }: Required<Pick<RunReport, 'run' | 'results'>>,
  startedOps: readonly Event[],
  startedMs: number,
): Promise<void> {
  const { plan, at, past, runtime, nesting = {}, io } = job
  const suggestion = await suggestNextCommand(run, job)
  const report: RunReport = {
    plan,
    run,
    results,
    waivers: listWaivers(job),
    cleanup: describeCleanup(plan, run),
    tookSeconds: (runtime.clock.now() - startedMs) / 1000,
    ...(run.outcome === 'done' ? {} : await readQuorumMargins(job)),
    // Compare the steps that ran with the plan's prediction. A resumed run has none, since the hosts' original state is unknown.
    fidelity: compareRunWithPlan(
      withStartTime(plan, run.id),
      startedOps,
      past ? undefined : forecastPlan(plan, job.observed.facts),
    ),
    isVerbose: job.verbose === true,
    meaning: (failure, step) =>
      findHintForFailedStep(
        plan,
        step,
        'line' in failure ? [failure.line] : ('lastLines' in failure && failure.lastLines) || [],
      ),
    next: suggestion.line,
    isPlainResume: suggestion.isPlainResume === true,
  }
  if (io.env['GITHUB_ACTIONS'] === 'true')
    for (const command of buildFailureAnnotations(report)) io.annotate?.(command, 'err')
  if (startedOps.length > 0 || run.outcome !== 'done')
    io.notice?.noteResult({ ...at, summary: renderStageSummary(report, plainStyle, true) })
  const style = job.output === 'json' ? io.errStyle : io.outStyle
  const print = job.output === 'json' ? io.err : io.out
  if (nesting.isStage && (run.outcome === 'done' || run.outcome === 'failed')) {
    print(renderStageSummary(report, style, nesting.isBrief))
    return
  }
  const remedy = await job.next.remedy?.(report, suggestion.verb)
  // Skip the cluster health check if the advice already includes it, or if a rollback follows and will report the final state.
  const needsVerdict = run.outcome !== 'done' && !remedy?.length && report.next !== NO_SUGGESTION
  const verdict = needsVerdict ? await job.readVerdict?.() : undefined
  const summary = { ...report, ...(verdict !== undefined && { verdict }) }
  if (remedy)
    print(
      `${renderRunSummary({ ...summary, next: NO_SUGGESTION, isPlainResume: false }, style)}\n${remedy.join('\n')}\n`,
    )
  else print(renderRunSummary(summary, style))
  const runArgument = formatRunArgument(at, io.cwd)
  if (run.outcome === 'in-doubt' && !nesting.isStage) io.err(formatInDoubtAdvice(run, runArgument))
  const hasDiverged = [...run.steps.values()].some(step => step.failure?.why === 'diverged')
  if (!remedy && report.next === job.next.resume && hasDiverged)
    io.err(`or, to make a new plan from the current state: runbook resume ${runArgument} --replan\n`)
  const mayResume = report.next !== NO_SUGGESTION && nesting.insteadOfResume === undefined
  if (run.outcome === 'failed' && mayResume) io.err(await formatWaiverOffer(job, run))
}

function chooseExitCode(
  { plan, io }: JournaledRun,
  run: Run,
  signal: NodeJS.Signals | undefined,
  wasLeaseLost: boolean,
): number {
  const wasFenced = [...run.steps.values()].some(step => step.failure?.why === 'fenced')
  if (wasFenced || (wasLeaseLost && run.outcome !== 'done')) return exits.locked
  // A step also counts as failed if nobody answered its prompt, or if the user cancelled its wait. If those are the only
  // failures, the cluster is fine, so do not exit with the code for a failed run.
  const isUnanswered = (step: Step): boolean => {
    const { failure } = run.steps.get(step.id) ?? {}
    if (failure?.why !== 'interrupted' || failure.declined || isTemplate(step)) return false
    const wasQuestionOpen = 'unanswered' in failure || isStopFailure(failure)
    return isWaitOnlyStep(step) || (wasQuestionOpen && step.run.some(op => 'ask' in op))
  }
  const failed = plan.steps.filter(({ id }) => run.steps.get(id)?.failure !== undefined)
  if (run.outcome === 'failed' && failed.every(isUnanswered)) {
    if (signal !== undefined) return exitCodeOfRun('stopped', signal)
    if (!io.interactive) return exits.unanswered
  }
  return didRestoreOnlyFetchCorruptArchive(plan, run) ? exits.refused : exitCodeOfRun(run.outcome, signal)
}

/** True if a restore hit a corrupt archive before it changed anything. Large archives are verified only during their download. */
function didRestoreOnlyFetchCorruptArchive({ steps }: Plan, run: Run): boolean {
  const hasFoundCorruptArchive = ({ id }: Step): boolean => {
    const { failure } = run.steps.get(id) ?? {}
    return failure !== undefined && 'archive' in failure && failure.archive === 'corrupt'
  }
  const hasOnlyDownloaded = (step: Step): boolean =>
    step.kind === 'restore.download' ||
    (step.kind === 'restore.images' && hasFoundCorruptArchive(step) && !unmountsStorage(step))
  const started = steps.filter(({ id }) => run.steps.get(id)?.touched)
  return run.outcome === 'failed' && started.some(hasFoundCorruptArchive) && started.every(hasOnlyDownloaded)
}

const unmountsStorage = ({ run: ops }: Step): boolean =>
  ops.some(op => 'exec' in op && op.exec.argv.includes('runbook-registry-unmount'))

const NO_SUGGESTION = ''

interface Suggestion {
  readonly line: string
  readonly verb?: string
  readonly isPlainResume?: boolean
}

async function suggestNextCommand(run: Run, job: JournaledRun): Promise<Suggestion> {
  const { next, nesting = {} } = job
  if (run.outcome === 'done') return { line: typeof next.done === 'string' ? next.done : await next.done() }
  // Suggest nothing if a rollback follows, because the rollback replaces this run and makes its own suggestion.
  const willRollBack =
    run.outcome === 'failed' && job.onFailure === 'rollback' && !mayHaveStepsStillRunning(job)
  if (willRollBack) return { line: NO_SUGGESTION }
  // Within a larger command such as `runbook repair`, suggest repeating that command.
  // `runbook resume` would continue just this stage, which may be unable to finish without the later stages.
  if ((run.outcome === 'stopped' || nesting.isStage) && nesting.insteadOfResume !== undefined)
    return { line: nesting.insteadOfResume }
  if (nesting.isPipeline) return { line: NO_SUGGESTION }
  const command = await next.failed?.(run)
  return command
    ? { line: formatCommand(command), verb: command.verb }
    : { line: next.resume, verb: 'resume', isPlainResume: true }
}

/** Reads all secrets of the plan up front, which masks them, because any step may print another step's secret. */
async function maskPlanSecrets({ plan, runtime, io }: JournaledRun): Promise<Redact> {
  for (const password of plan.steps.flatMap(listUrlPasswords)) runtime.redact.add(password)
  const needed = listSecretReferences(plan)
  for (const reference of needed) {
    try {
      runtime.secret(reference)
    } catch {
      // Ignore an unreadable secret here. The step that needs the secret will report the error.
    }
  }
  const printable = new Set(plan.steps.flatMap(step => step.mayPrint ?? []))
  const others = [...printable].filter(reference => !needed.includes(reference))
  // Do not prompt for a secret that the run needs only for masking.
  const prompts = others.filter(reference => reference.startsWith('prompt:'))
  const failed = await runtime.maskSecretsAndListUnreadable?.(
    others.filter(reference => !prompts.includes(reference)),
  )
  const unread = [...(failed ?? []), ...prompts]
  if (unread.length === 0) return runtime.redact
  io.err(
    `${unread.join(', ')} cannot be read, and so cannot be masked; the output of dumps and loads is hidden\n`,
  )
  const steps = plan.steps.filter(step => step.mayPrint?.some(reference => unread.includes(reference)))
  return withOutputWithheld(runtime.redact, new Set(steps.map(({ id }) => id)))
}

/** After a failed run, asks the hosts again how many members of each cluster are up. */
async function readQuorumMargins(job: JournaledRun): Promise<Pick<RunReport, 'quorums'>> {
  const { plan, runtime, sessions } = job
  const voters = plan.quorums.flatMap(quorum => quorum.voters)
  const refs = uniqueQueries(voters.flatMap(({ member, up }) => [member, up]))
  try {
    const { facts } = await readFactsFromHosts(refs, runtime, sessions)
    return facts.size === 0 && refs.length > 0 ? {} : { quorums: computeQuorumMargins(plan.quorums, facts) }
  } catch {
    return {}
  }
}

function isStart({ kind }: Event): boolean {
  return kind === 'step-started' || kind === 'op-started'
}
