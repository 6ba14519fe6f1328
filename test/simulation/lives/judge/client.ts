import { createHash } from 'node:crypto'
import { listUpServers } from '../../../../src/simulated/balancer/simulator.ts'
import { isAdminLogin } from '../../../../src/simulated/dtr/api.ts'
import { dtrCanReachUcp } from '../../../../src/simulated/dtr/trust.ts'
import { simulateUrlCanary } from '../../../../src/simulated/stacks.ts'
import { findRunningBalancer, withNamedServers } from '../../../../src/simulated/state/balancer.ts'
import { getSwarms } from '../../../../src/simulated/state/docker.ts'
import {
  getBlobStoreId,
  getSimulatedDtr,
  clearStopTimesOfRunningReplicas,
  simulateDtrHealthCheck,
} from '../../../../src/simulated/state/dtr.ts'
import {
  getFilesLoadedByRegistry,
  isStoreFull,
  resolveStorageName,
  simulateRegistryHttpStatus,
} from '../../../../src/simulated/state/registry.ts'
import { listBalancersReachableByClients } from '../../../../src/simulated/state/sharedAddress.ts'
import { getSimulatedStore, setSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import type { MutableJson } from '../../../../src/simulator/simulation.ts'
import type { Site } from '../site.ts'
import { findWorkingSwarm, REPOSITORY } from './data.ts'
import { askVolumeServices } from './rows.ts'

/** The client's requests to the simulated cluster. A request is served only if every server that it may reach serves it. */

/**
 * A pull of the newest image, a push (to a plain swarm: of a config), and a request to the stack's web server.
 * With volumes: a query of the database, a download from the file server, and a lookup, which is refused if either answers without a row that is owed.
 */
export const REQUESTS = ['pull', 'push', 'visit', 'query', 'download', 'lookup'] as const
export type Request = (typeof REQUESTS)[number]

/** A replica of DTR, or a member of the open registry, as a client sees it. */
interface Server {
  readonly host: string
  readonly acceptsLogin: boolean
  readonly acceptsPushes: boolean
  /** The open registry signs the state of an upload with it, so the members that get one upload must agree. */
  readonly secret?: string | undefined
  readonly hasImage: (tag: string) => boolean
  readonly storeImage: (tag: string) => void
}

const SHOP_URL = 'http://shop.example.com:8000'
/** The simulator restarts all tasks of an updated service at once, for this long. The shop's tasks really go `start-first`. */
const UPDATE_MS = 8_000

const digestOf = (tag: string): string => `sha256:${createHash('sha256').update(tag).digest('hex')}`

function listHealthyReplicas({ simulation, env }: Site): readonly Server[] {
  const dtr = getSimulatedDtr(simulation)
  if (!dtr) return []
  const acceptsLogin =
    isAdminLogin(simulation, `user = "admin:${env['UCP_ADMIN_PASSWORD'] ?? ''}"`) &&
    dtrCanReachUcp(simulation)
  return Object.entries(dtr.members).flatMap(([id, { host, httpsPort }]): Server | [] => {
    if (simulateDtrHealthCheck(simulation, host, httpsPort)?.code !== 200) return []
    const store = getBlobStoreId(simulation, dtr, id)
    return {
      host,
      acceptsLogin,
      acceptsPushes: dtr.readOnly !== true && !isStoreFull(simulation, store),
      hasImage: tag => dtr.tags[tag]?.stores.includes(store) === true,
      storeImage(tag) {
        dtr.tags[tag] = { digest: digestOf(tag), stores: [store] }
        clearStopTimesOfRunningReplicas(simulation)
      },
    }
  })
}

function listHealthyMembers({ simulation }: Site): readonly Server[] {
  return Object.keys(simulation.hosts).flatMap((host): Server | [] => {
    const { [registryPaths.config]: config = '', [registryPaths.secrets]: secrets = '' } =
      getFilesLoadedByRegistry(simulation, host) ?? {}
    const [, port] = /^ {2}addr: ':(\d+)'$/m.exec(config) ?? []
    if (![200, 401].includes(simulateRegistryHttpStatus(simulation, host, Number(port)))) return []
    const name = resolveStorageName(simulation, host, config)
    const store = getSimulatedStore(simulation, name)
    return {
      host,
      acceptsLogin: true,
      acceptsPushes: !config.includes('readonly: { enabled: true }') && !isStoreFull(simulation, name),
      secret: /^( {2}secret: |REGISTRY_HTTP_SECRET=).*/m.exec(config + secrets)?.[0],
      hasImage: tag => tag in store.files,
      storeImage: tag =>
        setSimulatedStore(simulation, name, { ...store, files: { ...store.files, [tag]: digestOf(tag) } }),
    }
  })
}

/** Lists the balancers that the client tries: the holders of the shared address or, if the playbook has none, all. */
function listBalancers({ simulation, playbook: { loadBalancer } }: Site): readonly string[] {
  const hosts = Object.keys(simulation.hosts)
  return loadBalancer?.address === undefined
    ? [...(loadBalancer?.hosts ?? []), ...hosts]
    : listBalancersReachableByClients(simulation, hosts)
}

/** Lists the servers to which the first balancer that has any sends requests. */
function listServers(site: Site): readonly Server[] {
  const { simulation, playbook } = site
  const healthy = playbook.dtr ? listHealthyReplicas(site) : listHealthyMembers(site)
  for (const host of healthy.length > 0 ? listBalancers(site) : []) {
    const balancer = findRunningBalancer(simulation, host)
    if (!balancer) continue
    const upServers = listUpServers(simulation, host, playbook.dtr ? 'dtr_https' : 'registry')
    // NGINX has no health checks: it tries each server of its configuration that is not marked as down.
    const isInUse = (server: string): boolean =>
      upServers?.includes(server) ??
      new RegExp(`server ${playbook.hosts[server]?.address}:\\d+ (?![^;]*\\bdown\\b)`).test(
        withNamedServers(balancer.config),
      )
    const servers = healthy.filter(server => isInUse(server.host))
    if (servers.length > 0) return servers
  }
  return []
}

const hasRegistry = ({ playbook }: Site): boolean => (playbook.dtr ?? playbook.registry) !== undefined

const isOnAll = (servers: readonly Server[], name: string): boolean =>
  servers.every(server => server.hasImage(`${REPOSITORY}:${name}`))

const canLogIn = (servers: readonly Server[]): boolean =>
  servers.length > 0 && servers.every(({ acceptsLogin }) => acceptsLogin)

const canPush = (servers: readonly Server[]): boolean =>
  canLogIn(servers) &&
  servers.every(({ acceptsPushes, secret }) => acceptsPushes && secret === servers[0]?.secret)

/** True if any swarm serves the shop. The simulator also keeps swarms whose hosts are gone, so each is asked by itself. */
function isShopServed({ simulation }: Site): boolean {
  const clockMs = simulation.clockMs + UPDATE_MS
  return Object.entries(getSwarms(simulation)).some(([id, swarm]) => {
    const shared = { ...simulation.shared, swarms: { [id]: swarm } as unknown as MutableJson }
    const isDeployed = swarm.stacks?.['shop']?.services['shop_web'] !== undefined
    return isDeployed && simulateUrlCanary({ ...simulation, clockMs, shared }, SHOP_URL).code === 0
  })
}

/** Lists the requests that the cluster refuses now. Nobody visits a stack that has left the playbook. */
export function listRefusedRequests(site: Site): readonly Request[] {
  const { playbook, acknowledged } = site
  const servers = hasRegistry(site) ? listServers(site) : undefined
  const isServed: { readonly [request in Request]: boolean } = {
    pull: !servers || (canLogIn(servers) && acknowledged.slice(-1).every(name => isOnAll(servers, name))),
    push: servers ? canPush(servers) : !playbook.swarm || findWorkingSwarm(site) !== undefined,
    visit: !playbook.stacks?.shop || isShopServed(site),
    ...askVolumeServices(site),
  }
  return REQUESTS.filter(request => !isServed[request])
}

/** Pushes an image, or adds a config to a plain swarm, if the cluster takes it. The upload is named after the time. */
export function uploadData(site: Site): void {
  const name = `v${site.simulation.clockMs}`
  if (site.acknowledged.includes(name)) return
  if (hasRegistry(site)) {
    const servers = listServers(site)
    if (!canPush(servers)) return
    servers[site.acknowledged.length % servers.length]?.storeImage(`${REPOSITORY}:${name}`)
  } else {
    const swarm = findWorkingSwarm(site)
    if (!swarm) return
    swarm.configs[name] = ''
  }
  site.acknowledged.push(name)
}

/** Lists the uploads that are owed to the client, and that it cannot get now. */
export function listMissingData(site: Site): readonly string[] {
  if (!hasRegistry(site)) {
    const { configs = {} } = findWorkingSwarm(site) ?? {}
    return site.acknowledged.filter(name => !(name in configs))
  }
  const servers = listServers(site)
  return site.acknowledged.filter(name => !canLogIn(servers) || !isOnAll(servers, name))
}
