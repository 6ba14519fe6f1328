// Rates a step's risk. The plan display, the approval rules and `runbook ci check` all use this rating.
import type { StepDescriber } from './kind.ts'
import type { Risk, Step } from './step.ts'

/** True if a step causes downtime. We also consult the help text for the step's kind, which covers plans that were saved earlier. */
export function isInterrupting(step: Step, describer: StepDescriber | undefined): boolean {
  const declaresInterruption = step.risk === 'interrupts' || didInterruptBeforeRiskWasRaised(step)
  return declaresInterruption || describer?.interruption(step) !== undefined
}

function didInterruptBeforeRiskWasRaised({ inferredRisk: wasRaised, interrupts }: Step): boolean {
  return wasRaised === true && interrupts !== undefined
}

export function rateRisk(step: Step, describer: StepDescriber | undefined): Risk {
  if (step.risk === 'irreversible') return 'irreversible'
  return isInterrupting(step, describer) ? 'interrupts' : 'none'
}

/** True if a step's risk level is at least `risk`. */
export function reachesRisk(
  step: Step,
  risk: Exclude<Risk, 'none'>,
  describer: StepDescriber | undefined,
): boolean {
  return [risk, 'irreversible'].includes(rateRisk(step, describer))
}
