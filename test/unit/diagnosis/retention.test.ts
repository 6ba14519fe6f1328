import { expect, it } from 'vitest'
import { listExpiredBackups } from '../../../src/diagnosis/retention.ts'
import type { ListedBackup } from '../../../src/diagnosis/soundBackups.ts'
import type { Retention } from '../../../src/playbook/topology.ts'

type Backup = ListedBackup & { readonly keptAt?: string }

const madeAt = (name: string, more: Partial<Backup> = {}): Backup => ({
  ...{ name, keptAt: name.includes('T') ? name : `${name}T02:00:00Z` },
  ...{ data: [], missing: [], damage: {}, trials: {} },
  ...more,
})
const damaged = { damage: { 'images.tar': 'it is not there' } }

function listKept(sets: readonly Backup[], keep: Retention): readonly string[] {
  const expired = listExpiredBackups(sets, keep, ['volume a'])
  return sets.filter(one => !expired.includes(one)).map(({ name }) => name)
}

it('keeps days, weeks from Monday to Sunday, and months, when it prunes after each of 100 nights', () => {
  let sets: readonly Backup[] = []
  for (let night = 0; night < 100; night++) {
    const all = [madeAt(new Date(Date.UTC(2026, 9, 1 + night)).toISOString().slice(0, 10)), ...sets]
    const kept = listKept(all, { daily: 3, weekly: 3, monthly: 3 })
    sets = all.filter(({ name }) => kept.includes(name))
  }
  expect(sets.map(({ name }) => name)).toEqual([
    ...['2027-01-08', '2027-01-07', '2027-01-06'],
    ...['2027-01-03', '2026-12-31', '2026-12-27', '2026-11-30'],
  ])
})

it('keeps the newest set of a day, and counts no day without a sound set', () => {
  const sets = [
    madeAt('2026-03-09T14:00:00Z'),
    madeAt('2026-03-09'),
    madeAt('2026-03-08', damaged),
    madeAt('2026-01-02'),
    madeAt('2026-01-01'),
  ]
  expect(listKept(sets, { daily: 2 })).toEqual(['2026-03-09T14:00:00Z', '2026-03-08', '2026-01-02'])
})

it.each([1, { daily: 1 }])('keeps the last sound set, and the last that passed a trial, with %j', keep => {
  const trials = { 'volume a': { at: '2026-01-02T03:00:00Z', seconds: 1 } }
  const sets = [
    madeAt('2026-01-05', damaged),
    madeAt('2026-01-04'),
    madeAt('2026-01-03', damaged),
    madeAt('2026-01-02', { trials }),
    madeAt('2026-01-01'),
  ]
  expect(listKept(sets, keep)).toEqual(['2026-01-05', '2026-01-04', '2026-01-02'])
})

it.each([2, { daily: 2 }])('deletes no bad set while there are fewer sound ones than %j', keep => {
  expect(listKept([madeAt('2026-01-02'), madeAt('2026-01-01', damaged)], keep)).toHaveLength(2)
})

it('tells the same month of two years apart', () => {
  expect(listKept([madeAt('2026-01-02'), madeAt('2025-01-02')], { monthly: 2 })).toHaveLength(2)
})

it('keeps a set whose time is unknown', () => {
  expect(listKept([madeAt('2026-01-02'), madeAt('by-hand', { keptAt: '' })], { daily: 1 })).toHaveLength(2)
})

it.each<[Retention, number]>([
  [2, 2],
  [3, 3],
  [{ monthly: 2 }, 2],
  [{ monthly: 3 }, 3],
])('with keep %j, a damaged set before two sound ones stays only while there are too few', (keep, count) => {
  const sets = [madeAt('2027-01-02'), madeAt('2026-01-02'), madeAt('2025-01-02', damaged)]
  expect(listKept(sets, keep)).toHaveLength(count)
})

it('a damaged set goes with the sound one before it, and an undated one uses up no day', () => {
  const sets = [madeAt('x'), madeAt('2027-01-03'), madeAt('2027-01-02', damaged), madeAt('2027-01-01')]
  expect(listKept(sets, { daily: 1, monthly: 2 })).toEqual(['x', '2027-01-03'])
  expect(listKept(sets, { daily: 1 })).toEqual(['x', '2027-01-03'])
})
