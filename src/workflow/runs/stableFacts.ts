import { type Fact, factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, Json } from '../../plan/step.ts'

/**
 * True if the facts read from the hosts cannot change by themselves, so that they need not be read again.
 * Only facts about a cluster can change by themselves, so this is true as long as no cluster exists.
 */
export function canReuseFactsWithoutRereading(
  refs: readonly FactRef[],
  facts: Facts,
  definitions: ReadonlyMap<string, Fact>,
): boolean {
  const clusterQueries = refs.filter(ref => definitions.get(ref.fact)?.scope !== 'host')
  const isThereNoClusterYet = clusterQueries.every(query => isEmptyValue(facts.get(factKey(query))))
  return isThereNoClusterYet
}

/** Values that mean "nothing there", such as the swarm state 'inactive'. */
const EMPTY_VALUES: readonly unknown[] = [null, false, 0, '', 'inactive', 'none']

function isEmptyValue(value: Json | undefined): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).every(isEmptyValue)
  return EMPTY_VALUES.includes(value)
}
