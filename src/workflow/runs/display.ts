import type { Event } from '../../run/event.ts'
import { sanitizeEvent } from '../../views/clean.ts'
import { createJsonLinesView } from '../../views/jsonlines.ts'
import { createLogView } from '../../views/lines.ts'
import type { View } from '../../views/view.ts'
import { withHangHints } from './hangHints.ts'
import { listOpenCommands } from './openCommands.ts'
import { formatRunArgument } from './runFolder.ts'
import type { JournaledRun } from './runJournaled.ts'

/** Progress display of a run. Errors while showing progress are caught, so that a broken view cannot affect the run. */
export interface Display {
  show(event: Event): void
  say(text: string): void
  /** Hands the terminal back, for example for a prompt. */
  suspend(): void
  resume(): void
  stopTicking(): void
  /** Ends the display. Returns the first error that the view threw, if any. */
  close(): Promise<string | undefined>
}

const TICK_MS = 100

export async function openDisplay(job: JournaledRun): Promise<Display> {
  const { plan, at, past, world, io } = job
  let firstError: string | undefined
  const safely = (action: () => void): void => {
    try {
      action()
    } catch (error) {
      firstError ??= String(error)
    }
  }
  const reattached = past ? listOpenCommands({ at, plan, past }).map(({ step }) => step.id) : []
  const view = withHangHints(await chooseView(job, safely), plan, formatRunArgument(at, io.cwd), reattached)
  const timer = setInterval(() => safely(() => view.tick(world.clock.now())), TICK_MS)
  return {
    // Mask again after cleaning, because removing escape sequences can join the parts of a secret.
    show: event => safely(() => view.show(world.redact.event(sanitizeEvent(event)))),
    say: text => safely(() => view.say(text)),
    suspend: () => view.drop(),
    resume: () => view.take(),
    stopTicking: () => clearInterval(timer),
    async close() {
      clearInterval(timer)
      await view.end().catch((error: unknown) => (firstError ??= String(error)))
      return firstError
    },
  }
}

async function chooseView(
  { plan, past, output, world, io }: JournaledRun,
  safely: (action: () => void) => void,
): Promise<View> {
  if (output === 'json')
    return createJsonLinesView(
      coalesceWrites(text => safely(() => io.out(text))),
      io.err,
    )
  if (output === 'plain' || io.terminal === undefined)
    return createLogView(
      plan,
      coalesceWrites(text => safely(() => io.err(text))),
      world.facts,
    )
  const { createProgressView: progress } = await import('../../views/progress.ts')
  return progress(plan, io.terminal, past?.events, world.facts)
}

/** Joins consecutive synchronous writes into one, because a batch reports many steps at once. */
function coalesceWrites(write: (text: string) => void): (text: string) => void {
  let buffered = ''
  const flush = (): void => {
    const text = buffered
    buffered = ''
    write(text)
  }
  return text => {
    if (buffered === '') queueMicrotask(flush)
    buffered += text
  }
}
