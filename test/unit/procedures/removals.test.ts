import { expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json, Step } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { buildNodeByIdCheck } from '../../../src/procedures/apply/swarm/depart.ts'
import { listLostHostsRemovedBySteps } from '../../../src/procedures/removals.ts'
import { swarmNodesQuery } from '../../../src/products/docker/swarmFacts.ts'

const strike = { kind: 'swarm.strike', host: 'm1', goal: [buildNodeByIdCheck('m1', 'id1', null)] }
const NODES = [1, 2].map(number => ({ id: `id${number}`, hostname: `w${number}` }))

function listRemoved(manager?: string) {
  const facts = new Map<string, Json>(manager ? [[factKey(swarmNodesQuery(manager)), NODES]] : [])
  const topology = { roles: { manager: ['m1', 'm2'] } } as unknown as Topology
  return listLostHostsRemovedBySteps([strike as unknown as Step], ['w1', 'w2'], topology, facts)
}

it.each(['m1', 'm2'])('the list of nodes on %s tells which lost host a step removes', manager => {
  expect(listRemoved(manager)).toEqual(['w1'])
})

it('without a list of nodes, a removal may hit any lost host', () => {
  expect(listRemoved()).toEqual(['w1', 'w2'])
})
