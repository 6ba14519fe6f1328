import { expect, it } from 'vitest'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { COPY_DIFFERS, COUNT_FAILED } from '../../../../src/findings/volumes.ts'
import { WITHHELD } from '../../../../src/run/redact.ts'
import { listProofsOfParts, type RestoreRun } from '../../../../src/workflow/backups/proofs.ts'

it.each([
  [`warning[${COPY_DIFFERS}] volume db2 is loaded, but not whole: table a is missing`, true],
  [`warning[${COPY_DIFFERS}] volume db is loaded, but not whole: table a is missing`, false],
  [`warning[${COPY_DIFFERS}] volume db is loaded, but table a has another checksum`, false],
  [`warning[${COUNT_FAILED}] volume db is loaded, but it could not be compared`, null],
  [WITHHELD, null],
])('judges a volume after the line: %s', (line, ok) => {
  const step = 'volume.restore@m1:db'
  const backupSet = { parts: ['swarm'], data: [{ name: 'volume db', file: 'db.dump' }] }
  const run = {
    plan: { steps: [{ id: step, run: [{ fetch: 'night/db.dump' }] }] },
    events: [
      { kind: 'op-started', step },
      { kind: 'output', step, line },
    ],
  }
  expect(listProofsOfParts(backupSet as unknown as BackupSet, run as unknown as RestoreRun)).toMatchObject([
    { ok },
  ])
})
