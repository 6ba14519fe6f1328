import type { Holding, Offer } from '../../compile/offer.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from './products.ts'

const listWanted = (topology: Topology) => products.filter(product => product.wanted(topology))

/** Lists what the playbook's products serve, in the order of their dependencies. */
export function listOffers(topology: Topology): readonly Offer[] {
  return listWanted(topology).flatMap(product => product.serves?.(topology) ?? [])
}

export function listHoldings(topology: Topology): readonly Holding[] {
  return listWanted(topology).flatMap(product => product.holds?.(topology) ?? [])
}

/** Says which of the playbook's data no backup set has; '' if there is none. */
export function describeDataOutsideBackups(topology: Topology): string {
  const names = listHoldings(topology).flatMap(({ name, inBackup }) => (inBackup === 'no' ? name : []))
  return names.length === 0 ? '' : `not in the backup: ${names.join(', ')}\n`
}
