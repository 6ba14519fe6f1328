import { Listr, type ListrRenderer, type ListrTaskObject, ListrTaskState, type SimpleRenderer } from 'listr2'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Event, StepResult } from '../run/event.ts'
import { estimateTotalDurationOfSteps, withoutWork } from './estimate.ts'
import { describeFailure } from './failure.ts'
import { asciiGlyphs, renderProgressFrame, type ProgressRow, unicodeGlyphs } from './frame.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import { createScreen, type Terminal } from './screen.ts'
import { PLAIN_LABELS, type StepLabels, type View } from './view.ts'
import { type FactDescriptions, describeWhatStepWaitsFor } from './waiting.ts'

/** Limits redrawing to ten frames per second, however much the hosts print. */
const REDRAW_MS = 100
const TAIL_LINES = 3

type AnyTask = ListrTaskObject<unknown, typeof ListrRenderer, typeof SimpleRenderer>

/** The data that the progress display keeps for each step, in addition to the task state that the listr2 library keeps. */
interface StepProgress {
  readonly step: Step
  startedMs?: number
  tail: string[]
  note?: string
  result?: StepResult
}

type Ending = { readonly how: StepResult } | { readonly failure: string } | 'never begun'

/**
 * Shows a run's progress as a task list, using the listr2 library for display only.
 * @param past earlier events of a resumed run, so that its finished steps are shown as done
 */
export function createProgressView(
  rawPlan: Plan,
  terminal: Terminal,
  past: readonly Event[] = [],
  subjects: FactDescriptions = new Map(),
  labels = PLAIN_LABELS,
): View {
  const plan = escapePlanForDisplay(rawPlan)
  const progressByStep = new Map<StepId, StepProgress>(plan.steps.map(step => [step.id, { step, tail: [] }]))
  const begun = new Map(plan.steps.map(step => [step.id, Promise.withResolvers<boolean>()]))
  const ended = new Map(plan.steps.map(step => [step.id, Promise.withResolvers<Ending>()]))
  const screen = createScreen(terminal)
  let nowMs = 0
  let sinceMs: number | undefined
  let drawnMs = -REDRAW_MS
  let notice: string | undefined
  let isOver = false
  let draw = (): void => {}

  const drawTasks = (tasks: readonly AnyTask[]): void => {
    const rows = tasks.map((task, i) =>
      toProgressRow(task, progressByStep.get(plan.steps[i]?.id ?? ''), labels),
    )
    screen.draw(size =>
      renderProgressFrame(rows, {
        ...size,
        name: plan.name,
        nowMs,
        sinceMs: sinceMs ?? nowMs,
        ...(!isOver && estimateTimeLeft([...progressByStep.values()], nowMs)),
        ...(notice !== undefined && { notice }),
        glyphs: terminal.unicode ? unicodeGlyphs : asciiGlyphs,
        style: terminal.style,
      }),
    )
  }
  const drawn = runTaskList(plan.steps, begun, ended, {
    onRender(tasks) {
      screen.begin()
      draw = () => drawTasks(tasks)
    },
    onEnd() {
      draw()
      screen.end()
    },
  })

  const finish = (id: StepId, ending: Ending): void => {
    begun.get(id)?.resolve(ending !== 'never begun')
    ended.get(id)?.resolve(ending)
  }
  const updateStep = (event: Event): void => {
    if (!('step' in event)) return
    const stepProgress = progressByStep.get(event.step)
    if (stepProgress === undefined) return
    updateStepProgressFromEvent(stepProgress, event, subjects)
    if (event.kind === 'step-started') begun.get(event.step)?.resolve(true)
    if (event.kind === 'step-done') finish(event.step, { how: event.how })
    if (event.kind === 'step-failed') finish(event.step, { failure: describeFailure(event.failure) })
  }
  for (const event of past) if (event.kind === 'step-done') updateStep(event)
  return {
    show(event): void {
      nowMs = Math.max(nowMs, Date.parse(event.at))
      if (event.kind === 'run-started') sinceMs ??= nowMs
      updateStep(event)
    },
    tick(ms) {
      nowMs = Math.max(nowMs, ms)
      if (ms - drawnMs < REDRAW_MS) return
      drawnMs = ms
      draw()
    },
    showNotice(text) {
      notice = text
      draw()
    },
    // Erase the progress display. After a signal such as Ctrl-C, keep it, so that the user still sees the notice and the running
    // steps when the process exits.
    suspend: () => screen.end(notice === undefined),
    resume: () => screen.begin(),
    async end() {
      isOver = true
      for (const step of plan.steps) finish(step.id, 'never begun')
      await drawn
    },
  }
}

/** Runs one listr2 task per step. Each task only waits for the promises that report its step's start and end. */
function runTaskList(
  steps: readonly Step[],
  begun: ReadonlyMap<StepId, { readonly promise: Promise<boolean> }>,
  ended: ReadonlyMap<StepId, { readonly promise: Promise<Ending> }>,
  hooks: { onRender(tasks: readonly AnyTask[]): void; onEnd(): void },
): Promise<unknown> {
  class FrameRenderer {
    static readonly rendererOptions = {}
    static readonly rendererTaskOptions = {}
    static readonly nonTTY = true
    readonly render: () => void
    readonly end = (): void => hooks.onEnd()
    constructor(tasks: AnyTask[]) {
      this.render = () => hooks.onRender(tasks)
    }
  }
  return new Listr<unknown, typeof ListrRenderer, typeof SimpleRenderer>(
    steps.map(step => ({
      title: step.title,
      task: async (_context, wrapper): Promise<void> => {
        // listr2 starts all tasks at once, so mark each as waiting until its step really starts.
        wrapper.task.state$ = ListrTaskState.WAITING
        if (await begun.get(step.id)?.promise) wrapper.task.state$ = ListrTaskState.STARTED
        const ending = await ended.get(step.id)?.promise
        if (ending === undefined || ending === 'never begun') wrapper.skip('never begun')
        else if ('failure' in ending) throw new Error(ending.failure)
      },
    })),
    {
      concurrent: true,
      exitOnError: false,
      collectErrors: false,
      registerSignalListeners: false,
      renderer: FrameRenderer as unknown as typeof ListrRenderer,
    },
  ).run()
}

function estimateTimeLeft(
  steps: readonly StepProgress[],
  nowMs: number,
): { readonly remainingSeconds?: number } {
  const remainingWork = steps.map(({ step, result, startedMs = nowMs }) => {
    if (result !== undefined) return withoutWork(step)
    const p50Seconds = Math.max(1, step.takes.p50Seconds - (nowMs - startedMs) / 1000)
    return { ...step, takes: { ...step.takes, p50Seconds } }
  })
  return steps.every(({ result }) => result !== undefined)
    ? {}
    : { remainingSeconds: estimateTotalDurationOfSteps(remainingWork).p50Seconds }
}

function updateStepProgressFromEvent(progress: StepProgress, event: Event, subjects: FactDescriptions): void {
  if (event.kind === 'step-started') progress.startedMs ??= Date.parse(event.at)
  if (event.kind === 'waiting') progress.note = describeWhatStepWaitsFor(event.for, event.seen, subjects)
  if (event.kind === 'step-failed') progress.note = describeFailure(event.failure)
  if (event.kind === 'step-done') progress.result = event.how
  if (event.kind === 'output') {
    progress.tail = [...progress.tail, event.line].slice(-TAIL_LINES)
    delete progress.note
  }
}

function getRowState(task: AnyTask, result: StepResult | undefined): ProgressRow['state'] {
  if (task.isCompleted()) return result === 'already' ? 'already' : 'done'
  if (task.hasFailed()) return 'failed'
  return task.isStarted() ? 'running' : 'waiting'
}

function toProgressRow(
  task: AnyTask,
  stepProgress: StepProgress | undefined,
  labels: StepLabels,
): ProgressRow {
  return {
    title: stepProgress ? labels.getTitle(stepProgress.step) : '',
    host: stepProgress?.step.host ?? '',
    section: stepProgress?.step.section ?? '',
    state: getRowState(task, stepProgress?.result),
    tail: stepProgress?.tail ?? [],
    ...(stepProgress?.startedMs === undefined ? {} : { sinceMs: stepProgress.startedMs }),
    ...(stepProgress?.note === undefined ? {} : { note: stepProgress.note }),
  }
}
