import { count } from '../../views/layout.ts'
import { counts, type PlanReport, planSummary, planText } from '../../views/text.ts'
import { Quit } from './exit.ts'
import type { Io } from './io.ts'

const NOT_AGREED = 'not agreed to; nothing was changed'

/** How many steps of a plan would or may run. */
export function movingSteps({ outlooks }: Pick<PlanReport, 'outlooks'>): number {
  const { run, depend } = counts(outlooks)
  return run + depend
}

/** Number of steps that would or may run and that nothing undoes. */
export function countIrreversible({ plan, outlooks }: PlanReport): number {
  const held = new Set(outlooks.filter(outlook => outlook.will === 'hold').map(outlook => outlook.step))
  return plan.steps.filter(
    step => !held.has(step.id) && step.risk === 'irreversible' && step.undo === undefined,
  ).length
}

/** @throws Quit unless the person agrees; for what nothing undoes, a "y" typed out of habit is not enough */
export async function consent(report: PlanReport, io: Io): Promise<void> {
  if (movingSteps(report) === 0) return
  if (!io.interactive)
    throw new Quit(
      'unanswered',
      'nobody is there to agree to the plan; nothing was changed',
      'say it beforehand: --yes',
    )
  const { plan } = report
  const final = countIrreversible(report)
  if (final === 0) return requireWord('y', '\nGo on? [y/N] ', report, io)
  const question = `\nNothing undoes ${final} of these steps. Type ${plan.name} to go on: `
  return requireWord(plan.name, question, report, io)
}

/**
 * Puts a question about a plan that was shown. What the plan comes to is said once more where its beginning has left the screen.
 * @param wanted the only answer that is a yes; 'y' stands for 'yes' too
 * @throws Quit at any other answer, and at none
 */
export async function requireWord(
  wanted: string,
  question: string,
  report: PlanReport,
  io: Io,
): Promise<void> {
  if (planText(report).split('\n').length > (io.terminal?.stream.rows ?? 24)) {
    const warnings = report.findings.filter(({ finding }) => finding.severity === 'warning').length
    const more = warnings === 0 ? '' : `${count(warnings, 'warning')}: see the top of the plan\n`
    io.err(`\n${planSummary(report, io.errPaint)}\n${io.errPaint.yellow(more)}`)
  }
  const given = await io.question(question).catch((error: unknown) => {
    throw error instanceof Quit && error.exit === 'interrupted' ? new Quit('interrupted', NOT_AGREED) : error
  })
  if (wanted === 'y' ? /^\s*y(es)?\s*$/i.test(given) : given.trim() === wanted) return
  throw new Quit('unanswered', NOT_AGREED)
}

/**
 * Where a whole cluster goes or becomes another, only its name is a yes.
 * @param what will become of it, for the question: 'All of dtr-ha goes, and nothing undoes it'
 * @param said the name as the caller said it beforehand; `continues` is there where `resume` asks, which knows no --yes-name
 * @throws Quit unless it is the name of the plan's cluster
 */
export async function requireName(
  report: PlanReport,
  what: string,
  { yesName: said, continues }: { readonly yesName?: string; readonly continues?: readonly string[] },
  io: Io,
): Promise<void> {
  const { name } = report.plan
  if (movingSteps(report) === 0 || said === name) return
  if (said !== undefined)
    throw new Quit(
      'unanswered',
      `--yes-name says ${said}, and the playbook is of ${name}; nothing was changed`,
    )
  if (!io.interactive)
    throw new Quit(
      'unanswered',
      'nobody is there to type the name of the cluster; nothing was changed',
      `say it beforehand: ${continues === undefined ? `--yes-name ${name}` : '--yes'}`,
    )
  await requireWord(name, `\n${what}. Type ${name} to go on: `, report, io)
}
