import { dockerModel } from '../../../src/catalog/docker/model.ts'
import { findSwarmOfHost, hasQuorum } from '../../../src/catalog/docker/simulatedState.ts'
import { listDataHosts, listDataInNewestBackup } from './data.ts'
import type { Site } from './site.ts'

/** Lists the uploads that the disks of these managers hold. After a quorum recovery, managers may hold different ones. */
function listUploadsOn({ simulation }: Site, hosts: readonly string[]): readonly string[] {
  return hosts.flatMap(host => Object.keys(findSwarmOfHost(simulation, host)?.swarm.configs ?? {}))
}

/** Runs `destroy`, and returns the uploads that no manager's disk holds because of it. */
function listUploadsDestroyedBy(site: Site, destroy: () => unknown): readonly string[] {
  const before = listUploadsOn(site, listDataHosts(site).swarm)
  destroy()
  const after = new Set(listUploadsOn(site, listDataHosts(site).swarm))
  return before.filter(name => !after.has(name))
}

/** Runs damage. An upload whose last copy it destroys can come back only if the newest backup has it. */
export function forgetUploadsLostTo(site: Site, damage: () => void): void {
  const lost = listUploadsDestroyedBy(site, damage)
  if (lost.length === 0) return
  const backedUp = listDataInNewestBackup(site)
  site.acknowledged = site.acknowledged.filter(name => !lost.includes(name) || backedUp.includes(name))
}

function discardUploads(site: Site, discarded: readonly string[]): void {
  const isKept = (name: string): boolean => !discarded.includes(name)
  site.acknowledged = site.acknowledged.filter(isKept)
  for (const [set, names] of Object.entries(site.backedUp)) site.backedUp[set] = names.filter(isKept)
}

/** Does what `docker swarm leave --force` does. Returns false if the host is in no swarm. */
export function forceLeave(site: Site, host: string): boolean {
  const { simulation } = site
  if (!findSwarmOfHost(simulation, host)) return false
  const command = { argv: ['docker', 'swarm', 'leave', '--force'], env: {} }
  discardUploads(
    site,
    listUploadsDestroyedBy(site, () => dockerModel(command, host, simulation)),
  )
  return !findSwarmOfHost(simulation, host)
}

/** Agrees to lose what a manager has accepted after it was given up. Holds only while its swarm cannot be asked. */
export function discardLateWrites(site: Site, host: string): void {
  const { simulation } = site
  const old = findSwarmOfHost(simulation, host)
  if (!old?.id.endsWith('-as-it-was') || hasQuorum(simulation, old.swarm)) return
  const others = listDataHosts(site).swarm.filter(other => findSwarmOfHost(simulation, other)?.id !== old.id)
  const kept = new Set(listUploadsOn(site, others))
  discardUploads(
    site,
    listUploadsOn(site, [host]).filter(name => !kept.has(name)),
  )
}

/** Agrees to go on from the old state of managers that were given up, although a backup may have later uploads. */
export function giveUpUploadsOnNoManager(site: Site): void {
  if (!site.playbook.swarm) return
  const kept = new Set(listUploadsOn(site, listDataHosts(site).swarm))
  site.acknowledged = site.acknowledged.filter(name => kept.has(name))
}
