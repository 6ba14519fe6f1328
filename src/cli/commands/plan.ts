import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { chooseInventoryOfEarlierVersion } from '../../workflow/observe/inventories.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { isRehearsalClean, summarizeRehearsal } from '../../plan/rehearsed.ts'
import { serializeSavedPlan, type SavedPlan } from '../../plan/saved.ts'
import type { Step } from '../../plan/step.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { ShowFiles } from '../../workflow/plans/currentFiles.ts'
import { planAfter } from '../../workflow/plans/planAfter.ts'
import {
  type PlanDetailFlags,
  redirectResult,
  renderPlan,
  getPlanReport,
  savePlanOrSnapshot,
  buildSavedPlan,
} from '../../workflow/plans/planFile.ts'
import {
  rehearsePlan,
  createSimulatedHosts,
  createRehearsalProgressPrinter,
} from '../../workflow/plans/rehearsal.ts'
import { formatAge, readSnapshot, compilePlanFromSnapshot } from '../../workflow/plans/snapshot.ts'
import { describeDeclaredSupportEnds } from '../../workflow/status/support.ts'
import { excludeHosts } from '../../workflow/observe/excludeHosts.ts'
import { loadPlaybookToApply, type ValidPlaybook } from '../../workflow/observe/load.ts'
import { applyMayFailFlag } from '../../workflow/observe/mayFail.ts'
import { addPlaybookFindings } from '../../workflow/observe/playbookFindings.ts'
import { addSafetyFindings } from '../../workflow/observe/quorumGuard.ts'
import { requireNoErrorFindings, requireNoErrors } from '../../workflow/observe/readHosts.ts'
import { compilePlanOffline, type Observation } from '../../workflow/observe/observation.ts'
import { type PlanScopeFlags, mergeSelectionFlags, pickScopeFlags } from './nextFlags.ts'
import { planAgainstHosts } from '../../workflow/apply/livePlan.ts'

export interface PlanArgs extends PlanDetailFlags, PlanScopeFlags {
  readonly file: string
  readonly format: PlanFormat
  readonly offline: boolean
  /** Snapshot file to plan from. Requires `offline`. */
  readonly from?: string
  readonly detailedExitcode: boolean
  /** Playbook that describes the assumed current state of the hosts. */
  readonly after?: string
  /** Also runs the plan on simulated hosts with injected failures. */
  readonly rehearse?: boolean
  /** Maximum number of simulated runs with one injected failure. Zero means that every possible failure is tried. */
  readonly faults?: number
  /** Number of simulated runs with two injected failures: one in the first attempt, and one after resuming. */
  readonly pairs?: number
  readonly seed?: number
  readonly out?: string
  /** Folder of past runs, used to estimate durations. */
  readonly runsDir?: string
}

export function plan(args: PlanArgs, io: Io): Promise<number> {
  const { out, ...withoutOut } = args
  // `--out` normally saves the plan as JSON. But if the file's extension matches `--format`, the user wants the rendered plan in
  // that file instead.
  const isDocument = args.format !== 'json' && out?.endsWith(`.${args.format}`) === true
  return isDocument ? showPlan(withoutOut, redirectResult(out, io)) : showPlan(args, io)
}

async function showPlan(typed: PlanArgs, io: Io): Promise<number> {
  const args = mergeSelectionFlags(typed, io.cwd)
  const loaded = await loadPlaybookToApply(args.file, io, args.prune, args.without, args.only)
  const playbook = applyMayFailFlag(loaded, args.mayFail)
  validatePlanFlags(args)
  if (args.after !== undefined) chooseInventoryOfEarlierVersion(args.after, playbook.path, io.cwd)
  const after = args.after === undefined ? undefined : await loadPlaybookToApply(args.after, io)
  const planned = await buildPlan(playbook, after, args, io)
  const { observation, showFiles } = planned
  const saved =
    args.rehearse === true ? await addRehearsalResults(playbook, after, planned, args, io) : planned.saved
  if (args.out !== undefined) savePlanOrSnapshot(args.out, serializeSavedPlan(saved), io)
  const report = getPlanReport(saved)
  const show = io.page ?? io.out
  const renderOptions = { ...args, folds: true, ...(args.out !== undefined && { savedFileName: args.out }) }
  const isForOperator = io.isScreen && args.format === 'text'
  const shown = isForOperator && showFiles ? { ...saved, present: showFiles('operator') } : saved
  show(await renderPlan(shown, args.format, io.outStyle, { ...renderOptions, refusesErrors: true }))
  if (args.out !== undefined && !args.out.endsWith('.json'))
    io.err(
      `${args.out} is a saved plan, and so always JSON; for another format, run \`runbook show PLAN --format html -o page.html\`\n`,
    )
  if (args.format === 'text' && saved.edit !== undefined) io.err(`${escapeToOneLine(saved.edit)}\n`)
  if (saved.level === 'snapshot' && saved.seen !== undefined)
    io.err(
      `this plan was made from a snapshot of the hosts, taken ${formatAge(saved.seen.at, io.clock.now())} ago\n`,
    )
  if (args.format === 'text' && !report.unseen)
    io.err(describeDeclaredSupportEnds(playbook.topology, io.clock.now()))
  requireNoErrors(report)
  if (saved.rehearsed !== undefined && !isRehearsalClean(saved.rehearsed))
    throw new CommandError(
      'refused',
      `the plan did not pass its rehearsal: ${summarizeRehearsal(saved.rehearsed)}`,
      'nothing was changed; this is a fault of runbook itself, please report it with the playbook',
    )
  const pending = listPendingSteps(report)
  // The final steps of a plan only test that services respond. They change nothing, so they do not count as work.
  const hasWork = pending.some(({ kind }) => kind !== 'service.answer' && kind !== 'stack.answer')
  for (const { title } of hasWork ? [] : listStepsKnownToBeDue(observation))
    io.err(`warning: a service does not answer its clients, so this check would fail: ${title}\n`)
  const next =
    !hasWork || report.unseen ? { verb: 'status', file: args.file } : suggestCommandAfterPlan(args, saved)
  io.err(`next: ${formatCommand(next)}\n`)
  return args.detailedExitcode && hasWork ? exits.changes : exits.ok
}

/**
 * Lists the steps that are certain to run. We cannot use the saved plan for this, because it omits volatile state, such as
 * whether a service responds.
 */
function listStepsKnownToBeDue({ plan: compiled, facts }: Observation): readonly Step[] {
  const due = forecastPlan(compiled, facts).filter(({ will }) => will === 'run')
  return compiled.steps.filter(({ id }) => due.some(({ step }) => step === id))
}

function suggestCommandAfterPlan(args: PlanArgs, { level: planSource }: SavedPlan): AdvisedCommand {
  const [file, flags] = [args.file, pickScopeFlags(args)]
  if (args.out === undefined) return { verb: 'apply', file, flags }
  // `apply` refuses a plan that was made offline, so suggest planning again against the real hosts.
  if (planSource === 'offline') return { verb: 'plan', file, flags: { ...flags, o: args.out } }
  // The saved plan file records flags such as `--only`, so the suggested command does not repeat them.
  return { verb: 'apply', file: args.out }
}

async function buildPlan(
  playbook: ValidPlaybook,
  after: ValidPlaybook | undefined,
  args: PlanArgs,
  io: Io,
): Promise<{ readonly saved: SavedPlan; readonly observation: Observation; readonly showFiles?: ShowFiles }> {
  if (args.from !== undefined) {
    if (!args.offline)
      throw new CommandError(
        'usage',
        '--snapshot has no effect when planning against the real hosts',
        'add --offline, or leave it out',
      )
    const snapshot = readSnapshot(args.from, io)
    const compiled = compilePlanFromSnapshot(playbook.topology, playbook.digest, snapshot)
    const checkedForSafety = addSafetyFindings(compiled, playbook.without, playbook.topology)
    const observation = addPlaybookFindings(checkedForSafety, playbook)
    return { observation, saved: buildSavedPlan(playbook, observation, 'snapshot', { at: snapshot.seen.at }) }
  }
  if (args.offline && after !== undefined) {
    const { observation: simulated, ...extras } = await planAfter(playbook, after)
    const observation = addPlaybookFindings(simulated, playbook)
    const saved = buildSavedPlan(playbook, observation, 'offline', { after: after.file, ...extras })
    return { observation, saved }
  }
  if (args.offline) {
    const compiled = compilePlanOffline(playbook.topology, playbook.digest, products)
    const observation = addPlaybookFindings(excludeHosts(compiled, playbook.without), playbook)
    return { observation, saved: buildSavedPlan(playbook, observation, 'offline') }
  }
  return planAgainstHosts(playbook, args.runsDir ?? RUNS_DIR, io)
}

const DEFAULT_MAX_FAULTS = 400
const DEFAULT_SEED = 1

async function addRehearsalResults(
  playbook: ValidPlaybook,
  appliedPlaybook: ValidPlaybook | undefined,
  { saved, observation }: { readonly saved: SavedPlan; readonly observation: Observation },
  args: PlanArgs,
  io: Io,
): Promise<SavedPlan> {
  requireNoErrorFindings(observation)
  const hosts = await createSimulatedHosts(playbook, appliedPlaybook)
  const faultSampling = {
    most: args.faults ?? DEFAULT_MAX_FAULTS,
    ...(args.pairs !== undefined && { pairs: args.pairs }),
    seed: args.seed ?? DEFAULT_SEED,
    tell: createRehearsalProgressPrinter(io),
  }
  const rehearsed = await rehearsePlan(playbook, { ...observation, level: saved.level }, hosts, faultSampling)
  return { ...saved, rehearsed }
}

function validatePlanFlags({ after, offline, from, rehearse, faults, pairs, seed }: PlanArgs): void {
  if (after !== undefined && from !== undefined)
    throw new CommandError(
      'usage',
      '--after and --snapshot cannot be combined: both describe the current state of the hosts',
      'leave one of them out',
    )
  if (after !== undefined && !offline && rehearse !== true)
    throw new CommandError(
      'usage',
      '--after has no effect when planning against the real hosts',
      'add --offline or --rehearse',
    )
  for (const [name, value] of Object.entries({ faults, pairs, seed }))
    if (value !== undefined && (!Number.isInteger(value) || value < 0))
      throw new CommandError('usage', `the option --${name} must be a whole number, 0 or more`)
}
