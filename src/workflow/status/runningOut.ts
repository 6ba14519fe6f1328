/** Checks for expiring certificates and for disks that are filling up. */
import { statfsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Disk, Problem } from '../../compile/endpoint.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listEndpoints } from '../../procedures/catalog/endpoints.ts'
import { buildServedCertificateRows } from '../../procedures/status/certificates.ts'
import { listDisksOfHosts, isShortOfRoom } from '../../procedures/status/disks.ts'
import { buildDtrCertificateRows } from '../../procedures/status/dtr.ts'
import { buildUcpCertificateRows } from '../../procedures/status/ucp.ts'
import { largestFoldersFact } from '../../products/docker/dataRoot.ts'
import { isRowEndingSoon } from '../../views/expiry.ts'
import { readMissingFacts } from '../observe/knownLoss.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import type { Connection } from '../observe/hostSessions.ts'

export function listEndingCertificates(topology: Topology, facts: Facts, nowMs: number) {
  const rows = [buildUcpCertificateRows, buildDtrCertificateRows, buildServedCertificateRows].flatMap(build =>
    build(topology, facts),
  )
  const certificates = listEndpoints(topology).flatMap(({ certificate }) => certificate ?? [])
  return certificates.flatMap(certificate => {
    const ending = rows.filter(row => row.item === certificate.item && isRowEndingSoon(row, nowMs))
    const hasEnded = ending.some(({ endsAt = '' }) => Date.parse(endsAt) < nowMs)
    return ending.length > 0 ? { ...certificate, hasEnded } : []
  })
}

export function listDisks(playbook: ValidPlaybook, facts: Facts, io: Io): readonly Disk[] {
  const isSimulated = Boolean(io.redirect ?? io.simulation)
  return [...listDisksOfHosts(playbook.topology, facts), ...(isSimulated ? [] : measureLocalStore(playbook))]
}

function measureLocalStore({ topology, folder }: ValidPlaybook): readonly Disk[] {
  const { store } = topology.backup ?? {}
  if (!store || !('directory' in store)) return []
  const path = resolve(folder, store.directory)
  try {
    const { bsize, bavail, blocks } = statfsSync(path)
    const freeMb = Math.floor((bsize * bavail) / 2 ** 20)
    return [
      { of: 'backups', path, freeMb, isLow: isShortOfRoom(topology, freeMb, (bsize * blocks) / 2 ** 20) },
    ]
  } catch {
    // The folder may not exist here, since backups may be made on another machine.
    return []
  }
}

export const describeLowDisk = ({ path, freeMb }: Disk): string =>
  `the disk of ${path} has only ${freeMb} MB free`

/** Describes the disks that are low on space, and names the largest folders on the fullest one. */
export async function listDiskProblems(
  { lowDisks = [], fullDisks }: Diagnosis,
  connection: Connection,
): Promise<readonly Problem[]> {
  // Skip a completely full Docker disk, because Docker's own health check already reports it.
  const disks = lowDisks.filter(({ of, host = '' }) => of !== 'engine' || !fullDisks.includes(host))
  const problems = disks.map(disk => ({ ...(disk.host && { host: disk.host }), text: describeLowDisk(disk) }))
  const { host, path = '' } = lowDisks[0] ?? {}
  if (host === undefined) return problems
  const query = factQuery(largestFoldersFact, host, { path })
  const largest = lookUpAnswer(query, await readMissingFacts([query], new Map(), [], connection)) ?? []
  return largest.length === 0
    ? problems
    : [...problems, { host, text: `largest in ${path}: ${largest.join(', ')}` }]
}
