import { rmSync } from 'node:fs'
import { isIpAddress } from '../../../src/plan/ip.ts'
import { getSimulatedBalancer } from '../../../src/simulated/state/balancer.ts'
import { findNodeOfHost, getSwarms, readEngineState } from '../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash, getBlobStoreId, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { FILLER } from '../../../src/simulated/state/registry.ts'
import {
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
  updateStorageHost,
} from '../../../src/simulated/state/storage.ts'
import { getSimulatedUcp } from '../../../src/simulated/state/ucp.ts'
import { simulateContainerRestart } from '../../../src/simulated/faults/simulator.ts'
import { createBareHost, getOsState } from '../../../src/os/bareHost.ts'
import { listBackedUpData, noteUnlockKey, REPOSITORY } from './judge/data.ts'
import { backupsFolder, type Playbook, savePlaybook, type Site, withKey } from './site.ts'
import { deleteVolume, rescheduleTask } from './volumes.ts'
import * as simulated from '../../../src/simulated/faults/damage.ts'

/** Something that happens to a host or to the storage. Does nothing where there is nothing to damage. */
type Damage = (site: Site, host: string, detail: string) => void

export function powerOff({ simulation, poweredOffMs }: Site, name: string): void {
  if (simulation.hosts[name]?.up) poweredOffMs[name] = simulation.clockMs
  simulated.powerOff(simulation, name)
}

const powerOn = ({ simulation }: Site, name: string): void => simulated.powerOn(simulation, name)

const stopService = ({ simulation }: Site, host: string, unit: string): void =>
  simulated.stopService(simulation, host, unit)

function replaceDisk(site: Site, name: string): void {
  powerOff(site, name)
  simulated.replaceDisk(site.simulation, name)
}

/** Returns a number above 100 that no address or name has had yet. */
function takeNewNumber({ simulation }: Site): number {
  const numbers = Object.keys(simulation.hosts).flatMap(name => {
    const { address, privateIp = '', aliases = [] } = getOsState(simulation, name)
    return [address, privateIp, ...aliases].map(one => Number(/(\d+)\D*$/.exec(one)?.[1] ?? 0))
  })
  return Math.max(100, ...numbers) + 1
}

/** Puts an empty machine behind a host's address or DNS name. Its other addresses are new. */
function replaceMachine(site: Site, host: string): void {
  const [number, { address }] = [takeNewNumber(site), getOsState(site.simulation, host)]
  replaceDisk(site, host)
  const os = getOsState(site.simulation, host)
  os.privateIp = `10.1.0.${number}`
  if (!isIpAddress(address)) os.ip = `203.0.113.${number}`
}

/**
 * Writes a new machine at a new address into the playbook, in the place of a host.
 * @param endMachine what becomes of the old machine. By default it is destroyed, and an empty one gets its address.
 */
function replaceBySuccessor(site: Site, host: string, successor: string, endMachine = replaceDisk): void {
  const { simulation } = site
  const entry = site.playbook.hosts[host]
  if (!entry || (successor !== host && simulation.hosts[successor])) return
  const number = takeNewNumber(site)
  const address = isIpAddress(entry.address) ? `198.51.100.${number}` : `host${number}.example.com`
  endMachine(site, host)
  simulation.hosts[successor] = createBareHost(successor, address)
  const rewrite = (playbook: Playbook): Playbook => {
    const renamed = JSON.stringify(playbook).replaceAll(new RegExp(`\\b${host}\\b`, 'g'), successor)
    return withKey(JSON.parse(renamed) as Playbook, `hosts.${successor}.address`, address)
  }
  site.acceptedPlaybook = rewrite(site.acceptedPlaybook)
  savePlaybook(site, rewrite(site.playbook))
}

/** Lists a replaced host under `hosts` again if a later edit names it. */
export function listNamedHostsAgain(site: Site, edit: string): void {
  for (const host of edit.split(/\W+/).filter(word => site.simulation.hosts[word])) {
    // A host that was taken out of the playbook in another way stays out.
    if (site.playbook.hosts[host] ?? site.acceptedPlaybook.hosts[host]) continue
    const entry = { address: getOsState(site.simulation, host).address }
    savePlaybook(site, withKey(site.playbook, `hosts.${host}`, entry))
    site.acceptedPlaybook = withKey(site.acceptedPlaybook, `hosts.${host}`, entry)
  }
}

function changeStore(
  { simulation, acceptedPlaybook, damagedStores }: Site,
  change: (store: ReturnType<typeof getSimulatedStore>) => void,
  url = acceptedPlaybook.storage?.url,
): void {
  if (url === undefined) return
  damagedStores.add(url)
  const store = structuredClone(getSimulatedStore(simulation, url))
  change(store)
  setSimulatedStore(simulation, url, store)
}

function repairStorage(site: Site): void {
  const repair = (store: ReturnType<typeof getSimulatedStore>): void => {
    Reflect.deleteProperty(store, 'down')
    Reflect.deleteProperty(store.files, FILLER)
  }
  for (const url of site.damagedStores) changeStore(site, repair, url)
}

const findReplicaOn = ({ simulation }: Site, host: string): string | undefined =>
  Object.entries(getSimulatedDtr(simulation)?.members ?? {}).find(([, member]) => member.host === host)?.[0]

/** Damage to one host, by the name of its event. */
export const hostDamage: { readonly [event: string]: Damage } = {
  'power-off': powerOff,
  'power-on': powerOn,
  reboot(site, host) {
    powerOff(site, host)
    powerOn(site, host)
  },
  'replace-disk': replaceDisk,
  'replace-machine': replaceMachine,
  successor: replaceBySuccessor,
  abandon(site, host, successor) {
    if (successor !== host) replaceBySuccessor(site, host, successor, powerOff)
  },
  'move-address'({ simulation }, from, to) {
    if (simulation.hosts[from] && simulation.hosts[to] && from !== to)
      simulated.moveAddress(simulation, from, to)
  },
  stop: stopService,
  'delete-volume': deleteVolume,
  reschedule: rescheduleTask,
  'delete-file': ({ simulation }, host, path) =>
    Reflect.deleteProperty(simulation.hosts[host]?.files ?? {}, path),
  'stop-replica'(site, host) {
    const id = findReplicaOn(site, host)
    if (id !== undefined) simulateReplicaCrash(site.simulation, id)
  },
  'wipe-replica'({ simulation }, host) {
    const { containers, volumes } = readEngineState(simulation, host)
    for (const objects of [containers, volumes])
      for (const name of Object.keys(objects))
        if (name.startsWith('dtr-')) Reflect.deleteProperty(objects, name)
    for (const member of Object.values(getSimulatedDtr(simulation)?.members ?? {}))
      if (member.host === host) member.downFromMs ??= simulation.clockMs
  },
  'stale-mount'(site, host) {
    const replica = getSimulatedDtr(site.simulation)?.members[findReplicaOn(site, host) ?? '']
    if (replica) replica.staleMount = true
    else if (site.playbook.registry?.hosts.includes(host))
      updateStorageHost(site.simulation, host, { isStale: true })
  },
  'drain-by-hand'({ simulation, playbook }, host) {
    const pools = playbook.dtr ? ['dtr_https', 'dtr_http'] : ['registry']
    for (const balancer of Object.keys(simulation.hosts).flatMap(
      name => getSimulatedBalancer(simulation, name) ?? [],
    ))
      if (balancer.kind === 'haproxy' && balancer.config.includes(`server ${host} `))
        for (const pool of pools) balancer.admin[`${pool}/${host}`] = 'drain'
  },
}

const UNLOCK_KEY = `SWMKEY-1-${'A'.repeat(43)}`

/** Damage to the whole site, by the name of its event. */
export const siteDamage: { readonly [event: string]: (site: Site) => void } = {
  'power-cut'(site) {
    const hosts = Object.keys(site.simulation.hosts)
    for (const host of hosts) powerOff(site, host)
    for (const host of hosts) powerOn(site, host)
  },
  'stop-engines'(site) {
    for (const host of Object.keys(site.simulation.hosts)) stopService(site, host, 'docker')
  },
  'autolock-by-hand'(site) {
    for (const swarm of Object.values(getSwarms(site.simulation))) swarm.unlockKey ??= UNLOCK_KEY
    noteUnlockKey(site)
  },
  'remove-stack'({ simulation }) {
    for (const swarm of Object.values(getSwarms(simulation))) delete swarm.stacks
  },
  'lose-all-hosts'(site) {
    for (const host of Object.keys(site.simulation.hosts)) replaceDisk(site, host)
    Reflect.deleteProperty(site.simulation.shared, 'dtr')
  },
  'lose-storage'(site) {
    changeStore(site, store => (store.files = {}))
    // The simulation keeps the layers of DTR's images with their tags.
    for (const tag of Object.values(getSimulatedDtr(site.simulation)?.tags ?? {})) tag.stores = []
  },
  'lose-backups': () => rmSync(backupsFolder, { recursive: true, force: true }),
  'storage-down': site => changeStore(site, store => (store.down = true)),
  'storage-full': site => changeStore(site, store => (store.files[FILLER] = '')),
  'repair-storage': repairStorage,
  'expire-certificates': site => setCertificatesEnd(site, 2020),
}

function isStoreOut({ simulation }: Site, url: string): boolean {
  const { down, files } = getSimulatedStore(simulation, url)
  return down === true || FILLER in files
}

/** Lists the damage that no command can repair: hosts without power, and storage that is down or full. */
export function listOutages(site: Site): readonly string[] {
  const { simulation, damagedStores } = site
  return [
    ...Object.keys(simulation.hosts).filter(host => simulation.hosts[host]?.up === false),
    ...([...damagedStores].some(url => isStoreOut(site, url)) ? ['storage'] : []),
  ]
}

export function endOutages(site: Site): void {
  for (const host of Object.keys(site.simulation.hosts)) powerOn(site, host)
  repairStorage(site)
}

/** Brings back the layers that DTR's storage had at its backups, and deletes the later tags. Returns false if none is missing. */
export function restoreSnapshot(site: Site): boolean {
  const dtr = getSimulatedDtr(site.simulation)
  const broken = Object.entries(dtr?.tags ?? {}).filter(([, { stores }]) => stores.length === 0)
  if (!dtr || broken.length === 0 || listOutages(site).includes('storage')) return false
  const backedUp = listBackedUpData(site).map(name => `${REPOSITORY}:${name}`)
  for (const [name, tag] of broken)
    if (backedUp.includes(name)) tag.stores = [getBlobStoreId(site.simulation, dtr, '')]
    else Reflect.deleteProperty(dtr.tags, name)
  return true
}

/** Moves the images of a former storage into the playbook's, and replaces none. Returns false if it has none to give. */
export function copyFormerStorage({ simulation, playbook }: Site, url: string): boolean {
  const presentUrl = playbook.storage?.url ?? url
  const [former, present] = [getSimulatedStore(simulation, url), getSimulatedStore(simulation, presentUrl)]
  const images = Object.fromEntries(listSimulatedImages(former))
  if (url === presentUrl || former.down || present.down || Object.keys(images).length === 0) return false
  setSimulatedStore(simulation, presentUrl, { ...present, files: { ...images, ...present.files } })
  setSimulatedStore(simulation, url, { ...former, files: {} })
  return true
}

/** Returns false if no certificate ends within a year. */
export function renewCertificates(site: Site): boolean {
  const year = new Date(site.simulation.clockMs).getUTCFullYear()
  const endsSoon = [getSimulatedDtr(site.simulation), getSimulatedUcp(site.simulation)].some(
    product => product && new Date(product.certificateEnds ?? '2031').getUTCFullYear() <= year + 1,
  )
  if (endsSoon) setCertificatesEnd(site, year + 2)
  return endsSoon
}

function setCertificatesEnd({ simulation }: Site, year: number): void {
  for (const product of [getSimulatedDtr(simulation), getSimulatedUcp(simulation)])
    if (product) product.certificateEnds = `Jan  1 00:00:00 ${year} GMT`
}

/** Does what `docker node update --availability active ID` does. Returns false if no such node is drained. */
export function activateNode({ simulation }: Site, id: string): boolean {
  const found = Object.keys(simulation.hosts)
    .map(host => findNodeOfHost(simulation, host))
    .find(member => member?.id === id && member.node.availability === 'drain')
  if (found) found.node.availability = 'active'
  return found !== undefined
}

/** Does what `systemctl start docker` does. Returns false unless the host is on and its engine is stopped. */
export function startEngine({ simulation }: Site, host: string): boolean {
  const engine = getOsState(simulation, host).services['docker']
  if (simulation.hosts[host]?.up === false || engine?.active !== false) return false
  engine.active = true
  simulateContainerRestart(simulation, host)
  return true
}
