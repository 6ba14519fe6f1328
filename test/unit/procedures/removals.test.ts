import { expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json, Step } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { buildNodeByIdCheck } from '../../../src/procedures/apply/swarm/depart.ts'
import { listLostHostsRemovedBySteps } from '../../../src/procedures/removals.ts'
import { buildRemoveDeadNodesOp } from '../../../src/products/docker/forceNewCluster.ts'
import { swarmNodesQuery } from '../../../src/products/docker/swarmFacts.ts'
import { buildStep } from '../../support/answers.ts'

const strike = { kind: 'swarm.strike', host: 'm1', run: [], goal: [buildNodeByIdCheck('m1', 'id1', null)] }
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

it.each<[string, string[], Partial<Step>]>([
  ['swarm.leave@m1', [], { goal: strike.goal }],
  ['docker.refound@m1', ['m2'], {}],
  ['dtr.repair@d1', [], {}],
  [
    'swarm.forget@m1',
    ['w1'],
    { run: [buildRemoveDeadNodesOp('m1', 'w1')], goal: [{ ...swarmNodesQuery('m1'), is: [] }] },
  ],
  ['swarm.strike@m1', ['m2', 'w1'], { goal: [{ ...swarmNodesQuery('m1'), is: [] }, ...strike.goal] }],
])('%s gives up the lost hosts %j', (id, hosts, more) => {
  const steps = [buildStep('docker.start@m1'), buildStep(id, more)]
  const topology = { roles: { manager: ['m1', 'm2'] } } as unknown as Topology
  expect(listLostHostsRemovedBySteps(steps, ['m2', 'w1'], topology, new Map())).toEqual(hosts)
})
