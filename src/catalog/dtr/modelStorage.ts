import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { getStorageHost } from '../storage/state.ts'
import { connectionRefusedExit, simulateApiRequest } from './modelApi.ts'
import { canReachStorage, findReplicaOnPort, getBlobStoreId, twinDtr } from './state.ts'

/** Simulates the scripts of a storage migration. Each image counts as one file. */

/** Simulates `compareStorageScript`, which counts the images that are missing from the new storage. */
export function simulateStorageComparison(
  [, id = '', kind = '', serverOrPath = '', folder = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit {
  const dtr = twinDtr(estate)
  if (!dtr?.members[id]) return exit(1, '', `Error: No such object: dtr-registry-${id}\n`)
  if (!canReachStorage(estate, dtr, host)) return exit(137, '', 'Killed\n')
  if (kind === 'nfs' && !getStorageHost(estate, host).nfs) return exit(32, '', 'mount: /mnt: bad option\n')
  const targetStorage =
    kind === 'nfs' ? { kind, url: `nfs://${serverOrPath}${folder}` } : { kind, path: serverOrPath }
  const [sourceStore, targetStore] = [
    getBlobStoreId(estate, dtr, id),
    getBlobStoreId(estate, dtr, id, targetStorage),
  ]
  const sourceTags = Object.entries(dtr.tags).filter(([, { stores }]) => stores.includes(sourceStore))
  const missing = sourceTags.filter(([, { stores }]) => !stores.includes(targetStore)).map(([tag]) => tag)
  const lines = [
    `looked=${sourceTags.length}`,
    `missing=${missing.length}`,
    `first=${missing[0] ?? ''}`,
    'end=1\n',
  ]
  return exit(0, lines.join('\n'))
}

/** Simulates `checkImagesScript`, which checks the blobs of one tag per repository. */
export function simulateImageCheck(
  [, port = '', limit = '']: readonly string[],
  config: string,
  host: string,
  estate: Estate,
): Exit {
  const response = simulateApiRequest(estate, host, Number(port), config, 'GET', '/api/v0/repositories?')
  const dtr = twinDtr(estate)
  if (!response || !dtr) return connectionRefusedExit(Number(port))
  if (response.code !== 200) return exit(22, '', `${response.body}\n`)
  const store = getBlobStoreId(estate, dtr, findReplicaOnPort(estate, host, Number(port)) ?? '')
  const lines = dtr.repositories.slice(0, Number(limit)).flatMap(name => {
    const firstTag = Object.entries(dtr.tags).find(([tag]) => tag.startsWith(`${name}:`))
    return firstTag ? [`"${firstTag[0]}":${String(firstTag[1].stores.includes(store))}`] : []
  })
  return exit(0, [...lines, 'end\n'].join('\n'))
}

/** Simulates `switchStorageScript`, which switches the storage driver and keeps the tags. */
export function simulateStorageSwitch(port: number, stdin: string, host: string, estate: Estate): Exit {
  const [login = '', section = ''] = stdin.split('\n')
  const body = JSON.stringify({ keep_metadata: true, storage: JSON.parse(section) as object })
  const config = `${login}\ndata = ${JSON.stringify(body)}\n`
  const response = simulateApiRequest(estate, host, port, config, 'PUT', '/api/v0/admin/settings/registry')
  if (!response) return connectionRefusedExit(port)
  return response.code < 300 ? exit(0) : exit(22, '', `${response.body}\n${response.code}\n`)
}
