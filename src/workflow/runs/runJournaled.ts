import { isOnlyLooking } from '../../run/waitFor.ts'
import { stripVTControlCharacters } from 'node:util'
import { meaningOf } from '../../catalog/meanings.ts'
import { localUser } from '../../hosts/login/localUser.ts'
import type { Facts } from '../../plan/fact.ts'
import { preview } from '../../plan/preview.ts'
import { margins } from '../../plan/quorum.ts'
import { unique } from '../../plan/refs.ts'
import type { FactRef, Plan, Step } from '../../plan/step.ts'
import type { Event } from '../../run/event.ts'
import { execute } from '../../run/execute.ts'
import { fidelity } from '../../run/fidelity.ts'
import type { Run } from '../../run/fold.ts'
import { openJournal, type Past, Unwritable } from '../../run/journal.ts'
import type { LeasesBefore } from '../../run/lease.ts'
import { observe } from '../../run/observe.ts'
import { intentFirst, intentFirstCopy, intentFirstStore } from '../../run/intentFirst.ts'
import type { Sessions, World } from '../../run/world.ts'
import { cleanEvent } from '../../views/clean.ts'
import { lastLines } from '../../views/failure.ts'
import { jsonLines } from '../../views/jsonlines.ts'
import { lines } from '../../views/lines.ts'
import { summaryText } from '../../views/summary.ts'
import type { View } from '../../views/view.ts'
import { secretsIn } from '../reach/secrets.ts'
import { exitOfRun, exits, Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import type { OutputKind } from '../terminal/options.ts'
import { endNow, interruptUs, onInterrupt } from '../terminal/signals.ts'
import { withHangHints } from './hangHints.ts'
import { inDoubtCommands } from './inDoubt.ts'
import { openCommands } from './openCommands.ts'
import { type RunFolder, typedRun } from './runFolder.ts'

/** A plan and all that is needed to make it true. */
export interface JournaledRun {
  readonly plan: Plan
  readonly at: RunFolder
  readonly past?: Past
  readonly observed: {
    readonly facts: Facts
    readonly refs: readonly FactRef[]
    /** Who held the hosts when that was seen. */
    readonly before?: LeasesBefore
  }
  readonly world: World
  readonly sessions: Sessions
  readonly output: OutputKind
  readonly parallel: number
  /** Each step is awaited before the next is sent to its host. */
  readonly oneByOne?: boolean
  /** What to type next: when it is done, and to go on when it is not. */
  readonly next: {
    readonly done: string
    readonly resume: string
    /** Returns another command than `resume` for a failure that a resume would only repeat. */
    readonly failed?: (run: Run) => string | undefined
  }
  readonly io: Io
  /** What a person says about a step in doubt. */
  readonly assume?: { readonly step: string; readonly done: boolean }
  /** Hosts that would know of everything this run ever began there. */
  readonly continued?: ReadonlySet<string>
  /** Absent when nothing is to be changed: then nobody's leave is needed. */
  readonly guard?: LeaseHooks
}

/** What holds the hosts for a run while it goes. */
export interface LeaseHooks {
  /** Called every so often; answers the host that somebody else has by now. */
  readonly beat: () => Promise<string | undefined>
  /** Takes the bytes of each record, for copies elsewhere. `leaves`: it is the intent of an effect. */
  readonly keep: (record: Uint8Array, leaves: boolean) => void
}

/** Well within the time after which a holder counts as gone, with room for one that is lost. */
const BEAT_MS = 20_000

const TICK_MS = 100

/**
 * Executes, journals, shows, sums up.
 * @returns the exit code
 * @throws Quit 'inDoubt' when the journal cannot be written any more: what was under way may be at work yet, so others are kept off
 */
export async function runJournaled(job: JournaledRun): Promise<number> {
  try {
    return await executeJournaled(job)
  } catch (error) {
    if (!(error instanceof Unwritable)) throw error
    throw new Quit('inDoubt', error.message, `make room there, then ${job.next.resume}`)
  }
}

async function executeJournaled(job: JournaledRun): Promise<number> {
  const { plan, at, past, world, sessions, io } = job
  maskAll(plan, world)
  const journal = openJournal(at.journal, past, true)
  let viewFault: string | undefined
  const shown = (act: () => void): void => {
    // A view cannot change a run, not even by being broken.
    try {
      act()
    } catch (error) {
      viewFault ??= String(error)
    }
  }
  const reattached = past ? openCommands({ at, plan, past }).map(({ step }) => step.id) : []
  const view = withHangHints(await chooseView(job, shown), plan, typedRun(at, io.cwd), reattached)
  const startedMs = world.clock.now()
  const timer = setInterval(() => shown(() => view.tick(world.clock.now())), TICK_MS)
  const interrupt = onInterrupt(
    signal =>
      shown(() =>
        view.say(
          `${signal === 'SIGINT' ? 'Ctrl-C' : signal}: stops once the running steps end; again: stops now`,
        ),
      ),
    signal => {
      journal.close()
      view.drop()
      io.err(
        `\nstopped now; commands already running on the hosts continue there\nnext: ${io.insteadOfResume ?? job.next.resume}\n`,
      )
      endNow(signal === 'SIGTERM' ? exits.terminated : exits.interrupted)
    },
  )
  const fencedOff = new AbortController()
  const beat = setInterval(() => {
    job.guard?.beat().then(
      lost => {
        if (lost === undefined || fencedOff.signal.aborted) return
        fencedOff.abort()
        shown(() => view.say(`${lost} was taken by somebody else: nothing more is begun`))
      },
      () => undefined,
    )
  }, BEAT_MS)
  beat.unref()
  const begun: Event[] = past?.events.filter(event => event.kind === 'op-started') ?? []
  const emit = (event: Event): void => {
    const record = journal.append(event)
    if (event.kind === 'op-started') begun.push(event)
    job.guard?.keep(record, event.kind === 'op-started' || event.kind === 'sent-ahead')
    // Cleaned text can show a secret that escapes had cut in two, so it is masked once more.
    shown(() => view.show(world.redact.event(cleanEvent(event))))
  }
  const ask: World['ask'] = async (question, answer) => {
    view.drop()
    try {
      return await world.ask(question, answer)
    } catch (error) {
      // While a question is open the terminal keeps Ctrl-C for itself.
      if (error instanceof Quit && error.exit === 'interrupted' && interrupt.stoppedBy() === undefined)
        interruptUs()
      throw error
    } finally {
      view.take()
    }
  }
  const settled = (): Promise<void> => journal.settled()
  const { openStore, copyImages } = world
  let run: Run
  try {
    run = await execute(
      plan,
      {
        ...world,
        ask,
        ...(openStore && { openStore: (store, by) => intentFirstStore(openStore(store, by), settled) }),
        ...(copyImages && { copyImages: intentFirstCopy(copyImages, settled) }),
      },
      {
        runId: at.id,
        past: past?.events ?? [],
        observed: job.observed,
        width: job.parallel,
        ...(job.oneByOne && { oneByOne: true }),
        ...(job.continued && { continued: job.continued }),
        emit,
        signal: AbortSignal.any([interrupt.signal, fencedOff.signal]),
        sessions: intentFirst(sessions, settled),
        ...(job.assume && { assume: { ...job.assume, by: localUser() } }),
      },
    )
  } catch (error) {
    clearInterval(timer)
    await view.end().catch(() => {})
    io.err(`the run was cut short; next: ${io.insteadOfResume ?? job.next.resume}\n`)
    throw error
  } finally {
    clearInterval(timer)
    clearInterval(beat)
    interrupt.release()
    journal.close()
  }
  await view.end().catch((error: unknown) => (viewFault ??= String(error)))
  if (viewFault !== undefined) io.err(`progress could not be shown: ${stripVTControlCharacters(viewFault)}\n`)
  const whole = run.outcome === 'done'
  const text = summaryText(
    {
      plan,
      run,
      tookSeconds: (world.clock.now() - startedMs) / 1000,
      ...(whole ? {} : await quorumsNow(job)),
      // Of a run gone on with, what was foreseen at its start is not known any more.
      fidelity: fidelity(plan, begun, past === undefined ? preview(plan, job.observed.facts) : undefined),
      meaning: failure => meaningOf('line' in failure ? [failure.line] : lastLines(failure)),
      next: nextCommand(run, job),
    },
    job.output === 'json' ? io.errPaint : io.outPaint,
  )
  if (job.output === 'json') io.err(text)
  else io.out(text)
  if (run.outcome === 'in-doubt') io.err(inDoubtCommands(run, typedRun(at, io.cwd)))
  if ([...run.steps.values()].some(step => step.failure?.why === 'diverged'))
    io.err(`or, to plan anew from what is there now: runbook resume ${typedRun(at, io.cwd)} --replan\n`)
  const wasFenced = [...run.steps.values()].some(step => step.failure?.why === 'fenced')
  if (wasFenced || (fencedOff.signal.aborted && !whole)) return exits.locked
  // A question nobody was there to answer is no failure of the cluster's, nor is a wait that was broken off.
  const isUnanswered = (step: Step): boolean =>
    run.steps.get(step.id)?.failure?.why === 'interrupted' &&
    (isOnlyLooking(step) || step.run.some(op => 'ask' in op))
  const failed = plan.steps.filter(({ id }) => run.steps.get(id)?.failure !== undefined)
  if (run.outcome === 'failed' && failed.every(isUnanswered)) {
    if (interrupt.stoppedBy() !== undefined) return exitOfRun('stopped', interrupt.stoppedBy())
    if (!io.interactive) return exits.unanswered
  }
  return exitOfRun(run.outcome, interrupt.stoppedBy())
}

function nextCommand(run: Run, { next, io }: JournaledRun): string {
  if (run.outcome === 'done') return next.done
  if (run.outcome === 'stopped') return io.insteadOfResume ?? next.resume
  return (run.outcome === 'failed' ? next.failed?.(run) : undefined) ?? next.resume
}

/** Any step may print the secret of another one, whose turn is to come or was in an earlier part of the run. */
function maskAll(plan: Plan, world: World): void {
  for (const reference of secretsIn(plan)) {
    try {
      world.secret(reference)
    } catch {
      // Told by the step that needs it, if one still does.
    }
  }
}

async function chooseView(
  { plan, past, output, world, io }: JournaledRun,
  shown: (act: () => void) => void,
): Promise<View> {
  /** Hosts tell of many steps at once, and what is shown of them is written at once. */
  const atOnce = (write: (text: string) => void): ((text: string) => void) => {
    let held = ''
    return text => {
      if (held === '')
        queueMicrotask(() => {
          const all = held
          held = ''
          shown(() => write(all))
        })
      held += text
    }
  }
  if (output === 'json') return jsonLines(atOnce(io.out), io.err)
  if (output === 'plain' || io.terminal === undefined) return lines(plan, atOnce(io.err), world.facts)
  const { progress } = await import('../../views/progress.ts')
  return progress(plan, io.terminal, past?.events, world.facts)
}

/** Asked anew: what was known before the failure says little. */
async function quorumsNow({
  plan,
  world,
  sessions,
}: JournaledRun): Promise<{ readonly quorums?: ReturnType<typeof margins> }> {
  const refs = unique(
    plan.quorums.flatMap(quorum => quorum.voters.flatMap(voter => [voter.member, voter.up])),
  )
  try {
    const { facts } = await observe(refs, world, sessions)
    return facts.size === 0 && refs.length > 0 ? {} : { quorums: margins(plan.quorums, facts) }
  } catch {
    return {}
  }
}
