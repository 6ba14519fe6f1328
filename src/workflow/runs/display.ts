import { appendFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OutputKind } from '../../adapters/terminal/options.ts'
import type { Event } from '../../run/event.ts'
import { sanitizeEvent } from '../../views/clean.ts'
import { createJsonLinesView } from '../../views/jsonlines.ts'
import { createLogView } from '../../views/lines.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { createShortLogView } from '../../views/shortLog.ts'
import { renderPlanHeader, renderPlanText } from '../../views/text.ts'
import type { StepLabels, View } from '../../views/view.ts'
import { withHangHints } from './hangHints.ts'
import type { JournaledRun, Nesting } from './job.ts'
import { listOpenCommands } from './openCommands.ts'
import { formatRunArgument } from './runFolder.ts'
import { getTemplateId } from '../../plan/itemValues.ts'
import { withoutListedItems } from '../../plan/listedItems.ts'
import { createItemFolder } from '../../views/foldItems.ts'

/** Progress display of a run. Errors while showing progress are caught, so that a broken view cannot affect the run. */
export interface Display {
  show(event: Event): void
  showNotice(text: string): void
  /** Hands the terminal back, for example for a prompt. */
  suspend(): void
  resume(): void
  stopTicking(): void
  /** Ends the display. Returns the first error that the view threw, if any. */
  close(): Promise<string | undefined>
}

export interface DisplayFlags {
  readonly nesting?: Nesting | undefined
  readonly output: OutputKind
  readonly verbose?: boolean
  readonly commands?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly yesName?: string
}

type ShownRun = JournaledRun & { readonly labels: StepLabels }
type CatchErrors = (action: () => void) => void

const TICK_MS = 100
/** The file in a run's folder that holds the complete log, including the details that the short log omits. */
const FULL_LOG = 'output.log'

/** Renders the plan that is about to run. An unattended run gets only the summary, because its log lists the steps anyway. */
export function renderPlanBeforeRun(
  report: PlanReport,
  flags: DisplayFlags & { readonly brief?: boolean },
  io: Io,
): string {
  const style = flags.output === 'json' ? io.errStyle : io.outStyle
  const isLog = flags.output !== 'json' && (flags.output === 'plain' || io.terminal === undefined)
  const commands = flags.commands === true || flags.verbose === true
  const isUnattended = isLog && flags.dryRun !== true && (flags.yes === true || flags.yesName !== undefined)
  if (flags.brief === true || (isUnattended && !commands)) return `${renderPlanHeader(report, style)}\n`
  return renderPlanText(report, style, {
    commands,
    folds: !commands,
    hint: 'To see every command, add --commands.',
    isDryRun: flags.dryRun === true,
  })
}

export async function openDisplay(job: JournaledRun): Promise<Display> {
  const { plan, at, past, runtime, io } = job
  let firstError: string | undefined
  const safely: CatchErrors = action => {
    try {
      action()
    } catch (error) {
      firstError ??= String(error)
    }
  }
  const reattached = past
    ? listOpenCommands({ at, plan, past }).map(({ step }) => (step.isItem ? getTemplateId(step.id) : step.id))
    : []
  const { foldItems, getTitle } = createItemFolder(past?.events ?? [], text => runtime.redact.text(text))
  const approved = { ...job, plan: withoutListedItems(plan), labels: { numbered: job.numbered, getTitle } }
  const baseView = withFullLog(await createRunView(approved, safely), approved, safely)
  const view = withHangHints(baseView, approved.plan, formatRunArgument(at, io.cwd), reattached)
  const timer = setInterval(() => safely(() => view.tick(runtime.clock.now())), TICK_MS)
  return {
    // Redact secrets again after sanitizing, because removing escape sequences can join the pieces of a secret.
    show: event =>
      safely(() => {
        for (const one of job.output === 'json' ? [event] : foldItems(event))
          view.show(runtime.redact.event(sanitizeEvent(one)))
      }),
    showNotice: text => safely(() => view.showNotice(text)),
    suspend: () => view.suspend(),
    resume: () => view.resume(),
    stopTicking: () => clearInterval(timer),
    async close() {
      clearInterval(timer)
      await view.end().catch((error: unknown) => (firstError ??= String(error)))
      return firstError
    },
  }
}

async function createRunView(job: ShownRun, safely: CatchErrors): Promise<View> {
  const { plan, past, output, runtime, labels, io } = job
  if (output === 'json') return createJsonLinesView(coalesceWrites(io.out, safely), io.err)
  if (output === 'plain' || io.terminal === undefined) {
    const write = coalesceWrites(io.err, safely)
    return job.verbose === true ? createLogView(plan, write, runtime.facts, labels) : openShortLog(job, write)
  }
  const { createProgressView } = await import('../../views/progress.ts')
  return createProgressView(
    plan,
    io.terminal,
    listFinishedStepsThatResumeSkips(past?.events),
    runtime.facts,
    labels,
  )
}

function listFinishedStepsThatResumeSkips(events: readonly Event[] = []) {
  const doneEvents = new Map<string, Extract<Event, { kind: 'step-done' }>>()
  const awaitingRerun = new Set<string>()
  for (const event of events) {
    const stepsToRerunAfterCleanup = event.kind === 'cleanup-started' ? event.repeat : []
    for (const step of stepsToRerunAfterCleanup) {
      awaitingRerun.add(step)
      doneEvents.delete(step)
    }
    const hasRerunBegun = event.kind === 'steps-reopened'
    if (hasRerunBegun) {
      awaitingRerun.clear()
      for (const step of event.steps) doneEvents.delete(step)
    }
    const isDoneForGood = event.kind === 'step-done' && !awaitingRerun.has(event.step)
    if (isDoneForGood) doneEvents.set(event.step, event)
  }
  return [...doneEvents.values()]
}

function openShortLog(
  { plan, at, past, report, runtime, nesting, labels, io }: ShownRun,
  write: (text: string) => void,
): View {
  const path = join(at.folder, FULL_LOG)
  return createShortLogView(plan, {
    write,
    subjects: runtime.facts,
    labels,
    isBrief: nesting?.isBrief === true,
    forecasts: report?.forecasts ?? [],
    endedEarlier: new Set(listFinishedStepsThatResumeSkips(past?.events).map(({ step }) => step)),
    fullLog: relative(io.cwd, path).startsWith('..') ? path : relative(io.cwd, path),
  })
}

/** Writes the plan and the verbose log to the run's folder, whatever the view shows. */
function withFullLog(view: View, { plan, at, report, runtime, labels }: ShownRun, safely: CatchErrors): View {
  const path = join(at.folder, FULL_LOG)
  const append = coalesceWrites(text => appendFileSync(path, text, { mode: 0o600 }), safely)
  if (report !== undefined && countPendingSteps(report) > 0) append(`${renderPlanText(report)}\n`)
  const full = createLogView(plan, append, runtime.facts, labels)
  return {
    ...view,
    show(event) {
      full.show(event)
      view.show(event)
    },
    tick(nowMs) {
      full.tick(nowMs)
      view.tick(nowMs)
    },
  }
}

/** Joins the writes of one event-loop tick into a single write, because many steps can finish at once. */
function coalesceWrites(write: (text: string) => void, safely: CatchErrors): (text: string) => void {
  let buffered = ''
  const flush = (): void => {
    const text = buffered
    buffered = ''
    safely(() => write(text))
  }
  return text => {
    if (buffered === '') queueMicrotask(flush)
    buffered += text
  }
}
