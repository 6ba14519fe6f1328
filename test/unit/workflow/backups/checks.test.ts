import { text } from 'node:stream/consumers'
import { expect, it, vi } from 'vitest'
import { listBackupSummaries, readBackupSummary } from '../../../../src/adapters/stores/backupSets.ts'
import { type Bytes, StoreError, streamText } from '../../../../src/run/store.ts'
import { listAssessedBackups } from '../../../../src/workflow/backups/assessedBackups.ts'
import {
  findBackupProblems,
  type OpenBackups,
  rememberCheck,
} from '../../../../src/workflow/backups/backups.ts'
import { discardInterruptedUploads, pruneOlderBackups } from '../../../../src/workflow/backups/prune.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { listFilesOfBackups } from '../../../support/manySets.ts'
import { platform } from '../../products/ucp/topology.ts'

const { io } = captureIo('/')
const nameSet = (hour: number): string => `20260101T0${hour}0000Z-0000`

/** Opens a store in memory with hourly backup sets. It may remove only the set of hour 2. */
function openSets(count: number) {
  const files = new Map(listFilesOfBackups(count, []))
  const store = {
    folders: () => Promise.resolve(Array.from({ length: count }, (_, hour) => nameSet(hour))),
    text: (name: string) => Promise.resolve(files.get(name)),
    get: (name: string) => streamText(files.get(name) ?? ''),
    put: async (name: string, bytes: Bytes) => files.set(name, await text(bytes)),
    remove: (name: string) => name === nameSet(2) || Promise.reject(new StoreError('denied', '')),
  }
  const backups = { store, spec: { store: {} } } as unknown as OpenBackups
  const readNewest = async () => (await listBackupSummaries(backups.store))[0] ?? expect.unreachable()
  const editManifest = (hour: number, members: object): void => {
    const name = `${nameSet(hour)}/set.json`
    files.set(name, JSON.stringify({ ...(JSON.parse(files.get(name) ?? '') as object), ...members }))
  }
  return { ...backups, files, readNewest, editManifest }
}

it('a check that cannot read a file leaves its known damage on record', async () => {
  const sets = openSets(1)
  const problem = { file: 'swarm.tar', text: 'cut' }
  await rememberCheck(sets, await sets.readNewest(), [problem], io)
  await rememberCheck(sets, await sets.readNewest(), [{ ...problem, mayBeWhole: true }], io)
  expect((await sets.readNewest()).damage).toEqual({ 'swarm.tar': 'cut' })
})

it.each([
  ['never', Infinity, { 'papers.tar': 'cut' }],
  ['only the second time', 1, { 'papers.tar': 'cut', 'swarm.tar': 'cut' }],
])('a check keeps the known damage if its note can be read %s', async (_, failureCount, damage) => {
  const sets = openSets(1)
  await rememberCheck(sets, await sets.readNewest(), [{ file: 'papers.tar', text: 'cut' }], io)
  const working = { ...sets.store }
  let readCount = 0
  sets.store.text = name =>
    name.endsWith('damage.json') && readCount++ < failureCount
      ? Promise.reject(new StoreError('timed out', ''))
      : working.text(name)
  await rememberCheck(sets, await sets.readNewest(), [{ file: 'swarm.tar', text: 'cut' }], io)
  Object.assign(sets.store, working)
  expect((await sets.readNewest()).damage).toEqual(damage)
})

it.each(['damage.json', 'trials.json'])('a summary reports that %s cannot be read', async file => {
  const [files, note, reportBadFile] = [listFilesOfBackups(1), `${nameSet(0)}/${file}`, vi.fn<() => void>()]
  const read = (name: string) =>
    name === note ? Promise.reject(new StoreError('timed out', '')) : Promise.resolve(files.get(name))
  const summary = await readBackupSummary({ text: read, reportBadFile }, nameSet(0))
  expect(summary.missing).toEqual([])
  expect(reportBadFile.mock.calls).toEqual([[note, 'cannot be read (timed out)']])
})

it('a check clears the damage that is gone, and replaces a malformed note', async () => {
  const sets = openSets(1)
  sets.files.set(`${nameSet(0)}/damage.json`, '{')
  await rememberCheck(sets, await sets.readNewest(), [{ file: 'swarm.tar', text: 'cut' }], io)
  expect((await sets.readNewest()).damage).toEqual({ 'swarm.tar': 'cut' })
  await rememberCheck(sets, await sets.readNewest(), [], io)
  expect((await sets.readNewest()).damage).toEqual({})
})

it('a backup set that UCP has encrypted is neither verified nor damaged without the passphrase', async () => {
  const sets = openSets(1)
  sets.editManifest(0, { ucp: { encrypted: true } })
  expect(await findBackupProblems(sets, await sets.readNewest())).toMatchObject([{ mayBeWhole: true }])
})

it('pruning gives up the snapshots of no backup set that it failed to remove', async () => {
  const { store, readNewest } = openSets(4)
  const removed = await pruneOlderBackups(store, await listBackupSummaries(store), await readNewest(), 1, io)
  expect(removed.map(({ name }) => name)).toEqual([nameSet(2)])
})

it("a backup aborts its own cluster's killed uploads, and none of another cluster", async () => {
  const { store, files, editManifest } = openSets(3)
  for (const hour of [0, 1]) files.delete(`${nameSet(hour)}/SHA256SUMS`)
  editManifest(1, { cluster: 'other' })
  const aborted = new Set<string | undefined>()
  store.discardUnfinished = name => Promise.resolve(void aborted.add(name.split('/')[0]))
  const all = await listBackupSummaries(store)
  await discardInterruptedUploads(store, all, all[0] ?? expect.unreachable())
  expect([...aborted]).toEqual([nameSet(0)])
})

const [ONE_TAG, BOTH_TAGS] = ['ok a:1 -\nend', 'ok a:1 -\nok a:2 -\nend']
it.each<[string, boolean, string, string | undefined]>([
  ['has all tags again', false, BOTH_TAGS, BOTH_TAGS],
  ['lacks one tag', true, BOTH_TAGS, ONE_TAG],
  ['has no list of tags', true, BOTH_TAGS, undefined],
  ["cannot read the last sound set's tags", true, 'corrupt', BOTH_TAGS],
])('after a loss of images, a backup that %s has a mark: %s', async (_, isMarked, ...inventories) => {
  const { store, files, editManifest } = openSets(2)
  files.set(`${nameSet(0)}/assessment.json`, '{ "format": "runbook.assessment/1", "tags": 2 }')
  files.delete(`${nameSet(1)}/assessment.json`)
  for (const [hour, lines] of inventories.entries()) {
    if (lines) editManifest(hour, { inventory: true })
    files.set(`${nameSet(hour)}/inventory.txt`, `runbook.inventory/1\n${lines}\n`)
  }
  const [newest] = await listAssessedBackups(store, platform({ name: 'shop' }), true)
  expect(newest?.assessment?.marked).toBe(isMarked ? 'it was made after a loss of images' : undefined)
})
