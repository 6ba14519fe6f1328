import type { Finding } from '../../findings/finding.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { computeEffects } from '../../plan/effects.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { createEffectForecaster } from '../../plan/influence.ts'
import type { Check, Step } from '../../plan/step.ts'

/**
 * A problem that the plan reports about a step: the step would fail, would have no effect, or would have unexpected side effects.
 */
export type Caveat = Pick<Finding, 'code' | 'message'> & { readonly help: string; readonly isMinor?: boolean }

/**
 * The information available for predicting a step's problems: the step, the results of the host queries, and the rest of the
 * plan.
 */
export interface ForecastContext {
  readonly step: Step
  readonly facts: Facts
  /** Lists the steps that may run on the host, in order. This has to evaluate the whole plan, so do cheaper checks first. */
  readonly listPendingSteps: () => readonly Step[]
}

export function isPending({ step, listPendingSteps }: ForecastContext): boolean {
  return listPendingSteps().some(({ id }) => id === step.id)
}

export function willStepSeeTodaysResult(check: Check, { step, listPendingSteps }: ForecastContext): boolean {
  const pending = listPendingSteps()
  const position = pending.findIndex(({ id }) => id === step.id)
  const mayChangeResult = (earlier: Step): boolean =>
    hasUnknownEffects(earlier) ||
    computeEffects(earlier).some(([, effects]) => createEffectForecaster(check, step)(effects) !== 'none')
  return position >= 0 && !pending.slice(0, position).some(mayChangeResult)
}

const hasUnknownEffects = ({ touches }: Step) => touches === undefined || touches.addsUnknown === true

export function warnIfFileWillBeMissing(context: ForecastContext, help: string): readonly Caveat[] {
  const [check] = context.step.goal
  if (!check || getProperty(check.args, 'path') === undefined) return []
  const isMissingNow = lookUpAnswer(check, context.facts) === null
  if (!isMissingNow) return []
  const path = requireStringArg(check.args, 'path')
  const fileExistsCheck = { ...check, args: { path }, is: true }
  if (!willStepSeeTodaysResult(fileExistsCheck, context)) return []
  return [{ code: 'RB1270', message: `${path} does not exist, so the step will fail`, help }]
}
