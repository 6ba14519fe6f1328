import { expect, it } from 'vitest'
import { wasGivenUp } from '../../../src/diagnosis/hosts.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { swarmQuery } from '../../../src/products/docker/swarmFacts.ts'

const addressOf = (host: string): string => `fd00::${host.startsWith('m') ? 'a' : 'b'}${host.slice(1)}`

it.each<[string, { [host: string]: string }, string[]]>([
  ['a swarm whose members agree', { m1: 'm1 m2 m3', m2: 'm1 m2 m3', w1: 'm1 m2 m3' }, []],
  ['a manager that the survivor has dropped', { m1: 'm1 m2 m3', m2: 'm2 m3' }, ['m1']],
  [
    'two old managers that only a worker contradicts',
    { m1: 'm1 m2 m3', m2: 'm1 m2 m3', w1: 'm3' },
    ['m1', 'm2'],
  ],
  [
    'a new manager that a returning worker does not know',
    { m3: 'm3 m4 m5', m4: 'm3 m4 m5', w1: 'm1 m2 m3' },
    [],
  ],
  ['two managers that do not know each other', { m1: 'm1 m2 m3', m4: 'm3 m4' }, []],
  ['the same two, with a worker', { m1: 'm1 m2 m3', m4: 'm3 m4', w1: 'm3 m4' }, ['m1']],
])('finds the managers that were given up in %s', (_, managersKnownTo, expected) => {
  const facts = new Map(
    Object.entries(managersKnownTo).map(([host, known]) => [
      factKey(swarmQuery(host)),
      {
        nodeId: host,
        nodeAddr: addressOf(host),
        manager: host.startsWith('m'),
        managers: known.split(' ').map(manager => `[${addressOf(manager)}]:2377`),
      },
    ]),
  )
  expect(Object.keys(managersKnownTo).filter(host => wasGivenUp(facts, host))).toEqual(expected)
})
