import { tmpdir } from 'node:os'
import { expect, it } from 'vitest'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import type { Session } from '../../../../src/hosts/session.ts'
import {
  clearLossMarksOfRestoredFiles,
  recordBackupFlawsOnHosts,
  recordBackupDamageOnHosts,
  recordFailedBackupOnHosts,
  recordRestoreTrialsOnHosts,
} from '../../../../src/workflow/backups/hostRecords.ts'
import { withConnectionToHosts } from '../../../../src/workflow/backups/registryHosts.ts'
import type { ValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { example } from '../../products/dtr/onSimulator.ts'

const playbook = { topology: example('swarm-ha'), folder: tmpdir() } as ValidPlaybook
const [a, b] = ['a', 'b'].map(backupSet => ({ set: backupSet, complete: true, verified: true }))

/** Returns the records that are written. Only the last manager's records can be read. */
async function listWritten(records: readonly unknown[], note: (io: Io) => Promise<void>) {
  const written: unknown[] = []
  const stdout = ['now=1', ...records.map(record => `set=1 ${JSON.stringify(record)}`), 'end=1'].join('\n')
  const connect = ({ name }: { name: string }) => {
    const code = name === playbook.topology.swarm?.managers.at(-1) ? 0 : 1
    return Promise.resolve({
      probe: () => Promise.resolve([{ code, stdout, stderr: '' }]),
      write(_: string, content: Buffer) {
        written.push(JSON.parse(content.toString()))
        return Promise.resolve({ code: 0 })
      },
      close: () => Promise.resolve(),
    } as unknown as Session)
  }
  await note(captureIo(tmpdir(), { simulation: { connect, onPlan: () => undefined } }).io)
  return written
}

const damaged = { ...a, verified: false, damage: 'cut' }
const failed = { set: 'a', cluster: playbook.topology.name, complete: false }

it.each([
  ['marks only the damaged set', a, 'cut', [damaged]],
  ['clears the damage of a set that is whole again', damaged, undefined, [a]],
  ['leaves a failed backup as it is', failed, 'cut', []],
])('a check %s', async (_, record, damage, written) => {
  expect(await listWritten([record, b], io => recordBackupDamageOnHosts(playbook, 'a', damage, io))).toEqual(
    written,
  )
})

it.each([
  ['is noted if it has begun', [], true, [failed]],
  ['is noted beside an earlier one', [b], false, [failed]],
  ['leaves an untouched host alone', [], false, []],
  ['does not overwrite the record of its set', [a, b], true, []],
])('a failed backup %s', async (_, records, hasBegun, written) => {
  expect(await listWritten(records, io => recordFailedBackupOnHosts(playbook, 'a', hasBegun, io))).toEqual(
    written,
  )
})

it('a trial replaces only the verdict on its own set and part', async () => {
  const passed = { at: '', seconds: 1 }
  const db = { ...passed, failure: 'empty' }
  const records = [{ ...a, trials: { db: passed, files: passed } }, b]
  const written = await listWritten(records, io => recordRestoreTrialsOnHosts(playbook, 'a', { db }, io))
  expect(written).toEqual([{ ...a, trials: { db, files: passed } }])
})

const markOf = (file: string) => ({ part: 'volume a', file, why: 'it is empty' })
const marked = { ...a, marks: [markOf('db.tar'), markOf('files.tar')] }

it.each([
  ['a-2/db.tar', [{ ...a, marks: [markOf('files.tar')] }]],
  ['a/db.tar', []],
  ['b/other.tar', []],
])('a restore of %s clears only the mark of that file in another backup set', async (path, written) => {
  expect(await listWritten([marked], io => clearLossMarksOfRestoredFiles(playbook, [path], io))).toEqual(
    written,
  )
})

it('a flawless backup is noted as such after a marked one', async () => {
  const flawless = { marks: [], caveats: [] }
  const note = (io: Io) =>
    withConnectionToHosts(playbook, [], io, hosts =>
      recordBackupFlawsOnHosts(playbook.topology, 'b', flawless, hosts, io),
    )
  expect(await listWritten([marked, b], note)).toEqual([{ ...b, ...flawless }])
})
