import { expect, it } from 'vitest'
import { listMissingData } from '../../../src/diagnosis/dataItems.ts'
import { locateVolumes } from '../../../src/diagnosis/volumes.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import {
  type Copy,
  type VolumeHostRecord,
  volumeUsageQuery,
  volumeCopiesQuery,
} from '../../../src/products/volumes/facts.ts'
import { loadExample } from '../../support/answers.ts'

/** By host. A host that is not named has no copy. */
type Copies = Record<string, Partial<Copy> | 'silent'>

const topology = loadExample('volumes')
const name = 'shop_orders'
const deployed = { host: 'w1', since: 100 }
const backedUp = { ...deployed, born: 100, wasFilled: true }
const restoredAt = (born: number) => ({ born, isRestored: true as const })

function observe(home: VolumeHostRecord | null, copies: Copies, runsOn: readonly string[] = []) {
  const facts = new Map<string, Json>()
  facts.set(factKey(volumeUsageQuery(topology, 'm1')), { volumes: { [name]: { home, runsOn } }, held: [] })
  for (const host of Object.keys(topology.hosts)) {
    const copy = copies[host]
    const key = factKey(volumeCopiesQuery(topology, host))
    if (copy !== 'silent') facts.set(key, copy ? [{ name, born: 100, isFilled: true, ...copy }] : [])
  }
  return facts
}

it.each<[string, string, VolumeHostRecord | null, Copies, string[]?]>([
  ['born a minute after its record', 'home', deployed, { w1: { born: 160 } }],
  ['born later still', 'lost', deployed, { w1: { born: 161 } }],
  ['restored after its record', 'home', deployed, { w1: { born: 161, isRestored: true } }],
  ['born a second after the copy in the backup', 'lost', backedUp, { w1: { born: 101 } }],
  ['that has become empty', 'lost', backedUp, { w1: { isFilled: false } }],
  ['that was always empty', 'home', { ...backedUp, wasFilled: false }, { w1: { isFilled: false } }],
  ['whose host has left the playbook', 'lost', { ...backedUp, host: 'w9' }, {}],
  ['still in use on such a host', 'home', { ...backedUp, host: 'w9' }, {}, ['w9']],
  ['in use on two other hosts', 'stranded', backedUp, { w1: {} }, ['m1', 'w2']],
  ['restored elsewhere after its record', 'stranded', backedUp, { w1: {}, w2: restoredAt(161) }, ['w1']],
  ['restored elsewhere before its record', 'home', backedUp, { w1: {}, w2: restoredAt(99) }, ['w1']],
  ['restored elsewhere, uncounted', 'lost', backedUp, { w2: { ...restoredAt(161), isUncounted: true } }],
  ['in use on its newest restore', 'home', backedUp, { m1: restoredAt(170), w2: restoredAt(161) }, ['m1']],
  ['restored before the copy in the backup', 'lost', backedUp, { w1: restoredAt(99) }],
  ['also in use on another host', 'spread', backedUp, { w1: {} }, ['w1', 'w2']],
  ['without a record, filled on two hosts', 'spread', null, { w1: {}, w2: {} }],
  ['without a record, filled on one of two', 'home', null, { w1: {}, w2: { isFilled: false } }],
  ['without a record, in use on one of two', 'home', null, { w1: {}, w2: {} }, ['w1']],
])('a volume %s is %s', (_, state, home, copies, runsOn) => {
  const located = locateVolumes(topology, observe(home, copies, runsOn))
  expect(located.find(({ volume }) => volume.name === name)?.is).toBe(state)
})

it.each<[string, VolumeHostRecord | null, Copies, object[]]>([
  ['is gone from its host', backedUp, {}, [{ needsStore: true, canComeAlone: false }]],
  ['may be new', null, {}, [{ needsStore: false }]],
  ['may lie on a silent host', null, { w2: 'silent' }, []],
  ['lies on a silent host', backedUp, { w1: 'silent' }, [{ needsStore: false, isUnseen: true }]],
  ['lies beside a silent host', backedUp, { w1: {}, w2: 'silent' }, []],
])('tells whether a volume that %s is missing', (_, home, copies, expected) => {
  const silentHosts = Object.keys(copies).filter(host => copies[host] === 'silent')
  const missing = listMissingData(topology, observe(home, copies), silentHosts)
  expect(missing.filter(({ volume }) => volume?.name === name)).toMatchObject(expected)
})
