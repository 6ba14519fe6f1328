import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import {
  listPossiblyNewest,
  rankSurvivorsByLastWrite,
  type Survivor,
} from '../../../../src/procedures/recover/survivor.ts'
import { lastWriteQuery } from '../../../../src/products/dtr/lossFacts.ts'
import { dtrReplicaQuery, type DtrTopology } from '../../../../src/products/dtr/queries.ts'

const survivor = (writtenSeconds: number | undefined): Survivor => ({
  replica: { host: 'd', id: '0123456789ab', httpPort: 80, httpsPort: 443 },
  writtenSeconds,
  running: true,
})

it.each([
  [[60, 0], 3, '', 'd1'],
  [[60, 60], 3, '', 'd1 d2'],
  [[60, undefined], 3, '', 'd1 d2'],
  [[undefined, 60], 3, '', 'd1 d2'],
  [[undefined], 3, '', 'd1'],
  [[60, 60], 2, '', 'd1'],
  [[60, 60, 0], 3, '', 'd1'],
  [[60, 60, 0], 5, '', 'd1 d2'],
  [[60, 60], 3, 'd2', 'd1'],
  [[60, 60, 0], 3, 'd1', 'd1 d2'],
])(
  'with last writes at %j of %i members and `%s` dropped, the choice is among %s',
  (times, count, dropped, hosts) => {
    const survivors = times
      .map(time => survivor(time))
      .map((one, i) => ({ ...one, replica: { ...one.replica, host: `d${i + 1}` } }))
    const members = Array.from({ length: count }, (_, i) => `d${i + 1}`).map(
      host =>
        ({ host, isWanted: true, isListed: true, state: host === dropped ? 'outdated' : 'faulty' }) as const,
    )
    expect(listPossiblyNewest(survivors, { members }).join(' ')).toBe(hosts)
  },
)

it('ranks a stopped replica with newer data before a running one, and a running one first among equals', () => {
  const survivors = [
    { ...survivor(0), running: false },
    survivor(0),
    { ...survivor(60), running: false },
  ].map((one, index) => ({ ...one, replica: { ...one.replica, host: `d${index + 1}` } }))
  const facts = new Map<string, Json>(
    survivors.flatMap(({ replica, writtenSeconds = 0, running }): [string, Json][] => [
      [factKey(lastWriteQuery(replica)), { writtenSeconds }],
      [factKey(dtrReplicaQuery(replica)), { [replica.id]: { containers: 9, running } }],
    ]),
  )
  const topology = { dtr: { replicas: survivors.map(({ replica }) => replica) } } as unknown as DtrTopology
  expect(rankSurvivorsByLastWrite(topology, facts).map(({ replica }) => replica.host)).toEqual([
    'd3',
    'd2',
    'd1',
  ])
})
