import {
  findNodeOfHost,
  isEngineUp,
  peekEngine,
  simulateEngineStop,
} from '../../src/catalog/docker/estate.ts'
import { stopReplica, twinDtr } from '../../src/catalog/dtr/state.ts'
import { markHostSilent, restartContainers } from '../../src/catalog/faults/model.ts'
import { updateAddressHeldSince } from '../../src/catalog/loadBalancer/address/state.ts'
import { getSimulatedBalancer } from '../../src/catalog/loadBalancer/state.ts'
import { createBareHost, getOsState } from '../../src/catalog/os/bareHost.ts'
import { FILLER, loadUnitFiles } from '../../src/catalog/registry/state.ts'
import { getStore, setStore } from '../../src/catalog/storage/state.ts'
import { getSimulatedUcp } from '../../src/catalog/ucp/estate.ts'
import type { Site } from './site.ts'

/** Something that happens to a host or to the storage. Does nothing where there is nothing to damage. */
type Damage = (site: Site, host: string, detail: string) => void

export function powerOff({ estate, poweredOffMs }: Site, name: string): void {
  const host = estate.hosts[name]
  if (!host?.up) return
  if (isEngineUp(estate, name)) simulateEngineStop(estate, name)
  host.up = false
  poweredOffMs[name] = estate.clockMs
  markHostSilent(estate, name)
  updateAddressHeldSince(estate)
}

function powerOn({ estate }: Site, name: string): void {
  const host = estate.hosts[name]
  if (host?.up !== false) return
  host.up = true
  const { services } = getOsState(estate, name)
  for (const service of Object.values(services)) service.active = service.enabled
  if (isEngineUp(estate, name)) restartContainers(estate, name)
  if (services['docker-registry']?.active) loadUnitFiles(estate, name)
  updateAddressHeldSince(estate)
}

function stopService({ estate }: Site, host: string, unit: string): void {
  const service = getOsState(estate, host).services[unit]
  if (!service?.active) return
  if (unit === 'docker') simulateEngineStop(estate, host)
  service.active = false
  if (unit === 'docker') markHostSilent(estate, host)
  updateAddressHeldSince(estate)
}

/** Puts a freshly installed machine in the place of a host, with the same name and address. */
function replaceDisk(site: Site, name: string): void {
  const { estate } = site
  powerOff(site, name)
  estate.hosts[name] = createBareHost(name, getOsState(estate, name).address)
  // The simulation keeps the data of UCP apart from the managers that hold it.
  if (!Object.keys(estate.hosts).some(host => findNodeOfHost(estate, host)?.node.role === 'manager'))
    Reflect.deleteProperty(estate.shared, 'ucp')
}

function changeStore(
  { estate, acceptedPlaybook }: Site,
  change: (store: ReturnType<typeof getStore>) => void,
): void {
  const url = acceptedPlaybook.storage?.url
  if (url === undefined) return
  const store = structuredClone(getStore(estate, url))
  change(store)
  setStore(estate, url, store)
}

function repairStorage(site: Site): void {
  changeStore(site, store => {
    Reflect.deleteProperty(store, 'down')
    Reflect.deleteProperty(store.files, FILLER)
  })
}

const findReplicaOn = ({ estate }: Site, host: string): string | undefined =>
  Object.entries(twinDtr(estate)?.members ?? {}).find(([, member]) => member.host === host)?.[0]

/** Damage to one host, by the name of its event. */
export const hostDamage: { readonly [event: string]: Damage } = {
  'power-off': powerOff,
  'power-on': powerOn,
  reboot(site, host) {
    powerOff(site, host)
    powerOn(site, host)
  },
  'replace-disk': replaceDisk,
  stop: stopService,
  'delete-file': ({ estate }, host, path) => Reflect.deleteProperty(estate.hosts[host]?.files ?? {}, path),
  'stop-replica'(site, host) {
    const id = findReplicaOn(site, host)
    if (id !== undefined) stopReplica(site.estate, id)
  },
  'wipe-replica'({ estate }, host) {
    const { containers, volumes } = peekEngine(estate, host)
    for (const objects of [containers, volumes])
      for (const name of Object.keys(objects))
        if (name.startsWith('dtr-')) Reflect.deleteProperty(objects, name)
    for (const member of Object.values(twinDtr(estate)?.members ?? {}))
      if (member.host === host) member.downFromMs ??= estate.clockMs
  },
  'drain-by-hand'({ estate, playbook }, host) {
    const pools = playbook.dtr ? ['dtr_https', 'dtr_http'] : ['registry']
    for (const balancer of Object.keys(estate.hosts).flatMap(
      name => getSimulatedBalancer(estate, name) ?? [],
    ))
      if (balancer.kind === 'haproxy' && balancer.config.includes(`server ${host} `))
        for (const pool of pools) balancer.admin[`${pool}/${host}`] = 'drain'
  },
}

/** Damage to the whole site, by the name of its event. */
export const siteDamage: { readonly [event: string]: (site: Site) => void } = {
  'power-cut'(site) {
    const hosts = Object.keys(site.estate.hosts)
    for (const host of hosts) powerOff(site, host)
    for (const host of hosts) powerOn(site, host)
  },
  'stop-engines'(site) {
    for (const host of Object.keys(site.estate.hosts)) stopService(site, host, 'docker')
  },
  'lose-all-hosts'(site) {
    for (const host of Object.keys(site.estate.hosts)) replaceDisk(site, host)
    Reflect.deleteProperty(site.estate.shared, 'dtr')
  },
  'lose-storage': site => changeStore(site, store => (store.files = {})),
  'storage-down': site => changeStore(site, store => (store.down = true)),
  'storage-full': site => changeStore(site, store => (store.files[FILLER] = '')),
  'repair-storage': repairStorage,
  'expire-certificates': site => setCertificatesEnd(site, 2020),
}

/** Lists the damage that no command can repair: hosts without power, and storage that is down or full. */
export function listOutages({ estate, acceptedPlaybook }: Site): readonly string[] {
  const { down, files } = getStore(estate, acceptedPlaybook.storage?.url ?? '')
  return [
    ...Object.keys(estate.hosts).filter(host => estate.hosts[host]?.up === false),
    ...(down === true || FILLER in files ? ['storage'] : []),
  ]
}

export function endOutages(site: Site): void {
  for (const host of Object.keys(site.estate.hosts)) powerOn(site, host)
  repairStorage(site)
}

export function renewCertificates(site: Site): void {
  setCertificatesEnd(site, new Date(site.estate.clockMs).getUTCFullYear() + 2)
}

function setCertificatesEnd({ estate }: Site, year: number): void {
  for (const product of [twinDtr(estate), getSimulatedUcp(estate)])
    if (product) product.certificateEnds = `Jan  1 00:00:00 ${year} GMT`
}

/** Does what `docker node update --availability active ID` does. Returns false if no such node is drained. */
export function activateNode({ estate }: Site, id: string): boolean {
  const found = Object.keys(estate.hosts)
    .map(host => findNodeOfHost(estate, host))
    .find(member => member?.id === id && member.node.availability === 'drain')
  if (found) found.node.availability = 'active'
  return found !== undefined
}
