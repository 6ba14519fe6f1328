import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import {
  isNewestReplicaAmbiguous,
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

it('is no choice but a guess where nobody knows how new the data of another one is', () => {
  expect(isNewestReplicaAmbiguous([survivor(60), survivor(0)])).toBe(false)
  expect(isNewestReplicaAmbiguous([survivor(60), survivor(60)])).toBe(true)
  expect(isNewestReplicaAmbiguous([survivor(60), survivor(undefined)])).toBe(true)
  expect(isNewestReplicaAmbiguous([survivor(undefined)])).toBe(false)
})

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
