import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { listUpServers } from '../balancer/simulator.ts'
import { findRunningBalancer, listBalancerHosts, withNamedServers } from '../state/balancer.ts'
import { isStoreFull, NO_SPACE, getFilesLoadedByRegistry, resolveStorageName } from '../state/registry.ts'
import { listBalancersReachableByClients } from '../state/sharedAddress.ts'
import { getSimulatedStore, listSimulatedImages } from '../state/storage.ts'

/** Simulates the test push and pull of `runbook status`, against the registry hosts that the load balancer would pick. */
export function simulateClient(
  simulation: Simulation,
  from: string,
  [url = '', , manifest = '', , push]: readonly string[],
): Exit {
  const isLocalRequest = url.includes('//127.0.0.1:')
  const registryHosts = isLocalRequest ? [from] : listRegistryHostsReachableByClients(simulation, url)
  const members = registryHosts.flatMap(host => {
    const { [registryPaths.config]: config, [registryPaths.secrets]: secrets = '' } =
      getFilesLoadedByRegistry(simulation, host) ?? {}
    if (config === undefined) return []
    const secret = /^( {2}secret: |REGISTRY_HTTP_SECRET=).*/m.exec(config + secrets)?.[0]
    return [{ config, secret, store: resolveStorageName(simulation, host, config) }]
  })
  const [first] = members
  if (first === undefined) return exit(0, 'pull=000 curl: (52) Empty reply from server\n')
  const store = getSimulatedStore(simulation, first.store)
  if (store.down === true) return exit(0, 'pull=503 UNAVAILABLE\n')
  if (manifest === '') return exit(0, 'pull=ok\n')
  const hasTestImage = store.files[manifest] !== undefined
  const pull = `pull=${hasTestImage ? 'ok' : '404 MANIFEST_UNKNOWN'}\n`
  if (push === 'no' || !(hasTestImage || listSimulatedImages(store).length > 0)) return exit(0, pull)
  const refusals: readonly (readonly [boolean, string])[] = [
    [members.some(({ config }) => config.includes('readonly: { enabled: true }')), '405 Method not allowed'],
    [isStoreFull(simulation, first.store), `500 ${NO_SPACE}`],
    [members.some(({ secret }) => secret !== first.secret), '404 BLOB_UPLOAD_INVALID'],
  ]
  return exit(0, `${pull}push=${refusals.find(([applies]) => applies)?.[1] ?? 'ok'}\n`)
}

function listRegistryHostsReachableByClients(simulation: Simulation, url: string): readonly string[] {
  const hosts = Object.keys(simulation.hosts)
  const balancersWithHealthChecks = hosts.filter(
    host => listUpServers(simulation, host, 'registry') !== undefined,
  )
  const balancers = listBalancerHosts(simulation)
  // Consider only the load balancers that clients connect to, because a former load balancer may still run HAProxy.
  // NGINX has no health checks, so it may pick any of its servers.
  const addressed = hosts.filter(host => url.includes(`//${getOsState(simulation, host).address}:`))
  const reached = addressed.length > 0 ? addressed : listBalancersReachableByClients(simulation, balancers)
  const nginxConfigs = reached.flatMap(host => {
    const balancer = findRunningBalancer(simulation, host)
    return balancer?.kind === 'nginx' ? withNamedServers(balancer.config) : []
  })
  const words = new Set(nginxConfigs.join(' ').split(/:\d+\s|[\s[\]]/))
  if (nginxConfigs.length > 0) return hosts.filter(host => words.has(getOsState(simulation, host).address))
  // None of runbook's load balancers is running, so a URL with an IP address reaches nothing.
  // A DNS name is assumed to lead to an external load balancer, which reaches every host.
  if (balancersWithHealthChecks.length === 0) return /\/\/[\d[]/.test(url) ? [] : hosts
  return (addressed.length > 0 ? balancers : reached)
    .filter(balancer => findRunningBalancer(simulation, balancer))
    .flatMap(balancer => listUpServers(simulation, balancer, 'registry') ?? [])
}
