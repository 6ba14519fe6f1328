import { dockerSimulator } from '../../../../src/simulated/docker/simulator.ts'
import { leadToSameMachine } from '../../../../src/simulated/state/addresses.ts'
import { findSwarmOfHost, hasQuorum } from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import {
  getStartMs,
  listBackedUpData,
  listCompleteBackups,
  listDataHosts,
  listStoreUrls,
  readRaftLogAddress,
  readUploadsInBackup,
  REPOSITORY,
} from './data.ts'
import { forgetRowsLostTo, lacksOwedRows } from './rows.ts'
import type { Site } from '../site.ts'

/** Decides which acknowledged uploads the program still owes: all but those whose last copy an event has destroyed. */

/** Lists the uploads that the disks of these managers hold. After a quorum recovery, managers may hold different ones. */
function listUploadsOn({ simulation }: Site, hosts: readonly string[]): readonly string[] {
  return hosts.flatMap(host => Object.keys(findSwarmOfHost(simulation, host)?.swarm.configs ?? {}))
}

/** An image in DTR needs its layers in the storage, and its tag on a replica that ran when it was pushed. */
function listImagesInDtr(site: Site): readonly string[] {
  const { members = {}, tags = {} } = getSimulatedDtr(site.simulation) ?? {}
  const holders = listDataHosts(site).dtr
  const lastWriteMs = Math.max(
    ...Object.values(members)
      .filter(({ host }) => holders.includes(host))
      .map(({ downFromMs = Infinity }) => downFromMs),
  )
  return site.acknowledged.filter(
    name => Number(name.slice(1)) <= lastWriteMs && tags[`${REPOSITORY}:${name}`]?.stores.length,
  )
}

function listUploadsOnDisks(site: Site): readonly string[] {
  if (site.playbook.swarm) return listUploadsOn(site, listDataHosts(site).swarm)
  if (site.playbook.dtr) return listImagesInDtr(site)
  const stores = listStoreUrls(site).map(url => getSimulatedStore(site.simulation, url))
  return site.acknowledged.filter(name => stores.some(({ files }) => `${REPOSITORY}:${name}` in files))
}

/** Runs damage. An upload whose last copy on a disk it destroys is still owed if a backup has it and the loss was not intended. */
export function forgetUploadsLostTo<T>(site: Site, damage: () => T, { isIntended = false } = {}): T {
  const [before, holdersBefore] = [listUploadsOnDisks(site), listDataHosts(site)]
  const result = forgetRowsLostTo(site, damage, isIntended)
  const [after, holders] = [new Set(listUploadsOnDisks(site)), listDataHosts(site)]
  const lost = before.filter(name => !after.has(name))
  const backedUp = lost.length > 0 && !isIntended ? listBackedUpData(site) : []
  site.acknowledged = site.acknowledged.filter(name => !lost.includes(name) || backedUp.includes(name))
  site.hasFinalLoss ||= lost.some(name => !backedUp.includes(name))
  const isGone = (group: 'swarm' | 'dtr'): boolean =>
    holdersBefore[group].length > 0 && holders[group].length === 0
  // Whoever removes a cluster also gives up the uploads that only its backup still had.
  if (isIntended && (isGone('swarm') || isGone('dtr')))
    site.acknowledged = site.acknowledged.filter(name => after.has(name))
  return result
}

/** A lost swarm's configs lie only in its raft logs, and Docker takes each of those only at the address where it was archived. */
export function forgetUploadsOfUnusableRaftLogs(site: Site): void {
  if (!site.playbook.swarm || listDataHosts(site).swarm.length > 0) return
  const isInPlaybook = (address = ''): boolean =>
    Object.values(site.playbook.hosts).some(host => leadToSameMachine(site.simulation, address, host.address))
  const usable = listCompleteBackups()
    .filter(({ set }) => isInPlaybook(readRaftLogAddress(set)))
    .flatMap(({ set }) => site.backups[set]?.uploads ?? [])
  const unusable = listBackedUpData(site).filter(name => !usable.includes(name))
  site.acknowledged = site.acknowledged.filter(name => !unusable.includes(name))
}

/** Lists the storages that the playbook does not name, and that an event has taken down or has cost an owed upload. */
export function listLostStores({
  simulation,
  playbook,
  damagedStores,
  acknowledged,
}: Site): readonly string[] {
  return [...damagedStores].filter(url => {
    const { down, files } = getSimulatedStore(simulation, url)
    const lacksUpload = acknowledged.some(name => !(`${REPOSITORY}:${name}` in files))
    return url !== playbook.storage?.url && (down === true || lacksUpload)
  })
}

/** Notes what each new backup set holds, and whether images were lost when it was made. Called after each command line. */
export function noteBackups(site: Site): void {
  for (const { set: backupName } of listCompleteBackups().filter(
    ({ set: backupName }) => !(backupName in site.backups),
  )) {
    const [uploads, onDisks] = [readUploadsInBackup(backupName), listUploadsOnDisks(site)]
    const lacksImage = site.acknowledged.some(
      name =>
        Number(name.slice(1)) < getStartMs(backupName) && !(uploads.includes(name) && onDisks.includes(name)),
    )
    const tags = Object.values(getSimulatedDtr(site.simulation)?.tags ?? {})
    const showsLoss = !site.playbook.swarm && (lacksImage || tags.some(({ stores }) => stores.length === 0))
    site.backups[backupName] = { uploads, showsLoss: showsLoss || lacksOwedRows(site, backupName) }
  }
}

export function hasTwoSwarms(site: Site): boolean {
  return new Set(listDataHosts(site).swarm.map(host => findSwarmOfHost(site.simulation, host)?.id)).size > 1
}

/** Lists the writes that only the given managers hold, if other disks hold another swarm. Two swarms cannot be merged. */
function listWritesOfSecondSwarm(site: Site, hosts: readonly string[]): readonly string[] {
  if (!hasTwoSwarms(site)) return []
  const others = listDataHosts(site).swarm.filter(host => !hosts.includes(host))
  const elsewhere = new Set(listUploadsOn(site, others))
  return listUploadsOn(site, hosts).filter(name => !elsewhere.has(name))
}

/** Lists the writes that managers have accepted after they were given up, while they have no leader who could list them. */
export function listUnreadableWrites(site: Site): readonly string[] {
  const isUnreadable = (host: string): boolean => {
    const { id = '', swarm } = findSwarmOfHost(site.simulation, host) ?? {}
    return id.endsWith('-as-it-was') && swarm !== undefined && !hasQuorum(site.simulation, swarm)
  }
  return listWritesOfSecondSwarm(site, listDataHosts(site).swarm.filter(isUnreadable))
}

/** Forgets those of the given writes of a second swarm that no manager holds any more. */
export function forgetDiscardedWrites(site: Site, writes: readonly string[]): void {
  if (writes.length === 0) return
  const left = new Set(listUploadsOn(site, listDataHosts(site).swarm))
  const isKept = (name: string): boolean => left.has(name) || !writes.includes(name)
  site.acknowledged = site.acknowledged.filter(isKept)
  for (const backupSet of Object.values(site.backups)) backupSet.uploads = backupSet.uploads.filter(isKept)
}

/** Does what `docker swarm leave --force` does. Returns false if the host is in no swarm. */
export function forceLeave(site: Site, host: string): boolean {
  const { simulation } = site
  if (!findSwarmOfHost(simulation, host)) return false
  const writes = listWritesOfSecondSwarm(site, [host])
  dockerSimulator({ argv: ['docker', 'swarm', 'leave', '--force'], env: {} }, host, simulation)
  forgetDiscardedWrites(site, writes)
  return !findSwarmOfHost(simulation, host)
}
