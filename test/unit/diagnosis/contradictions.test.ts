import { expect, it } from 'vitest'
import { listDoubtsThatOldVirtualIpIsInUse, isWiped } from '../../../src/diagnosis/contradictions.ts'
import { listRunningVersions } from '../../../src/diagnosis/runningValues.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { keepalivedQuery } from '../../../src/products/balancer/addressFacts.ts'
import { dtrReplicaQuery } from '../../../src/products/dtr/queries.ts'
import { loadExample } from '../../support/answers.ts'

const topology = loadExample('dtr-ha')
const answer = (query: FactRef, value: Json) => new Map([[factKey(query), value]])

it.each(['m1', 'lb1'])('does not take %s for wiped if its queries have no answer', host => {
  expect(isWiped(topology, new Map(), host)).toBe(false)
})

it.each([
  ['192.0.2.7', 7, 'eth0', 0],
  ['192.0.2.8', 7, 'eth0', 1],
  ['192.0.2.7', 8, 'eth0', 1],
  ['192.0.2.7', 7, 'eth1', 1],
])(
  'if a balancer has %s with id %i, a recorded address on %s raises %i doubts',
  (ip, routerId, device, count) => {
    const sharing = (address: object) =>
      ({ loadBalancer: { hosts: ['lb1'], address } }) as unknown as Topology
    const recorded = sharing({ ip: '192.0.2.7', routerId: 7, interface: device })
    const written = sharing({ ip: '192.0.2.9', routerId: 7, interface: 'eth0' })
    const facts = answer(keepalivedQuery('lb1'), { ip, routerId })
    expect(listDoubtsThatOldVirtualIpIsInUse(recorded, written, facts)).toHaveLength(count)
  },
)

it("does not take the version of a stopped replica for DTR's", () => {
  const id = topology.dtr?.replicas[0]?.id ?? ''
  const observe = (running: boolean) =>
    answer(dtrReplicaQuery({ host: 'd1' }), { [id]: { running, version: '2' } })
  expect([true, false].map(running => listRunningVersions(topology, observe(running)).dtr)).toEqual([
    ['2'],
    [],
  ])
})
