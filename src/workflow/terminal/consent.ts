import { pluralize } from '../../views/layout.ts'
import { countForecasts, type PlanReport, renderPlanSummary, renderPlanText } from '../../views/text.ts'
import { Quit } from './exit.ts'
import type { Io } from './io.ts'

const NOT_AGREED = 'not agreed to; nothing was changed'

/** Counts the steps of a plan that will or may run. */
export function countPendingSteps({ outlooks }: Pick<PlanReport, 'outlooks'>): number {
  const { run, depend } = countForecasts(outlooks)
  return run + depend
}

/** Counts the irreversible steps that will or may run. */
export function countIrreversible({ plan, outlooks }: PlanReport): number {
  const alreadyDone = new Set(
    outlooks.filter(outlook => outlook.will === 'hold').map(outlook => outlook.step),
  )
  return plan.steps.filter(
    step => !alreadyDone.has(step.id) && step.risk === 'irreversible' && step.undo === undefined,
  ).length
}

/**
 * Asks the operator to confirm a plan. Irreversible steps require typing the cluster's name instead of "y".
 * @throws Quit if the plan is not confirmed
 */
export async function confirmPlan(report: PlanReport, io: Io): Promise<void> {
  if (countPendingSteps(report) === 0) return
  if (!io.interactive)
    throw new Quit(
      'unanswered',
      'the plan needs confirmation, but this session is not interactive; nothing was changed',
      'confirm in advance with --yes',
    )
  const { plan } = report
  const irreversibleCount = countIrreversible(report)
  if (irreversibleCount === 0) return requireAnswer('y', '\nGo on? [y/N] ', report, io)
  const question = `\nNothing undoes ${irreversibleCount} of these steps. Type ${plan.name} to go on: `
  return requireAnswer(plan.name, question, report, io)
}

/**
 * Asks a question about a plan. Repeats the plan's summary first if the plan is longer than the screen.
 * @param expected the answer that confirms; 'y' also accepts 'yes'
 * @throws Quit for any other answer
 */
export async function requireAnswer(
  expected: string,
  question: string,
  report: PlanReport,
  io: Io,
): Promise<void> {
  if (renderPlanText(report).split('\n').length > (io.terminal?.stream.rows ?? 24)) {
    const warnings = report.findings.filter(({ finding }) => finding.severity === 'warning').length
    const warningNote = warnings === 0 ? '' : `${pluralize(warnings, 'warning')}: see the top of the plan\n`
    io.err(`\n${renderPlanSummary(report, io.errPaint)}\n${io.errPaint.yellow(warningNote)}`)
  }
  const answer = await io.question(question).catch((error: unknown) => {
    throw error instanceof Quit && error.exit === 'interrupted' ? new Quit('interrupted', NOT_AGREED) : error
  })
  if (expected === 'y' ? /^\s*y(es)?\s*$/i.test(answer) : answer.trim() === expected) return
  throw new Quit('unanswered', NOT_AGREED)
}

/**
 * Confirms a plan that destroys or replaces a cluster, by the cluster's name (typed, or given as `--yes-name`). With
 * `continues`, the caller is `resume`, which has `--yes` instead.
 * @param consequence the start of the prompt, such as 'All of dtr-ha goes, and nothing undoes it'
 * @throws Quit unless the name matches
 */
export async function requireClusterName(
  report: PlanReport,
  consequence: string,
  { yesName: givenName, continues }: { readonly yesName?: string; readonly continues?: readonly string[] },
  io: Io,
): Promise<void> {
  const { name } = report.plan
  if (countPendingSteps(report) === 0 || givenName === name) return
  if (givenName !== undefined)
    throw new Quit(
      'unanswered',
      `--yes-name is ${givenName}, but the playbook's cluster is named ${name}; nothing was changed`,
    )
  if (!io.interactive)
    throw new Quit(
      'unanswered',
      'the cluster name must be typed to confirm, but this session is not interactive; nothing was changed',
      `confirm in advance with ${continues === undefined ? `--yes-name ${name}` : '--yes'}`,
    )
  await requireAnswer(name, `\n${consequence}. Type ${name} to go on: `, report, io)
}
