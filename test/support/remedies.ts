import { diagnose } from '../../src/diagnosis/diagnose.ts'
import type { RecoveryContext } from '../../src/diagnosis/recoveryContext.ts'
import { listRemedies } from '../../src/diagnosis/remedies.ts'
import { findApplicableRecoveryRecipes } from '../../src/procedures/recover/recipes.ts'

const diagnoseHosts = (context: RecoveryContext) =>
  diagnose(context, { data: { is: 'intact' }, hasDrift: false, loginHelp: undefined })

/** Returns the recipes for hosts that have lost no data, whatever `apply` would do. */
export function findRecipes(context: RecoveryContext) {
  return findApplicableRecoveryRecipes(context, diagnoseHosts(context))
}

/** Returns the sentences and recipes of all remedies for such hosts, as one text. */
export function sayRemedies(context: RecoveryContext): string {
  const diagnosis = diagnoseHosts(context)
  const remedies = listRemedies(diagnosis)
  return remedies
    .map(one => [one.say(diagnosis), ...Object.values<unknown>(one.repair?.(diagnosis) ?? {})].join(' '))
    .join('\n')
}
