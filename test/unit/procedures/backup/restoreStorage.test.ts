import { expect, it } from 'vitest'
import { checkRestoreStorage } from '../../../../src/procedures/restore/storage.ts'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { platform } from '../../products/ucp/topology.ts'

const topology = platform({ storage: { kind: 'path', path: '/mnt/new' } })
const backupSet: BackupSet = {
  format: 'runbook.backup/1',
  set: 'monday',
  cluster: topology.name,
  parts: ['swarm', 'ucp', 'dtr'],
  versions: { engine: '', ucp: '', dtr: '' },
  swarm: { host: 'm1', address: '', clusterId: 'old' },
  ucp: { encrypted: false },
  dtr: {
    host: 'w1',
    replicaId: '0123456789ab',
    externalUrl: '',
    storage: { kind: 'path', path: '/mnt/old' },
  },
}

it('restores onto another storage only a backup set that has its own copy of the images', () => {
  const listCodes = (given: BackupSet) =>
    checkRestoreStorage(topology, given, new Map()).map(({ code }) => code)
  expect(listCodes(backupSet)).toEqual(['RB0858'])
  expect(
    listCodes({ ...backupSet, parts: [...backupSet.parts, 'images'], images: { kind: 'copy' } }),
  ).toEqual([])
})
