import { expect, it } from 'vitest'
import { storageNeedsStickySessions } from '../../../src/products/storage/lookupCache.ts'
import { withoutNfsNegativeCache } from '../../../src/playbook/nfsOptions.ts'
import type { StorageSpec } from '../../../src/playbook/topology.ts'
import { example } from '../products/dtr/onSimulator.ts'

const nfs = (options?: string): StorageSpec => ({
  kind: 'nfs',
  url: 'nfs://198.51.100.40/export',
  ...(options !== undefined && { options }),
})

it.each([
  [undefined, 'lookupcache=positive'],
  ['nfsvers=4.1,hard', 'nfsvers=4.1,hard,lookupcache=positive'],
  ['hard,noac', 'hard,noac'],
  ['noacl', 'noacl,lookupcache=positive'],
  ['lookupcache=all', 'lookupcache=all'],
])('the open registry mounts %s as %s', (written, mounted) => {
  expect(withoutNfsNegativeCache(nfs(written))).toEqual(nfs(mounted))
})

it.each<[StorageSpec, boolean]>([
  [nfs(), true],
  [nfs('lookupcache=all'), true],
  [nfs('nfsvers=4,lookupcache=positive'), false],
  [{ kind: 'path', path: '/mnt/images' }, true],
])('clients of replicas on %j stay on one replica: %s', (storage, expected) => {
  expect(storageNeedsStickySessions({ ...example('dtr-ha'), storage })).toBe(expected)
})
