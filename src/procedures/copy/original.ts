// The one place that derives from the original's playbook all that points at it. Guards, warnings and the cut-off read the result.
import type { Original } from '../../playbook/copy.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listClusterAddresses } from '../../products/copy/addresses.ts'
import { listReplacedClients } from './clients.ts'
import { listDataPlaces } from './dataPlaces.ts'

export function describeOriginal(original: Topology, copy: Topology): Original {
  const ownSteps = (copy.steps ?? []).map(({ name }) => name)
  return {
    name: original.name,
    addresses: listClusterAddresses(original),
    places: listDataPlaces(original),
    inheritedSteps: (original.steps ?? []).map(({ name }) => name).filter(name => ownSteps.includes(name)),
    replacedClients: listReplacedClients(original, copy),
  }
}

/** Returns the copy's topology with its original, and with no client that would ask the original. */
export function toCopyOf(described: Original, copy: Topology): Topology {
  const stacks = copy.stacks?.map(stack => {
    const replaced = described.replacedClients.find(client => client.stack === stack.name)
    if (!replaced) return stack
    const { request: _, ...rest } = stack
    return replaced.request === undefined ? rest : { ...rest, request: replaced.request }
  })
  return { ...copy, ...(stacks && { stacks }), original: described }
}
