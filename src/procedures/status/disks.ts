/** Checks the free space on the disks that hold the cluster's data. */
import type { Disk } from '../../compile/endpoint.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { dataRootFact, folderRoomFact } from '../../products/docker/dataRoot.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { listTrackedVolumes } from '../../products/volumes/declared.ts'
import { isFolder } from '../../products/volumes/folders.ts'

const DEFAULT_MIN_FREE_MB = 2048

export function isShortOfRoom({ minFreeDiskMb }: Topology, freeMb: number, sizeMb = Infinity): boolean {
  return freeMb < (minFreeDiskMb ?? Math.min(DEFAULT_MIN_FREE_MB, sizeMb / 10))
}

/** Lists the data folders whose free space is checked separately, because they may be on other disks than Docker's data root. */
export function listWatchedFolders(topology: Topology) {
  const { registry, dtr, storage, backup, docker } = topology
  const watch = (of: Disk['of'], hosts: readonly HostName[], path: string | undefined) =>
    path === undefined ? [] : hosts.map(host => ({ of, query: factQuery(folderRoomFact, host, { path }) }))
  const bindMounts = listTrackedVolumes(topology).filter(({ name }) => isFolder(name))
  const [replica] = dtr?.replicas ?? []
  const { store } = backup ?? {}
  return [
    ...bindMounts.flatMap(({ name }) => watch('volume', docker.hosts, name)),
    ...watch('storage', registry?.hosts ?? [], getStorageFolder(storage)),
    ...(replica && storage.kind === 'path' ? watch('storage', [replica.host], storage.path) : []),
    ...(replica && storage.kind === 'nfs'
      ? watch('storage', [replica.host], `volumes/dtr-registry-nfs-${replica.id}/_data`)
      : []),
    // Skip a host that does nothing but store backups, because `runbook status` does not depend on such a host.
    ...(store && 'host' in store && usedHosts(topology).includes(store.host)
      ? watch('backups', [store.host], store.path)
      : []),
  ]
}

export function listDisksOfHosts(topology: Topology, facts: Facts): readonly Disk[] {
  const engines = topology.docker.hosts.map(host => ({
    of: 'engine' as const,
    host,
    room: lookUpAnswer(factQuery(dataRootFact, host), facts),
  }))
  const folders = listWatchedFolders(topology).map(({ of, query }) => ({
    of,
    host: query.host,
    room: lookUpAnswer(query, facts)?.room,
  }))
  return [...engines, ...folders].flatMap(({ room, ...place }) => {
    if (!room) return []
    const { path, freeMb, sizeMb } = room
    return { ...place, path, freeMb, isLow: isShortOfRoom(topology, freeMb, sizeMb) }
  })
}
