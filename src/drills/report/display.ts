import type { Io } from '../../adapters/terminal/io.ts'
import type { Drill } from '../../plan/drill.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import type { Event } from '../../run/event.ts'
import { asciiGlyphs, type ProgressRow, renderProgressFrame, unicodeGlyphs } from '../../views/frame.ts'
import { wrapMessage } from '../../views/layout.ts'
import { createScreen } from '../../views/screen.ts'
import { formatQuorumMemberCounts, type GroupCounts } from '../engine/watch.ts'
import { createDrillLogger } from './lines.ts'

export interface DrillDisplay {
  /** An `Io` that hides the progress frame while it prints or prompts. The frame is then redrawn below the output. */
  readonly io: Io
  show(event: Event): void
  close(): void
}

const REDRAW_MS = 100
/** Maximum height of the live progress display, so that the log above it stays visible. */
const MAX_FRAME_ROWS = 14

/**
 * On a terminal, wraps long lines at word boundaries. Output to a file or a pipe is not wrapped, so each event stays on one line.
 */
export function wrapForTerminal(text: string, { terminal }: Pick<Io, 'terminal'>): string {
  const width = terminal?.stream.columns ?? 0
  return width === 0 ? text : wrapMessage(text, width)
}

/** Logs a drill's events. On a terminal, a frame below the log shows the phases, the running steps and what clients see. */
export function openDrillDisplay(drill: Drill, past: readonly Event[], io: Io): DrillDisplay {
  const { terminal } = io
  if (terminal === undefined) return { io, show: createDrillLogger(io.err), close: () => undefined }
  const screen = createScreen(terminal)
  const progress = new DrillProgress(drill)
  for (const event of past) progress.track(event)
  let isRunning = false
  let isAsking = false
  const hide = (): void => {
    screen.draw(() => [])
    screen.end()
  }
  const timer = setInterval(() => {
    if (!isRunning || isAsking) return
    screen.begin()
    screen.draw(({ columns, rows }) =>
      renderProgressFrame(progress.listRows(), {
        columns,
        rows: Math.min(rows, MAX_FRAME_ROWS),
        name: `phases of ${drill.name} (${drill.mode})`,
        nowMs: drill.mode === 'rehearse' ? progress.lastEventMs : io.clock.now(),
        sinceMs: progress.startedMs ?? 0,
        ...progress.describeCluster(),
        glyphs: terminal.unicode ? unicodeGlyphs : asciiGlyphs,
        style: terminal.style,
      }),
    )
  }, REDRAW_MS)
  const err = (text: string): void => {
    hide()
    io.err(text)
  }
  const question: Io['question'] = (text, signal) => {
    hide()
    isAsking = true
    return io.question(text, signal).finally(() => (isAsking = false))
  }
  const log = createDrillLogger(text => err(wrapForTerminal(text, io)))
  return {
    io: { ...io, err, question },
    show(event) {
      isRunning = true
      progress.track(event)
      log(event)
    },
    close() {
      clearInterval(timer)
      hide()
    },
  }
}

class DrillProgress {
  startedMs: number | undefined
  lastEventMs = 0
  readonly #phases = new Map<string, ProgressRow>()
  readonly #services = new Map<string, boolean>()
  /** The steps of the current phase. */
  #steps = new Map<string, { readonly title: string; state: 'waiting' | 'running' | 'ended' }>()
  #quorums: readonly string[] = []
  #firstCounts: GroupCounts | undefined

  constructor({ phases }: Drill) {
    for (const { id, title } of phases)
      this.#phases.set(id, {
        title: escapeToOneLine(title),
        section: id,
        host: '',
        state: 'waiting',
        tail: [],
      })
  }

  track(event: Event): void {
    this.lastEventMs = Date.parse(event.at)
    this.startedMs ??= this.lastEventMs
    if (event.kind === 'canary' && event.ok !== null) this.#services.set(event.service, event.ok)
    if (event.kind === 'quorums')
      this.#quorums = [formatQuorumMemberCounts(event.groups, (this.#firstCounts ??= event.groups))]
    if (event.kind === 'planned')
      this.#steps = new Map(event.steps.map(({ step, title }) => [step, { title, state: 'waiting' }]))
    const step = 'step' in event ? this.#steps.get(event.step) : undefined
    if (step && event.kind === 'step-started') step.state = 'running'
    if (step && (event.kind === 'step-done' || event.kind === 'step-failed')) step.state = 'ended'
    if (event.kind !== 'phase-started' && event.kind !== 'phase-ended') return
    this.#steps.clear()
    const row = this.#phases.get(event.phase)
    const state = event.kind === 'phase-started' ? 'running' : event.outcome === 'done' ? 'done' : 'failed'
    if (row) this.#phases.set(event.phase, { ...row, state, sinceMs: this.lastEventMs })
  }

  listRows(): readonly ProgressRow[] {
    const steps = [...this.#steps.values()]
    const tail = steps.filter(({ state }) => state === 'running').map(({ title }) => escapeToOneLine(title))
    const host = `${steps.filter(({ state }) => state === 'ended').length}/${steps.length} steps`
    return [...this.#phases.values()].map(row =>
      row.state === 'running' && steps.length > 0 ? { ...row, host, tail } : row,
    )
  }

  describeCluster(): { readonly notice?: string } {
    const services = [...this.#services].map(([name, works]) => `${name} ${works ? 'works' : 'FAILS'}`)
    const notice = [...services, ...this.#quorums].join(', ')
    return notice === '' ? {} : { notice }
  }
}
