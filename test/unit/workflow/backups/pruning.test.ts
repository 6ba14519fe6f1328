import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { recordFileName } from '../../../../src/run/store.ts'
import { concludeBackup } from '../../../../src/workflow/backups/afterBackup.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'
import { listStore } from '../../../support/folders.ts'

/** How a backup set differs from a complete one of this cluster. */
interface Flaws {
  /** Members of its set.json. */
  readonly set?: object
  readonly missingFile?: string
  /** What a person has appended to the name of its folder. */
  readonly suffix?: string
  /** The lines of its inventory, behind the format. */
  readonly tags?: string
}

const sha256 = 'a'.repeat(64)
const swarm = { host: 'm1', address: '192.0.2.1', clusterId: 'ours' }
const BROKEN = 'broken team/app:1 - layer 404\nend'

function writeSet(
  folder: string,
  day: number,
  { set: backupSet, missingFile, tags = 'ok team/app:1 -\nend' }: Flaws,
) {
  const record = { format: 'runbook.kept/1', bytes: 1, sha256, keptAt: `2026-01-0${day}T00:00:00Z` }
  const own = { format: 'runbook.backup/1', set: '', cluster: 'shop', parts: ['swarm'], inventory: true }
  const files = {
    'set.json': JSON.stringify({
      ...own,
      versions: { engine: '', ucp: '', dtr: '' },
      swarm,
      ucp: { encrypted: false },
      ...backupSet,
    }),
    [recordFileName('set.json')]: JSON.stringify(record),
    [recordFileName('swarm.tar')]: JSON.stringify(record),
    SHA256SUMS: `${sha256}  swarm.tar\n`,
    'inventory.txt': `runbook.inventory/1\n${tags}\n`,
  }
  mkdirSync(folder, { recursive: true })
  for (const [name, text] of Object.entries(files))
    if (name !== missingFile) writeFileSync(join(folder, name), text)
}

/** Concludes the backup that made the last of these backup sets. Returns the numbers of those that are left, counted from 1. */
async function listKept(keep: number | undefined, backupSets: readonly Flaws[]): Promise<string> {
  const folder = createTempFolder(onTestFinished)
  const playbook = {
    runbook: 1,
    name: 'shop',
    hosts: { m1: { address: swarm.address } },
    docker: { version: '20.10' },
    swarm: { managers: ['m1'] },
    backup: { to: { directory: 'backups' }, keep },
  }
  writeFileSync(join(folder, 'shop.yml'), JSON.stringify(playbook))
  for (const [i, flaws] of backupSets.entries())
    writeSet(join(folder, `backups/${i + 1}${flaws.suffix ?? ''}`), i + 1, flaws)
  const simulation = { connect: () => expect.fail('pruning asks no host'), onPlan: () => undefined }
  await concludeBackup('shop.yml', String(backupSets.length), captureIo(folder, { simulation }).io)
  return listStore(join(folder, 'backups')).join(' ')
}

const good: Flaws = {}
const incomplete: Flaws = { missingFile: 'SHA256SUMS' }
const foreign: readonly (readonly [string, Flaws])[] = [
  ['of a cluster with another name', { set: { cluster: 'other' } }],
  ['of another swarm with the same name', { set: { swarm: { ...swarm, clusterId: 'theirs' } } }],
  ['without its set.json', { missingFile: 'set.json' }],
]

it('deletes the backup sets beyond `keep`, also incomplete ones, and none without `keep`', async () => {
  expect(await listKept(2, [incomplete, good, good, good])).toBe('3 4')
  expect(await listKept(3, [incomplete, good, good])).toBe('1 2 3')
  expect(await listKept(undefined, [good, good, good])).toBe('1 2 3')
})

it.each<readonly [string, Flaws]>([
  ['that was never read back', incomplete],
  ['that lacks an archive', { missingFile: recordFileName('swarm.tar') }],
  ['that is marked', { tags: BROKEN }],
  ...foreign,
])('does not count towards `keep` a backup set %s', async (_, flawed) => {
  expect(await listKept(2, [good, good, flawed, good])).toBe('2 3 4')
})

it.each(foreign)('never deletes a backup set %s', async (_, flawed) => {
  expect(await listKept(1, [flawed, good, good])).toBe('1 3')
})

it.each<readonly [string, Flaws]>([
  ['is marked', { tags: BROKEN }],
  ['has a tag that could not be checked', { tags: 'broken team/app:1 - manifest 000\nend' }],
  ['has no list of tags, as the registry did not answer', { tags: 'unlisted 000' }],
])('deletes nothing if the new backup set %s', async (_, flawed) => {
  expect(await listKept(1, [good, good, flawed])).toBe('1 2 3')
})

it('neither deletes nor counts a backup set that was renamed to several words', async () => {
  const renamed = { suffix: ' (keep!)' }
  expect(await listKept(2, [renamed, good, good, renamed, good])).toBe('1 (keep!) 3 4 (keep!) 5')
})

it('deletes nothing if the backup sets do not say which cluster they are of', async () => {
  const anonymous = { set: { swarm: { ...swarm, clusterId: '' } } }
  expect(await listKept(1, [anonymous, anonymous])).toBe('1 2')
})

it.each(['externalUrl', 'storage'])('never deletes a backup set of a registry with another %s', async key => {
  const registry = { host: 'r1', externalUrl: 'https://a.example.com', storage: '/srv/a', version: '2.8' }
  const ours = { swarm: { host: '', address: '', clusterId: '' }, registry }
  const theirs = { ...ours, registry: { ...registry, [key]: 'other' } }
  expect(await listKept(1, [{ set: theirs }, { set: ours }, { set: ours }])).toBe('1 3')
})

it('deletes older backup sets if the registry only denies the list of its tags', async () => {
  expect(await listKept(1, [good, { tags: 'unlisted 401' }])).toBe('2')
})
