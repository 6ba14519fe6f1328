import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { listBackupSummaries, readBackupSummary } from '../../../../src/adapters/stores/backupSets.ts'
import { recordFileName, type Store, StoreError } from '../../../../src/run/store.ts'
import { listFilesOfBackups } from '../../../support/manySets.ts'

const [verified, other] = ['a'.repeat(64), 'b'.repeat(64)]

/** Lists the flaws of a backup set of two archives. The first is as it was verified, and the second has this checksum now. */
async function listFlaws(sha256: string): Promise<readonly string[]> {
  const backupSet = { format: 'runbook.backup/1', set: 's', cluster: 'c', parts: ['swarm', 'ucp'] }
  const swarm = { host: 'm1', address: '192.0.2.1', clusterId: 'a' }
  const record = { format: 'runbook.kept/1', bytes: 1, sha256: verified }
  const files = new Map([
    [
      's/set.json',
      JSON.stringify({
        ...backupSet,
        versions: { engine: '', ucp: '', dtr: '' },
        swarm,
        ucp: { encrypted: false },
      }),
    ],
    ['s/SHA256SUMS', `${verified}  swarm.tar\n${verified}  ucp.tar\n`],
    [recordFileName('s/swarm.tar'), JSON.stringify(record)],
    [recordFileName('s/ucp.tar'), JSON.stringify({ ...record, sha256 })],
  ])
  const store: Pick<Store, 'text'> = { text: name => Promise.resolve(files.get(name)) }
  return (await readBackupSummary(store, 's')).missing
}

it('takes a backup set for incomplete if a single archive differs from its verified checksum', async () => {
  expect(await listFlaws(verified)).toEqual([])
  expect(await listFlaws(other)).toEqual(['it was never fully verified: SHA256SUMS lists different files'])
})

/** A store of 160 backup sets that counts its reads. Reading `brokenFile` fails. */
function openCountingStore(brokenFile?: string) {
  const files = listFilesOfBackups(160)
  const names = [...new Set([...files.keys()].map(name => name.split('/')[0] ?? ''))]
  const reads = { all: 0, blocking: 0, underWay: 0, mostAtOnce: 0 }
  const store: Pick<Store, 'text' | 'folders'> = {
    folders: () => Promise.resolve(names),
    async text(name, mayBlock) {
      reads.all += 1
      reads.blocking += Number(mayBlock)
      reads.mostAtOnce = Math.max(reads.mostAtOnce, ++reads.underWay)
      await setImmediate()
      reads.underWay -= 1
      if (name === brokenFile) throw new StoreError('it is away', '')
      return files.get(name)
    },
  }
  return { store: store as Store, names, reads }
}

it('lists 16 sets at a time, newest first, with ten reads for a set of four archives, and one for the takeovers', async () => {
  const { store, names, reads } = openCountingStore()
  const backupSets = await listBackupSummaries(store)
  expect(backupSets.map(({ name, missing }) => [name, ...missing].join())).toEqual(names.toReversed())
  expect(reads).toEqual({ all: 1601, blocking: 1601, underWay: 0, mostAtOnce: 16 })
})

it('fails the list if one backup set cannot be read, and leaves no read under way', async () => {
  const { store, reads } = openCountingStore('20260107T000000Z-0000/SHA256SUMS')
  await expect(listBackupSummaries(store)).rejects.toThrow('it is away')
  expect(reads.underWay).toBe(0)
  expect(reads.all).toBeLessThan(400)
})
