import type { Observation } from '../observe/observation.ts'
import { type Facts, isFact } from '../../plan/fact.ts'
import type { StatusReport } from '../../views/status.ts'
import type { Step } from '../../plan/step.ts'
import { type StepForecast, forecastPlan } from '../../plan/forecast.ts'
import { checkHolds, isObject } from '../../plan/check.ts'
import { isPartOfProcedure } from '../../plan/only.ts'

/**
 * Lists the steps that are pending because the hosts differ from the playbook.
 * Steps that are pending for another reason are omitted, such as steps that run on every apply.
 */
export function listDrift({ plan, facts }: Pick<Observation, 'plan' | 'facts'>): StatusReport['drift'] {
  const stepsById = new Map(plan.steps.map(step => [step.id, step]))
  const temporary = listTemporaryEdits(plan.steps, facts)
  return forecastPlan(plan, facts).flatMap(forecast => {
    const { step: id, will } = forecast
    const step = stepsById.get(id)
    const isHostAlreadyAsDeclared = will === 'hold'
    if (isHostAlreadyAsDeclared || step === undefined || temporary.has(id)) return []
    if (isPartOfProcedure(plan, step)) return []
    if (runsOnEveryApply(step) || runsOnlyBecauseEarlierStepsDo(step, forecast)) return []
    return { step: id, title: step.title, will: lacksOnlyImageLookup(step, facts) ? 'depend' : will }
  })
}

/** True if a step may be pending just because an image tag could not be looked up in its registry. That is not drift. */
function lacksOnlyImageLookup({ goal }: Step, facts: Facts): boolean {
  const unmet = goal.filter(check => !checkHolds(check, facts))
  return unmet.length > 0 && unmet.every(({ fact }) => isFact(fact, 'stack.images'))
}

function runsOnEveryApply({ kind, opaque: cannotCheckIfNeeded }: Step): boolean {
  return cannotCheckIfNeeded === true || ['service.wait', 'service.answer', 'stack.answer'].includes(kind)
}

function runsOnlyBecauseEarlierStepsDo({ kind }: Step, forecast: StepForecast): boolean {
  const { after: earlierDeployments, changedBy: stepsWithSideEffects, because: onChangeTriggers } = forecast
  const onlyAwaitsDeployment = kind === 'stack.wait' && earlierDeployments !== undefined
  return onlyAwaitsDeployment || stepsWithSideEffects !== undefined || onChangeTriggers !== undefined
}

/** Identifies the file, line, block, unit or kernel setting that a custom step manages. Returns '' for any other step. */
function identifyTarget({ kind, host, goal: [check] }: Step): string {
  if (!/^step\.(file|line|block|service|sysctl)$/.test(kind) || !isObject(check?.args)) return ''
  const { path, name, section, match, begin, text } = check.args
  return JSON.stringify([kind, host, path, name, section, match ?? begin ?? text])
}

/**
 * Lists the steps that look pending only because a later step reverts them, such as stopping a service that is started again.
 * These steps are not drift, as long as the host matches the later step.
 */
function listTemporaryEdits(steps: readonly Step[], facts: Facts): ReadonlySet<string> {
  const targeted = steps.filter(step => identifyTarget(step) !== '')
  const undone = [...Map.groupBy(targeted, identifyTarget).values()].filter(
    edits => edits.length > 1 && edits.at(-1)?.goal.every(check => checkHolds(check, facts)),
  )
  return new Set(undone.flat().map(({ id }) => id))
}
