import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import {
  canReachStorage,
  findRunningReplicaIdOnPort,
  getBlobStoreId,
  getSimulatedDtr,
  isReplicaRunning,
} from '../state/dtr.ts'
import { getSimulatedHostStorage, getSimulatedStore } from '../state/storage.ts'
import { connectionRefusedExit, simulateApiRequest, httpErrorExit } from './api.ts'

/** Simulates the script that counts the files missing from DTR's new storage. Each image counts as one file. */
export function simulateStorageComparison(
  [, id = '', kind = '', serverOrPath = '', folder = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  if (!dtr?.members[id]) return exit(1, '', `Error: No such object: dtr-registry-${id}\n`)
  if (!canReachStorage(simulation, dtr, host)) return exit(137, '', 'Killed\n')
  if (kind === 'nfs' && !getSimulatedHostStorage(simulation, host).nfs)
    return exit(32, '', 'mount: /mnt: bad option\n')
  const targetStorage =
    kind === 'nfs' ? { kind, url: `nfs://${serverOrPath}${folder}` } : { kind, path: serverOrPath }
  const sourceStore = getBlobStoreId(simulation, dtr, id)
  const targetStore = getBlobStoreId(simulation, dtr, id, targetStorage)
  const sourceTags = Object.entries(dtr.tags).filter(([, { stores }]) => stores.includes(sourceStore))
  const missing = sourceTags.filter(([, { stores }]) => !stores.includes(targetStore)).map(([tag]) => tag)
  return exit(0, `looked=${sourceTags.length}\nmissing=${missing.length}\nfirst=${missing[0] ?? ''}\nend=1\n`)
}

/**
 * Simulates the two scripts that move DTR to a new storage. One script copies the images, and the other
 * compares old and new storage.
 */
export function simulateStorageMove(
  [kind = '', place = '', , , extent]: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const [id] = Object.entries(dtr?.members ?? {}).find(([, member]) => member.host === host) ?? []
  if (!dtr || id === undefined || !isReplicaRunning(simulation, id, host))
    return exit(1, '', 'runbook: DTR did not return its storage settings\n')
  if (kind === 'nfs' && !getSimulatedHostStorage(simulation, host).nfs)
    return exit(1, '', `runbook: ${place} cannot be mounted\n`)
  const url = kind === 'nfs' ? `nfs://${place.replace(':/', '/')}` : place
  if (!canReachStorage(simulation, dtr, host) || getSimulatedStore(simulation, url).down === true)
    return exit(1, '', 'runbook: a storage cannot be read\n')
  const bucket = place.split('/').slice(3).join('/')
  const target = { kind: kind === 'folder' ? 'path' : kind, url, path: place, bucket }
  const [from, to] = [getBlobStoreId(simulation, dtr, id), getBlobStoreId(simulation, dtr, id, target)]
  const images = Object.values(dtr.tags).filter(({ stores }) => stores.includes(from))
  const uncopied = images.filter(({ stores }) => !stores.includes(to))
  if (extent === undefined)
    return exit(0, `files=${images.length} missing=${uncopied.length} moved=0 extra=0\n`)
  if (images.length === 0) return exit(1, '', `runbook: ${from} shows no files: is it mounted?\n`)
  for (const { stores } of uncopied) stores.push(to)
  return exit(0, `copied ${uncopied.length} of ${images.length} files\n`)
}

/** Simulates the script that checks whether one image of each DTR repository has all its layers in storage. */
export function simulateImageCheck(
  [, port = '', maxRepositories = '']: readonly string[],
  curlLogin: string,
  host: string,
  simulation: Simulation,
): Exit {
  const response = simulateApiRequest(simulation, host, Number(port), curlLogin, '/api/v0/repositories?')
  const dtr = getSimulatedDtr(simulation)
  if (!response || !dtr) return connectionRefusedExit(Number(port))
  if (response.code !== 200) return exit(22, '', `${response.body}\n`)
  const replicaId = findRunningReplicaIdOnPort(simulation, host, Number(port)) ?? ''
  const blobStoreId = getBlobStoreId(simulation, dtr, replicaId)
  const lines = dtr.repositories.slice(0, Number(maxRepositories)).flatMap(name => {
    const [tag, image] = Object.entries(dtr.tags).find(([tag]) => tag.startsWith(`${name}:`)) ?? []
    return image ? [`"${tag}":${image.stores.includes(blobStoreId)}`] : []
  })
  return exit(0, [...lines, 'end\n'].join('\n'))
}

/** Simulates the script that moves DTR to another object store and keeps the image tags. */
export function simulateStorageSwitch(
  port: number,
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit {
  const [curlLogin = '', storageJson = ''] = stdin.split('\n')
  const body = JSON.stringify({ keep_metadata: true, storage: JSON.parse(storageJson) as object })
  const config = `${curlLogin}\ndata = ${JSON.stringify(body)}\n`
  const path = '/api/v0/admin/settings/registry'
  const response = simulateApiRequest(simulation, host, port, config, path, 'PUT')
  if (!response) return connectionRefusedExit(port)
  return response.code < 300 ? exit(0) : httpErrorExit(response)
}
