import { quote } from '../../plan/quote.ts'
import type { FailedFactError, KeyPath } from '../../steps/errors.ts'
import type { ExpandedEntry } from './expansion.ts'

/**
 * Returns advice for a failed command under `facts:`. Such a command often needs a package that an earlier step has yet to
 * install, so the advice suggests applying the earlier package steps first.
 */
export function adviseOnFailedFact(
  { help = '' }: FailedFactError,
  usedAt: KeyPath,
  entries: readonly ExpandedEntry[],
): string {
  const comesEarlier = (path: KeyPath): boolean => {
    const fork = path.findIndex((key, i) => key !== usedAt[i])
    return Number(path[fork]) < Number(usedAt[fork])
  }
  const names = entries
    .filter(
      ({ path, steps }) =>
        comesEarlier(path) &&
        steps.some(({ kind }) => kind === 'step.package' || kind === 'step.packageSource'),
    )
    .map(({ spec, groups }) => (groups.find(({ uses }) => uses !== undefined) ?? spec).name)
  if (names.length === 0) return help
  const only = quote([...new Set(names)].map(name => `step:${name}`).join(','))
  return `${help}; if it needs a package of an earlier step, first run: runbook apply FILE --only ${only}`
}
