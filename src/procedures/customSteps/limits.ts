import { createFinding } from '../../findings/finding.ts'
import { MAX_STEPS_MB } from '../../plan/limits.ts'
import type { Step } from '../../plan/step.ts'
import type { StepEntry } from '../../steps/entries.ts'
import { StepError } from '../../steps/errors.ts'
import { blameLoops } from '../../steps/language/loops.ts'
import { measureBytes } from '../../steps/language/size.ts'
import type { Expansion } from './expansion.ts'

export function createByteCounter() {
  let bytes = 0
  return <Built extends readonly { readonly step: Step }[]>(entry: StepEntry, built: Built): Built => {
    for (const { step } of built) bytes += measureBytes(step)
    if (bytes > MAX_STEPS_MB * 1e6) throw blameLoops(entry, `${MAX_STEPS_MB} MB`)
    return built
  }
}

/**
 * Catches a fatal error in the playbook's steps, such as an exceeded size limit. Returns that error and no steps.
 * Errors in individual steps are not thrown, and so do not get here.
 */
export function reportThrownErrorAsFinding(expandPlaybookSteps: () => Expansion): Expansion {
  try {
    return expandPlaybookSteps()
  } catch (error) {
    if (!(error instanceof StepError)) throw error
    const findings = [createFinding(error.code, error.path, error.message, error.help)]
    return { selectedEntries: [], unselectedEntries: [], findings, undecided: [] }
  }
}
