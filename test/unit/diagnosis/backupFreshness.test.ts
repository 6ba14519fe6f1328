import { expect, it } from 'vitest'
import {
  listBackupFlaws,
  listDataOfNewestBackup,
  summarizeRestoreTrials,
  rateNewestBackup,
  withDamagedBackup,
} from '../../../src/diagnosis/backupFreshness.ts'
import { factKey, factQuery } from '../../../src/plan/fact.ts'
import { type BackupRecord, backupSetsFact } from '../../../src/products/backupSets/facts.ts'
import { example } from '../products/dtr/onSimulator.ts'

const topology = example('volumes')
const part = 'volume shop_orders'
const DAY = 86_400
const recent: BackupRecord = {
  set: 'new',
  cluster: 'volumes',
  ageSeconds: DAY,
  complete: true,
  verified: true,
}
const old = { ...recent, set: 'old', ageSeconds: DAY + 1 }
const { cluster: _cluster, ...unnamed } = recent
const mark = { part, file: '', why: '' }
const failed = { ...recent, complete: false, verified: false }
const tried = (record: BackupRecord, at: string, result = {}) => ({
  ...record,
  trials: { [part]: { at, seconds: 1, ...result } },
})
const corrupt = { failure: 'corrupt' }
const onManager = (records: readonly BackupRecord[]) =>
  new Map([[factKey(factQuery(backupSetsFact, 'm1')), records]])

it.each<[string, string, BackupRecord[]]>([
  ['just young enough', 'fresh', [old, recent]],
  ['unverified', 'stale', [{ ...recent, verified: false }, old]],
  ['only restored here', 'stale', [{ ...recent, restored: true }, old]],
  ['from before a reset', 'none', [{ ...recent, reset: true, marks: [mark] }]],
  ['of another playbook', 'none', [{ ...failed, cluster: 'other' }]],
  ['of an unnamed swarm', 'fresh', [{ ...unnamed, parts: ['swarm'] }]],
  ['of unnamed services', 'none', [{ ...unnamed, parts: ['papers'] }]],
  ['of an engine that does not answer', 'fresh', [{ ...recent, versions: { engine: '1' }, manager: 'm9' }]],
  ['failed after a marked one', 'stale marked failed', [failed, { ...old, marks: [mark] }]],
  [
    'failed after a damaged one',
    'unverified failed damaged',
    [failed, { ...old, verified: false, damage: '' }],
  ],
  [
    'damaged, which one host has missed',
    'stale damaged',
    [recent, { ...recent, verified: false, damage: '' }, old],
  ],
  ['sound after a failed one', 'fresh', [recent, { ...old, complete: false }]],
  [
    'sound after a flawed one',
    'fresh',
    [
      { ...recent, marks: [] },
      { ...old, marks: [mark], damage: '' },
    ],
  ],
  ['marked for a volume that is not declared', 'fresh', [{ ...recent, marks: [{ ...mark, part: 'other' }] }]],
  ['corrupt in its second trial', 'fresh trial', [tried(recent, '2025'), tried(recent, '2026', corrupt)]],
  ['sound in its second trial', 'fresh', [tried(recent, '2025', corrupt), tried(recent, '2026')]],
  [
    'corrupt, and an older one passes later',
    'fresh trial',
    [tried(recent, '2025', corrupt), tried(old, '2026')],
  ],
])('if the newest backup set is %s, the backup is: %s', (_, words, records) => {
  const facts = onManager(records)
  const verdicts = [rateNewestBackup(topology, facts), ...listBackupFlaws(topology, facts)]
  expect(verdicts.map(({ is }) => is).join(' ')).toBe(words)
})

it('falls back on the backup set before a damaged one', () => {
  const facts = withDamagedBackup(topology, onManager([recent, old]), 'new', 'differs')
  expect(rateNewestBackup(topology, facts)).toMatchObject({ is: 'stale', set: 'old' })
})

it('does not count a pass that a later trial of the same backup set has refuted', () => {
  const facts = onManager([tried(recent, '2025'), tried(recent, '2026', corrupt), tried(old, '2024')])
  const entry = summarizeRestoreTrials(topology, facts, 0).find(({ data }) => data === part)
  expect(entry).toMatchObject({ passed: { set: 'old' } })
})

it('takes the word of one manager, and counts only backup sets with DTR where there is one', () => {
  const withDtr = example('dtr-ha')
  const rate = (parts: string[]) => rateNewestBackup(withDtr, onManager([{ ...unnamed, parts }])).is
  expect([rate(['swarm', 'dtr']), rate(['swarm'])]).toEqual(['fresh', 'unverified'])
  expect(rateNewestBackup(withDtr, new Map()).is).toBe('unknown')
})

it('names the data of the newest backup set that is verified', () => {
  const facts = onManager([{ ...failed, data: [part] }, old])
  expect(listDataOfNewestBackup(topology, facts)).toEqual([])
})

it("does not let a former manager's backup of another swarm count for --prune", () => {
  const ofFormer = [factKey(factQuery(backupSetsFact, 'w1')), [{ ...recent, swarm: 'theirs' }]] as const
  const facts = new Map<string, readonly BackupRecord[]>([...onManager([]), ofFormer])
  expect(rateNewestBackup({ ...topology, prune: true }, facts).is).toBe('none')
})
