import { cannotBeUndone } from '../../plan/reversible.ts'
import { pluralize } from '../../views/layout.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { countStepsByForecast, renderPlanSummary, renderPlanText } from '../../views/text.ts'
import { CommandError } from './exit.ts'
import type { Io } from './io.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { renderChanges } from './changeLog.ts'

/**
 * Creates the error for a declined confirmation. It says "nothing more was changed" if the same command has already changed
 * hosts with an earlier plan, as a repair in several stages can.
 */
export function createNotAgreedError(): CommandError {
  const nothing = renderChanges() === '' ? 'nothing' : 'nothing more'
  return new CommandError('unanswered', `you did not confirm; ${nothing} was changed`)
}

export function countPendingSteps({ forecasts }: Pick<PlanReport, 'forecasts'>): number {
  const { run, depend } = countStepsByForecast(forecasts)
  return run + depend
}

export function countIrreversible(report: PlanReport): number {
  return listPendingSteps(report).filter(cannotBeUndone).length
}

export function describeIrreversible(report: PlanReport): string {
  return `${pluralize(countIrreversible(report), 'step')} cannot be undone`
}

/** Asks the operator to confirm a plan. If it has irreversible steps, the cluster's name must be typed instead of "y". */
export async function confirmPlan(report: PlanReport, io: Io, brief = false): Promise<void> {
  if (countPendingSteps(report) === 0) return
  if (!io.interactive)
    throw new CommandError(
      'unanswered',
      'the plan needs confirmation, but this session is not interactive; nothing was changed',
      'confirm in advance with --yes',
    )
  const { plan } = report
  if (countIrreversible(report) === 0)
    return requireTypedPlanConfirmation('y', '\nContinue? [y/N] ', report, io, brief)
  const question = `\n${describeIrreversible(report)}. Type ${plan.name} to continue: `
  return requireTypedPlanConfirmation(plan.name, question, report, io, brief)
}

/**
 * Prompts for confirmation of a plan, and throws unless the user types the expected answer. If the plan is longer than the
 * screen, prints its summary again before the prompt.
 * @param brief true if the user was shown the summary instead of the full plan
 */
export async function requireTypedPlanConfirmation(
  expected: string,
  question: string,
  report: PlanReport,
  io: Io,
  brief = false,
): Promise<void> {
  if (!brief && renderPlanText(report).split('\n').length > (io.terminal?.stream.rows ?? 24)) {
    const warnings = report.findings.filter(({ finding }) => finding.severity === 'warning').length
    const warningNote = warnings === 0 ? '' : `${pluralize(warnings, 'warning')}: see the top of the plan\n`
    io.err(`\n${renderPlanSummary(report, io.errStyle)}\n${io.errStyle.yellow(warningNote)}`)
  }
  const answer = await io.question(question)
  if (expected === 'y' ? /^\s*y(es)?\s*$/i.test(answer) : answer.trim() === expected) return
  throw createNotAgreedError()
}

/**
 * Makes the user confirm a destructive plan by entering the cluster's name, either at a prompt or with `--yes-name`.
 * @param consequence the start of the prompt, which says what will be lost
 */
export async function requireClusterName(
  report: PlanReport,
  consequence: string,
  {
    yesName: givenName,
    continues,
    brief,
  }: { readonly yesName?: string; readonly continues?: readonly string[]; readonly brief?: boolean },
  io: Io,
): Promise<void> {
  const { name } = report.plan
  if (countPendingSteps(report) === 0 || givenName === name) return
  if (givenName !== undefined)
    throw new CommandError(
      'unanswered',
      `--yes-name is ${givenName}, but the playbook's cluster is named ${name}; nothing was changed`,
    )
  if (!io.interactive)
    throw new CommandError(
      'unanswered',
      'the cluster name must be typed to confirm, but this session is not interactive; nothing was changed',
      `confirm in advance with ${continues === undefined ? `--yes-name ${name}` : '--yes'}`,
    )
  await requireTypedPlanConfirmation(name, `\n${consequence}. Type ${name} to continue: `, report, io, brief)
}
