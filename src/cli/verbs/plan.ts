import { resolve } from 'node:path'
import { products } from '../../catalog/index.ts'
import { quote } from '../../plan/quote.ts'
import { isClean, rehearsedWords } from '../../plan/rehearsed.ts'
import { savedBytes, type SavedPlan } from '../../plan/saved.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import { counts, planHead } from '../../views/text.ts'
import { withPlaybookFindings } from '../../workflow/reach/playbookFindings.ts'
import { leaveOut } from '../../workflow/reach/leaveOut.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/reach/load.ts'
import { tolerating } from '../../workflow/reach/mayFail.ts'
import { guardQuorums } from '../../workflow/reach/quorumGuard.ts'
import { readHosts, requireAllowed, requireReachable } from '../../workflow/reach/readHosts.ts'
import { offline, type Survey } from '../../workflow/reach/survey.ts'
import { keptDurations } from '../../workflow/review/durations.ts'
import { planAfter } from '../../workflow/review/planAfter.ts'
import { render, reportOfSaved, saveDocument, toSave } from '../../workflow/review/planFile.ts'
import { presentFiles } from '../../workflow/review/presentFiles.ts'
import { rehearsePlan, simulatedHosts, teller } from '../../workflow/review/rehearsal.ts'
import { age, readSnapshot, surveyOf } from '../../workflow/review/snapshot.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { said } from '../said.ts'

export interface PlanArgs {
  readonly file: string
  /** Also take out what left the playbook. */
  readonly prune?: boolean
  /** Hosts and sites to go on without, separated by commas. */
  readonly without?: string
  /** Hosts, roles and names of steps, separated by commas: nothing else is done. */
  readonly only?: string
  /** On so many hosts own steps may fail before everything stops. */
  readonly mayFail?: number
  readonly format: PlanFormat
  readonly offline: boolean
  /** A snapshot to plan from; only with `offline`. */
  readonly from?: string
  readonly detailedExitcode: boolean
  /** Offline: the playbook that the hosts are taken to be as left by. */
  readonly after?: string
  /** Also run the plan on pretended hosts, with failures. */
  readonly rehearse?: boolean
  /** At most so many failures; 0: all. */
  readonly faults?: number
  /** Also so many pairs of them. */
  readonly pairs?: number
  readonly seed?: number
  readonly out?: string
  /** Runs here, by which the time is estimated. */
  readonly runsDir?: string
  /** Leave the steps out of the text. */
  readonly brief?: boolean
}

/** Shows what would happen, and touches nothing. */
export async function plan(args: PlanArgs, io: Io): Promise<number> {
  const loaded = await loadValidPlaybook(args.file, io, args.prune, args.without, args.only)
  const playbook = tolerating(loaded, args.mayFail)
  requireSense(args)
  const after = args.after === undefined ? undefined : await loadValidPlaybook(args.after, io)
  const looked = await look(playbook, after, args, io)
  const { seen } = looked
  const saved = args.rehearse === true ? await rehearsed(playbook, after, looked, args, io) : looked.saved
  if (args.out !== undefined) saveDocument(args.out, savedBytes(saved), io)
  const report = reportOfSaved(saved)
  const show = args.brief === true ? io.out : (io.page ?? io.out)
  show(
    args.brief === true
      ? `${planHead(report, io.outPaint)}\n`
      : await render(saved, args.format, io.outPaint, args.out),
  )
  if (saved.level === 'snapshot' && saved.seen !== undefined)
    io.err(`planned from what was seen ${age(saved.seen.at, io.clock.now())} ago\n`)
  requireAllowed(seen)
  if (saved.rehearsed !== undefined && !isClean(saved.rehearsed))
    throw new Quit(
      'refused',
      `the plan did not pass its rehearsal: ${rehearsedWords(saved.rehearsed)}`,
      'nothing was changed; this is a fault of runbook itself, please report it with the playbook',
    )
  const { run, depend } = counts(report.outlooks)
  io.err(
    run + depend === 0
      ? `next: runbook status ${quote(args.file)}\n`
      : // A saved plan says itself what was left out.
        `next: runbook apply ${args.out === undefined ? `${quote(args.file)}${said(args)}` : quote(args.out)}\n`,
  )
  return args.detailedExitcode && run + depend > 0 ? exits.changes : exits.ok
}

/** The plan and what it was made from: of the hosts as they are, of a snapshot, or of bare hosts. */
async function look(
  playbook: ValidPlaybook,
  after: ValidPlaybook | undefined,
  args: PlanArgs,
  io: Io,
): Promise<{ readonly saved: SavedPlan; readonly seen: Survey }> {
  if (args.from !== undefined) {
    if (!args.offline)
      throw new Quit(
        'usage',
        '--from is of no use when the hosts are asked',
        'add --offline, or leave it out',
      )
    const snapshot = readSnapshot(args.from, io)
    const seen = withPlaybookFindings(
      guardQuorums(
        surveyOf(playbook.topology, playbook.digest, snapshot),
        playbook.without,
        playbook.topology,
      ),
      playbook,
    )
    return { seen, saved: toSave(playbook, seen, 'snapshot', { at: snapshot.seen.at }) }
  }
  if (args.offline && after !== undefined) {
    const { seen: simulated, present } = await planAfter(playbook, after)
    const seen = withPlaybookFindings(simulated, playbook)
    return { seen, saved: toSave(playbook, seen, 'offline', { after: after.file, present }) }
  }
  if (args.offline) {
    const seen = withPlaybookFindings(
      leaveOut(offline(playbook.topology, playbook.digest, products), playbook.without),
      playbook,
    )
    return { seen, saved: toSave(playbook, seen, 'offline') }
  }
  const { seen, world, sessions, hostKeys } = await readHosts(playbook, products, 'look', io)
  try {
    requireReachable(seen, [...(playbook.topology.absent?.nodes ?? []), ...playbook.without], playbook)
    const present = await presentFiles(seen, world, sessions)
    const at = new Date(io.clock.now()).toISOString()
    const paces = keptDurations(resolve(io.cwd, args.runsDir ?? '.runbook/runs'))
    return { seen, saved: toSave(playbook, seen, 'live', { present, at, hostKeys, paces }) }
  } finally {
    await sessions.closeAll()
  }
}

const MOST_FAULTS = 400
const SEED = 1

/** The saved plan with what became of it on pretended hosts. */
async function rehearsed(
  playbook: ValidPlaybook,
  after: ValidPlaybook | undefined,
  { saved, seen }: { readonly saved: SavedPlan; readonly seen: Survey },
  args: PlanArgs,
  io: Io,
): Promise<SavedPlan> {
  // A plan that a rule refuses is not applied, so there is nothing to rehearse.
  requireAllowed(seen)
  const hosts = await simulatedHosts(playbook, after)
  const draw = {
    most: args.faults ?? MOST_FAULTS,
    ...(args.pairs !== undefined && { pairs: args.pairs }),
    seed: args.seed ?? SEED,
    tell: teller(io),
  }
  return { ...saved, rehearsed: await rehearsePlan(playbook, { ...seen, level: saved.level }, hosts, draw) }
}

/** @throws Quit when flags make no sense together */
function requireSense({ after, offline: isOffline, from, rehearse, faults, pairs, seed }: PlanArgs): void {
  if (after !== undefined && from !== undefined)
    throw new Quit('usage', '--after and --from both say what is there', 'leave one of them out')
  if (after !== undefined && !isOffline && rehearse !== true)
    throw new Quit('usage', '--after is of no use when the hosts are asked', 'add --offline or --rehearse')
  for (const [name, value] of Object.entries({ faults, pairs, seed }))
    if (value !== undefined && (!Number.isInteger(value) || value < 0))
      throw new Quit('usage', `--${name} takes a whole number from 0`)
}
