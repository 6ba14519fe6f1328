import { spawnSync } from 'node:child_process'
import { dirname, resolve } from 'node:path'
import { isFounding } from '../../catalog/faults/givenUp.ts'
import { quote } from '../../plan/quote.ts'
import type { DrillOutcome } from '../../run/drillEvent.ts'
import { drillFigures, verdicts } from '../../drills/engine/figures.ts'
import { drillState } from '../../drills/engine/state.ts'
import type { Event } from '../../run/event.ts'
import { openJournal, type Past, Unwritable } from '../../run/journal.ts'
import { drillLines } from '../../drills/report/lines.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import { rememberValues } from '../../workflow/terminal/givenValues.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { onInterrupt } from '../../workflow/terminal/signals.ts'
import { requireTrustedJob } from '../../workflow/terminal/trusted.ts'
import { asksPeople, readAnswers, requireAnswers } from '../../drills/answers.ts'
import { rehearseDrill } from '../../drills/carry.ts'
import {
  allDrills,
  discardDrill,
  type DrillFolder,
  keepPlan,
  type KeptDrill,
  keptDrill,
  keptPlan,
  newDrill,
} from '../../drills/folder.ts'
import { liveDrill } from '../../drills/live.ts'
import { loadValidDrill, type ValidDrill } from '../../drills/load.ts'
import { writeReports } from '../../drills/reports.ts'
import { tabletopDrill } from '../../drills/tabletop.ts'

export interface DrillRunArgs {
  readonly file: string
  readonly mode?: string
  readonly answers?: string
  readonly yes: boolean
  readonly drillsDir: string
  readonly lockTimeout?: string
}

/** Carries a drill out, and writes its report. */
export async function drillRun(args: DrillRunArgs, io: Io): Promise<number> {
  const of = await loadValidDrill(args.file, io, args.mode)
  const { drill, playbook } = of
  const answers = readAnswers(args.answers, io)
  const real = isReal(drill)
  if (real) requireTrustedJob(io.env)
  requireAnswers(drill, answers, io, real && drill.require.includes('on-call-acked') ? ['on-call'] : [])
  if (real && !args.yes) await consent(of, io)
  const commit = commitOf(playbook.folder)
  const at = newDrill(
    resolve(io.cwd, args.drillsDir),
    {
      drill,
      identity: of.identity,
      file: of.path,
      playbook: playbook.path,
      hosts: playbook.topology.hosts,
      ...(commit !== undefined && { commit }),
      ...(playbook.set.length > 0 && { set: playbook.set }),
    },
    io.clock.now(),
  )
  return carry(of, at, undefined, args, io)
}

export interface DrillResumeArgs {
  readonly drill?: string
  readonly answers?: string
  readonly drillsDir: string
  readonly lockTimeout?: string
}

/** Goes on with a drill that was stopped or killed, from its journal. */
export async function drillResume(args: DrillResumeArgs, io: Io): Promise<number> {
  const { at, record, past } = keptDrill(resolve(io.cwd, args.drillsDir), args.drill)
  if (args.drill === undefined) requireOne({ at, record }, allDrills(resolve(io.cwd, args.drillsDir), io.err))
  const state = drillState(past.events)
  if (state.ended === 'done') {
    io.out(`${at.id} is done already\n`)
    return exits.ok
  }
  if (past.events.some(event => event.kind === 'aborted'))
    throw new Quit(
      'refused',
      `${at.id} was ended early on purpose: it is not gone on with`,
      // One that was killed meanwhile may not have undone what it broke: that is no loss to recover from.
      `${state.ended === undefined || state.faults.length > 0 ? `runbook drill stop ${record.file} undoes what is still on; then ` : ''}runbook recover ${record.playbook} says what is left to repair; runbook drill run ${record.file} begins anew`,
    )
  if (record.drill.mode === 'rehearse' || record.drill.mode === 'tabletop')
    throw new Quit(
      'usage',
      `${at.id} was a ${record.drill.mode}: nothing of it is left to go on with`,
      `runbook drill run ${record.file} begins anew`,
    )
  rememberValues(record.playbook, record.playbook, record.set)
  const of = await loadValidDrill(record.file, io, record.drill.mode)
  if (of.identity.file !== record.identity.file)
    throw new Quit(
      'stale',
      `${record.file} was changed since the drill began`,
      `put it back, or runbook drill stop ${record.file}, and begin anew`,
    )
  requireAnswers(
    { ...of.drill, phases: of.drill.phases.filter(phase => !state.done.has(phase.id)) },
    readAnswers(args.answers, io),
    io,
  )
  if (past.note !== undefined) io.err(`${at.journal}: ${past.note}\n`)
  try {
    return await carry(of, at, past, args, io)
  } catch (error) {
    if (!(error instanceof WentOn)) throw error
    return drillResume({ ...args, drill: at.id }, io)
  }
}

/** Another process was at the drill while this one waited for its hosts, so what was read of it does not hold any more. */
class WentOn extends Quit {
  constructor(id: string) {
    super('stale', `${id} was gone on with by another process`, `runbook drill resume ${id}`)
  }
}

/** @throws Quit when a drill of another cluster is not over either: what goes on breaks hosts, so it is not guessed which is meant */
function requireOne({ at, record }: Pick<KeptDrill, 'at' | 'record'>, all: readonly KeptDrill[]): void {
  const others = all.filter(one => {
    const { ended = 'stopped' } = drillState(one.past.events)
    return one.record.playbook !== record.playbook && ended === 'stopped'
  })
  if (others.length === 0) return
  throw new Quit(
    'usage',
    `which drill is meant? ${at.id} is the newest, and of other playbooks not over: ${others.map(one => one.at.id).join(', ')}`,
    'nothing was done; name the one that is meant',
  )
}

/** @throws Quit 'inDoubt' when its journal cannot be written any more, which undoes no fault */
async function carry(...[of, at, ...more]: Parameters<typeof carryOut>): Promise<number> {
  try {
    return await carryOut(of, at, ...more)
  } catch (error) {
    if (!(error instanceof Unwritable)) throw error
    const help = isReal(of.drill)
      ? `runbook drill stop ${quote(of.path)} undoes what is on; or make room there, then runbook drill resume ${at.id}`
      : 'make room there, and begin anew'
    throw new Quit('inDoubt', error.message, help)
  }
}

async function carryOut(
  of: ValidDrill,
  at: DrillFolder,
  before: Past | undefined,
  args: { readonly answers?: string; readonly lockTimeout?: string; readonly drillsDir: string },
  io: Io,
): Promise<number> {
  const { drill } = of
  const journal = openJournal(at.journal, before)
  const past = before?.events ?? []
  const events: Event[] = [...past]
  const show = drillLines(io.err)
  const interrupt = onInterrupt(
    () =>
      io.err(
        `stops when what runs now has ended; the faults stay on until \`runbook drill stop ${quote(of.path)}\` or their timers\n`,
      ),
    signal => {
      journal.close()
      process.exit(signal === 'SIGTERM' ? exits.terminated : exits.interrupted)
    },
  )
  // Nobody has to answer first when the drill is to end: its faults wait to be undone.
  const over = new AbortController()
  const ends = AbortSignal.any([interrupt.signal, over.signal])
  const asking: Io = { ...io, question: text => io.question(text, ends) }
  const job = {
    of,
    id: at.id,
    answers: readAnswers(args.answers, io),
    past,
    emit: (event: Event): void => {
      journal.append(event)
      events.push(event)
      show(event)
      if (event.kind === 'aborted') over.abort()
    },
    signal: interrupt.signal,
    onHeld: (): void => {
      if (before !== undefined && keptDrill(dirname(at.folder), at.id).past.bytes !== before.bytes)
        throw new WentOn(at.id)
    },
    io: asking,
    kept: (phase: string) => keptPlan(at, phase),
    keep: (phase: string, made: { readonly plan: Parameters<typeof keepPlan>[2] }) => {
      keepPlan(at, phase, made.plan)
    },
    ...(args.lockTimeout !== undefined && { lockTimeout: args.lockTimeout }),
  }
  let outcome: DrillOutcome
  try {
    outcome =
      drill.mode === 'rehearse'
        ? await rehearseDrill(job)
        : drill.mode === 'tabletop'
          ? await tabletopDrill(job)
          : await liveDrill(job, asking)
  } finally {
    interrupt.release()
    journal.close()
    if (events.length === 0) discardDrill(at)
  }
  const written = writeReports(at, io)
  const missed = verdicts(drillFigures(events, drill), drill).filter(one => one.met === false)
  io.out(written.summary)
  if (outcome !== 'stopped') io.err(`report: ${written.files.join(' ')}\n`)
  if (drill.mode !== 'rehearse' && drill.mode !== 'tabletop') io.err(leftOf(at.id, of, outcome, events))
  return exitOf(outcome, missed.length, events, interrupt.stoppedBy())
}

/** What is still broken, and what to type next. */
export function leftOf(
  id: string,
  { file, playbook }: Pick<ValidDrill, 'file' | 'playbook'>,
  outcome: DrillOutcome,
  events: readonly Event[],
): string {
  const { faults, off } = drillState(events)
  const on = faults.map(({ fault, host }) => `${fault} on ${host}`).join(', ')
  const next = [
    ...(outcome === 'stopped' || outcome === 'failed' ? [`runbook drill resume ${id}`] : []),
    ...(outcome === 'stopped' || faults.length > 0 ? [`runbook drill stop ${file}`] : []),
    ...(off.length > 0 ? [`runbook recover site-rejoin ${playbook.file}`] : []),
  ]
  return [
    ...(on === '' ? [] : [`still on, until undone by its timer: ${on}\n`]),
    ...(on !== '' && events.some(event => event.kind === 'step-started' && isFounding(event.step))
      ? [
          `a recovery had begun to go on without members: neither timers nor anybody else brings those back by undoing; \`runbook drill stop ${file}\` names them, and the way back where that recovery came to nothing\n`,
        ]
      : []),
    ...(off.length > 0
      ? [
          `a recovery went on without ${off.join(', ')}: what was broken there stays off, since old members together may be a majority of the old group\n`,
        ]
      : []),
    ...next.map(command => `next: ${command}\n`),
  ].join('')
}

function exitOf(
  outcome: DrillOutcome,
  missed: number,
  events: readonly Event[],
  stoppedBy: NodeJS.Signals | undefined,
): number {
  if (outcome === 'done') return missed === 0 ? exits.ok : exits.unsteady
  if (outcome === 'aborted') return exits.unsteady
  if (events.some(event => event.kind === 'guard' && event.ok === false)) return exits.refused
  if (outcome === 'failed') return exits.failed
  if (stoppedBy === undefined) return exits.unanswered
  return stoppedBy === 'SIGTERM' ? exits.terminated : exits.interrupted
}

/** @throws Quit unless somebody types the name of the cluster that is to be broken */
async function consent({ drill, path, playbook }: ValidDrill, io: Io): Promise<void> {
  const faults = drill.phases.flatMap(phase => (phase.kind === 'fault' ? phase.faults : []))
  const words = faults.map(one => `  ${one.do} on ${one.hosts.join(', ')}`).join('\n')
  const people = drill.phases.filter(phase => asksPeople(phase, drill.mode)).length
  if (!io.interactive)
    throw new Quit(
      'usage',
      'nobody is there to say yes',
      `runbook drill run ${quote(path)} --yes, or --mode rehearse`,
    )
  io.err(
    `${drill.title}, on ${playbook.topology.name}, for real:\n${words}\n${people} questions will be asked\n`,
  )
  const given = (await io.question(`Type ${playbook.topology.name} to begin: `)).trim()
  if (given !== playbook.topology.name) throw new Quit('unanswered', 'not agreed to; nothing was done')
}

function isReal({ mode }: ValidDrill['drill']): boolean {
  return mode === 'live' || mode === 'isolated'
}

function commitOf(folder: string): string | undefined {
  const shown = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: folder, encoding: 'utf8' })
  return shown.status === 0 ? shown.stdout.trim() : undefined
}
