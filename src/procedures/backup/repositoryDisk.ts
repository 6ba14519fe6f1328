import { listNodeHosts } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { REPOSITORY_ON_SAME_DISK } from '../../findings/restore.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listHostsWithServiceData } from '../../products/customServices/data.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { findRepositoryFolder, resticDiskFact } from '../../products/restic/facts.ts'

export function listRepositoryDiskQueries(topology: Topology) {
  const { backup, registry, dtr, storage } = topology
  const folder = backup?.restic && findRepositoryFolder(backup.restic)
  if (folder === undefined) return []
  const withImages = dtr?.replicas.map(({ host }) => host) ?? registry?.hosts ?? []
  const hosts = new Set([...listNodeHosts(topology), ...withImages, ...listHostsWithServiceData(topology)])
  const images = (host: string): string => (withImages.includes(host) && getStorageFolder(storage)) || '/'
  return [...hosts].map(host => factQuery(resticDiskFact, host, { folder, images: images(host) }))
}

export function checkRepositoryDisk(topology: Topology, facts: Facts): readonly Finding[] {
  const shared = listRepositoryDiskQueries(topology).filter(query => lookUpAnswer(query, facts))
  if (shared.length === 0) return []
  const message = `the restic repository shares a disk on ${shared.map(({ host }) => host).join(', ')} with the data that it backs up`
  const help =
    'move its folder to other storage, and mount that at the same path; or name a repository on another machine'
  return [createFinding(REPOSITORY_ON_SAME_DISK, ['backup', 'restic', 'repository'], message, help)]
}
