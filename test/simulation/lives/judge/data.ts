import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import {
  findNodeOfHost,
  findSwarmOfHost,
  getEngineVersion,
  hasQuorum,
  readEngineState,
} from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { compareVersions } from '../../../../src/plan/version.ts'
import { backupsFolder, listManagers, savePlaybook, type Site } from '../site.ts'
import { listStore } from '../../../support/folders.ts'

export const REPOSITORY = 'team/app'

/** Finds the swarm that the playbook's managers lead. A manager that the swarm has removed leads to none. */
export function findWorkingSwarm({ simulation, playbook, wellPlaybook }: Site) {
  const isNode = (host: string) => findNodeOfHost(simulation, host) !== undefined
  // An edit that names only managers outside of the swarm takes no client away from it.
  return listManagers(listManagers(playbook).some(isNode) ? playbook : wellPlaybook)
    .filter(isNode)
    .flatMap(host => findSwarmOfHost(simulation, host)?.swarm ?? [])
    .find(swarm => hasQuorum(simulation, swarm))
}

/** Lists the hosts whose disks hold a swarm's or DTR's data, whether they run or not. */
export function listDataHosts({ simulation }: Site): {
  readonly [group in 'swarm' | 'dtr']: readonly string[]
} {
  const hosts = Object.keys(simulation.hosts)
  return {
    swarm: hosts.filter(host => findNodeOfHost(simulation, host)?.node.role === 'manager'),
    dtr: Object.entries(getSimulatedDtr(simulation)?.members ?? {})
      .filter(([id, { host }]) => `dtr-rethink-${id}` in readEngineState(simulation, host).volumes)
      .map(([, { host }]) => host),
  }
}

const listBackups = (): readonly string[] =>
  existsSync(backupsFolder) ? listStore(backupsFolder).sort() : []

const readSet = (name: string): BackupSet =>
  JSON.parse(readFileSync(join(backupsFolder, name, 'set.json'), 'utf8')) as BackupSet

/** Lists the complete backup sets, oldest first. */
export function listCompleteBackups(): readonly BackupSet[] {
  return listBackups()
    .filter(backupName => existsSync(join(backupsFolder, backupName, 'SHA256SUMS')))
    .map(readSet)
}

/** Returns the readers that the program has noted in each backup set, as a text. Leaves out the sets without any. */
export function readBackupReaders(): ReadonlyMap<string, string> {
  const notes = listBackups().flatMap(backupName => {
    const path = join(backupsFolder, backupName, 'in-use.json')
    return existsSync(path) ? [[backupName, readFileSync(path, 'utf8')] as const] : []
  })
  return new Map(notes.filter(([, note]) => !note.includes('"readers":[]')))
}

/** Notes the sets that a failed command has begun to read. @param before the readers when it began */
export function noteFailedReads(site: Site, before: ReadonlyMap<string, string>): void {
  for (const [backupName, readers] of readBackupReaders())
    if (readers !== before.get(backupName)) site.failedReadMs[backupName] = site.simulation.clockMs
}

/** True for a day after a restore of this set has failed, unless the program has let the set go. */
export const isBackupProtected = ({ failedReadMs, simulation }: Site, backupName: string): boolean =>
  simulation.clockMs - (failedReadMs[backupName] ?? 0) < 86_400_000 && readBackupReaders().has(backupName)

/** Returns the time at which a backup set was begun, which its name tells. */
export const getStartMs = (backupName: string): number =>
  Date.parse(backupName.replace(/^(....)(..)(..T..)(..)(..Z).*/, '$1-$2-$3:$4:$5'))

const searchArchives = (backupName: string, pattern: RegExp): readonly string[] =>
  readdirSync(join(backupsFolder, backupName))
    .filter(name => name.includes('.tar'))
    .flatMap(name => readFileSync(join(backupsFolder, backupName, name), 'utf8').match(pattern) ?? [])

/** Lists the uploads in a backup set's archives. A tag of DTR whose layers were gone does not count. */
export const readUploadsInBackup = (backupName: string): readonly string[] =>
  searchArchives(backupName, /v\d{13}(?=":(?!\{[^}]*"stores":\[\]))/g)

/** Reads the address of the archived manager from Docker's own `state.json`, and not from the set's manifest. */
export const readRaftLogAddress = (backupName: string): string | undefined =>
  searchArchives(backupName, /(?<=\[\{"addr":")[^"]+(?=:2377")/g)[0]

/** Lists the uploads that any complete backup set holds. */
export function listBackedUpData({ backups }: Site): readonly string[] {
  return listBackups().flatMap(backupName => backups[backupName]?.uploads ?? [])
}

/** True if the newest complete backup is younger than `backup.maxAgeHours`. */
export function isBackupFresh({ simulation, playbook }: Site, { ofRunningVersions = false } = {}): boolean {
  const newest = listCompleteBackups().at(-1)
  if (!newest) return false
  const engines = listManagers(playbook).flatMap(host => getEngineVersion(simulation, host) ?? [])
  const { engine } = newest.versions
  const running = {
    engine: engines.includes(engine) ? engine : (engines[0] ?? engine),
    ucp: getSimulatedUcp(simulation)?.version ?? '',
    dtr: getSimulatedDtr(simulation)?.version ?? '',
  }
  if (ofRunningVersions && !isDeepStrictEqual(running, newest.versions)) return false
  // The age counts from the end of a backup, and the name tells its start.
  return (
    simulation.clockMs - getStartMs(newest.set) <
    ((playbook.backup?.maxAgeHours ?? 24) + (ofRunningVersions ? 0 : 1)) * 3_600_000
  )
}

/** True if the newest backup was made on a manager or replica that has been removed. A restore needs its address or id. */
export function isBackupOfFormerMember(site: Site): boolean {
  const { swarm, dtr } = listCompleteBackups().at(-1) ?? {}
  const holders = listDataHosts(site)
  const replicaHosts = [...holders.dtr, ...(site.playbook.dtr?.replicas.map(({ host }) => host) ?? [])]
  return (
    (!!swarm?.host && ![...holders.swarm, ...listManagers(site.playbook)].includes(swarm.host)) ||
    (dtr !== undefined && !replicaHosts.includes(dtr.host))
  )
}

export function listStoreUrls({ simulation }: Site): readonly string[] {
  return Object.keys(simulation.shared['storage'] ?? {})
}

/** Lists the files of complete backup sets that no longer have their checksums. */
export function listDamagedBackupFiles(): readonly string[] {
  return listBackups().flatMap(backupName => {
    const read = (name: string): Buffer => readFileSync(join(backupsFolder, backupName, name))
    if (!existsSync(join(backupsFolder, backupName, 'SHA256SUMS'))) return []
    const lines = [
      ...read('SHA256SUMS')
        .toString()
        .matchAll(/^(\w+) +(.+)$/gm),
    ]
    return lines.flatMap(([, sum, name = '']) =>
      createHash('sha256').update(read(name)).digest('hex') === sum ? [] : name,
    )
  })
}

/**
 * Edits the playbook so that it has the versions, manager, replica and storage of a backup set. Returns false if it has them.
 * @param named the manager that the advice names, which is another one if the swarm comes from a later set
 */
export function fitPlaybookToBackup(
  site: Site,
  name: string,
  named?: { host: string; address: string },
): boolean {
  const backupSet = readSet(name)
  const { host: manager, address } = named ?? backupSet.swarm
  const { ucp, swarm, dtr, docker, hosts } = site.playbook
  // A member that neither `hosts` nor the advice has would make the playbook invalid.
  const including = (members: readonly string[], host: string) =>
    members.includes(host) || !(hosts[host] || host === named?.host) ? members : members.with(-1, host)
  const minor = backupSet.versions.engine.split('.').slice(0, 2).join('.')
  const managers = including(listManagers(site.playbook), manager)
  const replicaHosts = including(dtr?.replicas.map(({ host }) => host) ?? [''], backupSet.dtr?.host ?? '')
  const replicas = replicaHosts.map(host => dtr?.replicas.find(replica => replica.host === host) ?? { host })
  const fitting = {
    ...site.playbook,
    ...(named && !hosts[manager] && { hosts: { ...hosts, [manager]: { address } } }),
    ...(swarm && {
      swarm: { ...swarm, managers, workers: swarm.workers.filter(host => host !== manager) },
    }),
    ...(swarm &&
      compareVersions(docker?.version ?? '0', minor) < 0 && {
        docker: {
          version: minor,
          install: { manager: 'apt', packages: [`docker.io=${backupSet.versions.engine}`] },
        },
      }),
    ...(ucp && { ucp: { ...ucp, managers, version: backupSet.versions.ucp } }),
    ...(dtr && { dtr: { ...dtr, replicas, version: backupSet.versions.dtr } }),
    ...(backupSet.dtr?.storage && {
      storage: { ...site.playbook.storage, url: backupSet.dtr.storage['url'] as string },
    }),
  }
  if (isDeepStrictEqual(fitting, site.playbook)) return false
  savePlaybook(site, fitting)
  return true
}

/** True if a swarm works, and the host is not one of its nodes. */
export function isOutsideWorkingSwarm(site: Site, host: string): boolean {
  const { simulation } = site
  const working = findWorkingSwarm(site)
  const isMember = findSwarmOfHost(simulation, host)?.swarm === working && findNodeOfHost(simulation, host)
  return working !== undefined && !isMember
}

/** Stores the swarm's unlock key where the playbook expects it, as an operator does after turning on autolock. */
export function noteUnlockKey(site: Site): void {
  const key = findWorkingSwarm(site)?.unlockKey
  if (key !== undefined && site.env['SWARM_KEY'] !== key) site.secrets.push((site.env['SWARM_KEY'] = key))
}
