import { addAbortListener } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getSandbox } from '../../adapters/terminal/sandbox.ts'
import { renderStatusJson, type StatusReport } from '../../views/status.ts'
import { renderStatusLine } from '../../views/statusMonitoring.ts'
import { renderStatusScreen, type ScreenOptions } from '../../views/statusScreen.ts'

interface WatchOptions {
  readonly everySeconds: number
  readonly json: boolean
  readonly screen: ScreenOptions
  readonly signal: AbortSignal
}

const ESC = '\u001B['
/** Switches to the alternate screen, hides the cursor and disables line wrapping, which would cause scrolling. */
const ENTER_SCREEN = `${ESC}?1049h${ESC}?25l${ESC}?7l`
const LEAVE_SCREEN = `${ESC}?7h${ESC}?1049l${ESC}?25h`
const [CURSOR_HOME, ERASE_TO_LINE_END, ERASE_BELOW] = [`${ESC}H`, `${ESC}K`, `${ESC}J`]

/** Polls the status until Ctrl-C and returns the last report. Redraws a terminal, or prints one line per poll. */
export async function watchStatus(
  poll: () => Promise<StatusReport>,
  options: WatchOptions,
  io: Io,
): Promise<StatusReport> {
  const { everySeconds, json, signal } = options
  const screen = json ? undefined : io.terminal?.stream
  screen?.write(ENTER_SCREEN)
  let last: StatusReport | undefined
  try {
    for (;;) {
      const report = await raceWithAbort(poll(), signal)
      // Ctrl-C was pressed during a poll; do not wait for the hosts.
      if (report === undefined) {
        if (last !== undefined) return last
        throw new CommandError(
          'interrupted',
          "runbook was interrupted before it had read the cluster's status",
        )
      }
      last = report
      if (json) io.out(renderStatusJson(report))
      else if (screen === undefined) io.out(`${renderStatusLine(report)}\n`)
      else screen.write(renderStatusWatchFrame(report, options, screen.rows, io))
      await sleep(everySeconds * 1000, undefined, { signal }).catch(() => undefined)
      if (signal.aborted) return report
    }
  } finally {
    screen?.write(LEAVE_SCREEN)
    if (screen !== undefined && last !== undefined)
      io.out(`${renderStatusScreen(last, options.screen, io.outStyle).join('\n')}\n`)
  }
}

function renderStatusWatchFrame(report: StatusReport, options: WatchOptions, rows: number, io: Io): string {
  const { everySeconds } = options
  const style = io.terminal?.style ?? io.errStyle
  const label = getSandbox() === undefined ? '' : '[sandbox] '
  const head = style.dim(`${label}${report.at.slice(0, 19)}Z, every ${everySeconds} s, Ctrl-C ends`)
  const lines = [head, ...renderStatusScreen(report, options.screen, style)]
  const maxLines = Math.max(2, rows - 1)
  const shown =
    lines.length <= maxLines
      ? lines
      : [...lines.slice(0, maxLines - 1), style.dim(`... ${lines.length - maxLines + 1} more lines`)]
  return `${CURSOR_HOME}${shown.map(line => `${line}${ERASE_TO_LINE_END}\n`).join('')}${ERASE_BELOW}`
}

async function raceWithAbort<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  promise.catch(() => undefined)
  const { promise: aborted, resolve } = Promise.withResolvers<undefined>()
  using _listener = addAbortListener(signal, () => resolve(undefined))
  return await Promise.race([promise, aborted])
}
