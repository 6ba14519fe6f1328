// Collects the addresses, storage locations and step names of the original cluster from its playbook.
// A restore onto a second cluster uses them for its safety checks, and to block traffic to the original.
import type { Original } from '../../playbook/copy.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listClusterAddresses } from '../../products/copy/addresses.ts'
import { listDataPlaces } from './dataPlaces.ts'

export function describeOriginal(original: Topology, copy: Topology): Original {
  const ownSteps = (copy.steps ?? []).map(({ name }) => name)
  return {
    name: original.name,
    addresses: listClusterAddresses(original),
    places: listDataPlaces(original),
    inheritedSteps: (original.steps ?? []).map(({ name }) => name).filter(name => ownSteps.includes(name)),
  }
}
