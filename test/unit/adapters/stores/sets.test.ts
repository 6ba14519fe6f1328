import { expect, it } from 'vitest'
import { readBackupSummary } from '../../../../src/adapters/stores/sets.ts'
import { recordFileName, type Store } from '../../../../src/run/store.ts'

const [verified, other] = ['a'.repeat(64), 'b'.repeat(64)]

/** Lists the flaws of a set of two archives. The first is as it was verified, and the second has this checksum now. */
async function listFlaws(sha256: string): Promise<readonly string[]> {
  const set = { format: 'runbook.backup/1', set: 's', cluster: 'c', parts: ['swarm', 'ucp'] }
  const record = { format: 'runbook.kept/1', bytes: 1, sha256: verified }
  const files = new Map([
    ['s/set.json', JSON.stringify({ ...set, versions: { ucp: '' }, swarm: { host: 'm1' } })],
    ['s/SHA256SUMS', `${verified}  swarm.tar\n${verified}  ucp.tar\n`],
    [recordFileName('s/swarm.tar'), JSON.stringify(record)],
    [recordFileName('s/ucp.tar'), JSON.stringify({ ...record, sha256 })],
  ])
  const store: Pick<Store, 'text'> = { text: name => Promise.resolve(files.get(name)) }
  return (await readBackupSummary(store as Store, 's')).missing
}

it('takes a set for incomplete if a single archive differs from its verified checksum', async () => {
  expect(await listFlaws(verified)).toEqual([])
  expect(await listFlaws(other)).toEqual(['it was never read back whole: SHA256SUMS names other files'])
})
