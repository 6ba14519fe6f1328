import { expect, it } from 'vitest'
import type { BackupSummary } from '../../../../src/adapters/stores/backupSets.ts'
import { listLargeFilesToSkipInPrecheck } from '../../../../src/workflow/backups/backups.ts'

const GIB = 1024 ** 3
const summary = {
  parts: [
    { part: 'swarm', record: { bytes: 2 * GIB } },
    { part: 'images', record: { bytes: GIB + 1 } },
  ],
  data: [{ file: 'volume-a.tar', bytes: GIB }],
  damage: {},
} as unknown as BackupSummary

it('a restore reads all files in advance, except images and data above 1 GiB in a remote store', () => {
  expect(listLargeFilesToSkipInPrecheck({ directory: 'backups' }, summary)).toEqual([])
  expect(listLargeFilesToSkipInPrecheck({ host: 'b1', path: '/backups' }, summary)).toEqual(['images.tar'])
})

it('a restore reads a large file in advance if it is known to be damaged', () => {
  const damaged = { ...summary, damage: { 'images.tar': 'cut' } }
  expect(listLargeFilesToSkipInPrecheck({ host: 'b1', path: '/backups' }, damaged)).toEqual([])
})
